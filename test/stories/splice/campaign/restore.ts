import { expect } from '@jest/globals';
import type { WorkflowInput, WorkflowReport } from '#core/restore/workflow.ts';
import { queryInstance } from '../../campaign/rds/instances.ts';
import { recoverByWorkflow } from '../../campaign/rds/workflow.ts';
import type { Backup } from '../../campaign/rounds.ts';
import { NODE } from './deployment.ts';
import type { RdsSite } from './rds-site.ts';
import { describeCheckTimes } from './run-record.ts';
import type { WalletAdvice } from './users.ts';

/** What a recovery has told the operator, and what it has restored. */
export interface Recovered extends WalletAdvice {
  /** The manual steps at which it has waited. */
  readonly steps: readonly string[];
  /** Measurements for the round's report. */
  readonly facts: readonly string[];
  /** Whether it has said, before the node started, that a repeated request may be paid again. */
  readonly mayPayTwice: boolean;
}

/** The workflow takes a backup's number without its node. */
export const selectSet = ({ set }: Backup) => ({ set: set.replace(/^.*\//, '') });

/** Recovers the databases with the workflow, and performs its manual steps. */
export async function restoreDatabases(
  site: RdsSite,
  source: Pick<WorkflowInput, 'set' | 'at' | 'lost'>,
  addAgain?: (report: WorkflowReport) => Promise<void>,
): Promise<Recovered> {
  const { example, validator } = site;
  const steps: string[] = [];

  async function perform(step: string, report: WorkflowReport): Promise<void> {
    steps.push(step);
    switch (step) {
      case `additions-${NODE}`:
        return addAgain?.(report);
      case `suspend-pruning-${NODE}`:
        return void (await queryInstance(example, 'participant', findStatement(report)));
      case `pruning-setting-${NODE}`:
        validator.settings = { ...validator.settings, pruningSeconds: undefined };
        return;
      default:
        throw new Error(`the recovery waits at an unexpected step: ${JSON.stringify(report)}`);
    }
  }
  const input = source.lost === undefined ? { node: NODE, ...source } : source;
  const { plan, result } = await recoverByWorkflow(example, input, perform);

  // The product cannot read the app's settings, so only a person can confirm that step.
  const { unchecked = [], wallets, notices = [] } = result;
  expect(unchecked.map(({ id }) => id)).toEqual(steps.filter((step) => step === `pruning-setting-${NODE}`));

  const keepsParticipant = source.lost?.includes(`${NODE}/participant`) === false;
  const warnsOfPayments = plan.notices?.some(({ code }) => code === 'DUPLICATE_PAYMENTS') ?? false;
  expect({ warnsOfPayments }).toEqual({ warnsOfPayments: !keepsParticipant });

  const facts = [await describeCheckTimes(example)];
  const allNotices = [...(plan.notices ?? []), ...notices];

  // The warning about payments holds only until the node has caught up, which the recovery has observed.
  return { steps, facts, wallets, notices: allNotices, mayPayTwice: false };
}

function findStatement({ instructions }: WorkflowReport): string {
  const statement = /`(DELETE FROM [^`]+)`/.exec(instructions.join('\n'))?.[1];
  if (statement === undefined) throw new Error(`the step names no statement: ${instructions.join('\n')}`);
  return statement;
}
