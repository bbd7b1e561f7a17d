import { expect } from '@jest/globals';
import type { WorkflowInput, WorkflowReport } from '../../../../src/core/restore/workflow.ts';
import { queryInstance } from '../../campaign/rds/instances.ts';
import { recoverByWorkflow } from '../../campaign/rds/workflow.ts';
import { readLedgerEnd } from './checks.ts';
import { NODE } from './deployment.ts';
import type { Site } from './site.ts';
import type { WalletAdvice } from './users.ts';

/** What a recovery has told the operator, and what it has restored. */
export interface Recovered extends WalletAdvice {
  /** The manual steps at which it has waited. */
  readonly steps: readonly string[];
  /** The participant's ledger end before its start. */
  readonly ledgerEnd: bigint;
  /** Whether it has said, before the node started, that a repeated request may be paid again. */
  readonly mayPayTwice: boolean;
}

/** Recovers the databases with the workflow, and performs its manual steps. */
export async function restoreDatabases(site: Site, source: Pick<WorkflowInput, 'set' | 'at'>): Promise<Recovered> {
  const { example, validator } = site;
  const steps: string[] = [];
  let ledgerEnd: bigint | undefined;

  async function perform(step: string, report: WorkflowReport): Promise<void> {
    steps.push(step);
    switch (step) {
      case `stop-${NODE}`:
        return validator.kill();
      // No package or key was added.
      case `additions-${NODE}`:
        return;
      case `suspend-pruning-${NODE}`:
        return void (await queryInstance(example, 'participant', findStatement(report)));
      case `pruning-setting-${NODE}`:
        validator.settings = { ...validator.settings, pruningSeconds: undefined };
        return;
      case `start-${NODE}`:
        ledgerEnd ??= await readLedgerEnd(site);
        return validator.start();
      default:
        throw new Error(`the recovery waits at an unexpected step: ${JSON.stringify(report)}`);
    }
  }
  const { plan, result } = await recoverByWorkflow(example, { node: NODE, ...source }, perform);

  // The product cannot read the app's settings, so only a person can confirm that step.
  const { unchecked = [], wallets, notices = [] } = result;
  expect(unchecked.map(({ id }) => id)).toEqual(steps.filter((step) => step === `pruning-setting-${NODE}`));
  expect(plan.notices).toContainEqual(expect.objectContaining({ code: 'DUPLICATE_PAYMENTS' }));
  if (ledgerEnd === undefined) throw new Error('the recovery has not asked for the validator’s start');

  // The warning about payments holds only until the node has caught up, which the recovery has observed.
  return { steps, ledgerEnd, wallets, notices: [...(plan.notices ?? []), ...notices], mayPayTwice: false };
}

function findStatement({ instructions }: WorkflowReport): string {
  const statement = /`(DELETE FROM [^`]+)`/.exec(instructions.join('\n'))?.[1];
  if (statement === undefined) throw new Error(`the step names no statement: ${instructions.join('\n')}`);
  return statement;
}
