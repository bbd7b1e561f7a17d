import { isRecoveredByWorkflow } from '#config/aws/recovery.ts';
import { type CheckFinding, toFailFinding, toOkFinding, toWarnFinding } from '#core/checks/results.ts';
import {
  adviseOnDryRun,
  DRY_RUN_INTERVAL_MS,
  type DryRunResult,
  describeDryRunResult,
  getDryRunOutcome,
} from '#core/restore/weekly-dry-run.ts';
import { readLastDryRun } from '#vault/records/dry-runs.ts';
import { readDryRunState } from '../../shared/schedules/dry-runs.ts';
import type { Check } from '../check.ts';

/** Reports the result of a node's last weekly dry run. */
export const dryRunCheck: Check = {
  id: 'dry-run',
  title: 'weekly dry run',
  run: async (ctx) => {
    const findings: CheckFinding[] = [];
    for (const node of [...ctx.setNodes, ...ctx.chains]) {
      const { name } = node;
      const isOnAws = ctx.config.aws?.recoveryWorkflow === true && isRecoveredByWorkflow(node);
      const result = isOnAws ? await readLastDryRun(ctx.vault, name) : (await readDryRunState(ctx, name))?.last;
      if (result !== undefined) findings.push(toFinding(name, result, ctx.clock.now()));
    }
    return findings;
  },
};

function toFinding(node: string, result: DryRunResult, now: Date): CheckFinding {
  const { at, failure } = result;
  const command = `ledgerhold restore run --node ${node} --dry-run`;
  const dryRun = { at, text: describeDryRunResult(result), notChecked: result.unchecked.map(({ text }) => text) };
  const text = `${node}: ${dryRun.text}`;

  if (failure !== undefined) {
    const remedy = `${failure.remedy} ${adviseOnDryRun(command)}`;
    const finding = toFailFinding('DRY_RUN_FAILED', `${text}: ${failure.message}`, remedy);
    return { ...finding, occurrence: failure.name, dryRun: { ...dryRun, state: 'bad' } };
  }

  if (now.getTime() - Date.parse(at) > 2 * DRY_RUN_INTERVAL_MS) {
    const remedy = `Check that the scheduler runs. Until then, run \`${command}\`.`;
    const finding = toWarnFinding('DRY_RUN_OVERDUE', `${text}, and none has run since`, remedy);
    return { ...finding, dryRun: { ...dryRun, state: 'stale' } };
  }
  return {
    ...toOkFinding(text),
    dryRun: { ...dryRun, state: getDryRunOutcome(result) === 'passed' ? 'good' : 'stale' },
  };
}
