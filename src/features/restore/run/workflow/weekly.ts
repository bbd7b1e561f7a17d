import { isRecoveredByWorkflow } from '#config/aws/recovery.ts';
import { getRunbookPath } from '#core/alarms/alarms.ts';
import { describeOrigin } from '#core/checks/messages.ts';
import { adviseOnDryRun, describeDryRunResult, isDryRunDue, isNewFailure } from '#core/restore/weekly-dry-run.ts';
import type { nextWeeklyDryRun } from '#core/restore/workflow.ts';
import { buildNotification } from '#core/restore/workflow-notification.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { Context } from '#features/shared/context.ts';
import { openWritableVault } from '#features/shared/vaults.ts';
import { readLastDryRun, recordDryRun } from '#vault/records/dry-runs.ts';
import { withScratchFolder } from '../plans.ts';
import { runWeeklyDryRun } from '../weekly-dry-run.ts';
import { type InvocationPorts, openJob } from './invoke.ts';

type Output = OutputOf<typeof nextWeeklyDryRun>;

/** Two attempts fit into the Lambda's ten minutes. */
const ATTEMPT_SECONDS = 240;

/**
 * Makes the dry run of the first node after `after` that is due, and records its result. It stores no plan, so nothing
 * that it returns can start a recovery.
 */
export const invokeWeeklyDryRun = (
  { execution, after }: InputOf<typeof nextWeeklyDryRun>,
  ports: InvocationPorts,
): Promise<Output> =>
  withScratchFolder('ledgerhold-recovery-', async (folder) => {
    const { ctx } = await openJob(execution, { ...ports, seconds: 2 * ATTEMPT_SECONDS }, folder, () => {});
    const names = ctx.config.nodes
      .filter((node) => node.enabled && isRecoveredByWorkflow(node))
      .map(({ name }) => name);

    for (const node of names.filter((name) => name > after).sort()) {
      const output = await runIfDue(ctx, node);
      if (output !== undefined) return output;
    }
    return {};
  });

async function runIfDue(ctx: Context, node: string): Promise<Output | undefined> {
  const last = await readLastDryRun(await ctx.openVault(), node);
  if (last !== undefined && !isDryRunDue(last.at, last, ctx.clock.now())) return undefined;

  const result = await runWeeklyDryRun(ctx, { node, last, seconds: ATTEMPT_SECONDS, identity: 'kms' });
  if (result === undefined || result === last) return { after: node };

  await recordDryRun(await openWritableVault(ctx.config.vault, ctx), node, result);
  if (result.failure === undefined || !isNewFailure(last, result)) return { after: node };

  const { message, remedy } = result.failure;
  const notification = buildNotification('WEEKLY DRY RUN FAILED', [
    `${node} of ${ctx.config.network}: ${describeDryRunResult(result)}: ${message}`,
    remedy,
    adviseOnDryRun(ctx.formatCommand(['restore', 'run', '--node', node, '--dry-run', '--workflow'])),
    `Runbook: ${getRunbookPath('DRY_RUN_FAILED')}`,
    ...(ctx.config.aws === undefined ? [] : [describeOrigin(ctx.config.aws)]),
  ]);
  return { after: node, notification };
}
