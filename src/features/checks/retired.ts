import type { Audit } from '#core/audit/audit.ts';
import { type CheckFinding, type CheckInfo, toWarnFinding } from '#core/checks/results.ts';
import { FILE_COPY_LAG_SECONDS } from '#core/copies/copies.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import type { Inspector } from '#vault/checks/inspect.ts';
import type { CheckedNode } from '#vault/checks/ports.ts';
import { createRetiredNodeJobs } from '#vault/checks/retired.ts';
import type { CheckJob } from '#vault/checks/run.ts';
import type { Context } from '../shared/context.ts';
import { isInConfig, listRetiredNodes } from '../shared/inventory/retired-nodes.ts';
import { type JobFailure, readJobFailures } from '../shared/schedules/job-failures.ts';
import { secondVaultCheck } from './vault/copies.ts';

export interface RetiredChecks {
  readonly names: readonly string[];
  readonly jobs: readonly CheckJob[];
}

const COPY_CHECK: CheckInfo = { id: secondVaultCheck.id, title: secondVaultCheck.title, needs: 'config' };

/**
 * Finds the retired nodes in the last audits, which costs no request unless there is one. Those in `checked` have all
 * checks of the vault already.
 */
export async function planRetiredChecks(
  ctx: Context,
  audits: readonly (Audit | undefined)[],
  checked: readonly CheckedNode[],
  inspector: Inspector,
): Promise<RetiredChecks> {
  const { config } = ctx;
  const retired = await listRetiredNodes(ctx, inspector.vault, { audits });
  const settings = {
    hasSecondVault: config.secondVault !== undefined,
    isReadBackOff: config.readBack?.perDay === 0,
    isOnAws: config.aws !== undefined,
  };

  const jobs = retired
    .filter((node) => !checked.some(({ name }) => name === node.name))
    .flatMap((node) =>
      createRetiredNodeJobs({ ...node, ...settings, isInConfig: isInConfig(config, node.name) }, inspector),
    );

  const names = retired.map(({ name }) => name);
  for (const [node, failure] of settings.hasSecondVault ? await readJobFailures(ctx, 'copy') : []) {
    if (names.includes(node))
      jobs.push({ check: COPY_CHECK, subject: node, run: async () => [toCopyFinding(node, failure)] });
  }
  return { names, jobs };
}

function toCopyFinding(node: string, { message, remedy, since, lastAt }: JobFailure): CheckFinding {
  const text = `${node}: its copy to the second vault has failed since ${since}: ${message}`;
  const finding = toWarnFinding('RETIRED_COPY_FAILED', text, `${remedy} \`ledgerhold serve\` tries again every hour.`);

  const isOverdue = getAgeSeconds(since, new Date(lastAt)) >= FILE_COPY_LAG_SECONDS;
  return isOverdue ? { ...finding, alarm: 'SECOND_VAULT_BEHIND' } : finding;
}
