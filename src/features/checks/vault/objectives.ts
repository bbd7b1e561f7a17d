import { getObjectives } from '#config/reports/objectives.ts';
import { getIntervalSeconds } from '#config/sets/every.ts';
import { assignNodes, type CheckFinding, toOkFinding, toWarnFinding } from '#core/checks/results.ts';
import type { NodeObjectives } from '#core/reports/report.ts';
import { hasRunOnColdStorage, WARM_STEP } from '#core/restore/lazy-loading.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { mapNodes } from '#vault/access/concurrency.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { findNewestPassedDrill } from '#vault/sets/drills.ts';
import type { Check, CheckContext } from '../check.ts';

/** Warns of objectives that the report will find unmet. */
export const objectivesCheck: Check = {
  id: 'objectives',
  title: 'objectives',
  run: async (ctx) => {
    const nodes = [...ctx.setNodes, ...ctx.chains].filter(({ enabled }) => enabled);
    const findings = await mapNodes(nodes, async (node) => {
      const objectives = getObjectives(ctx.config, node) ?? {};
      const ofLoss = checkDataLoss(node.name, objectives, getIntervalSeconds(node));
      const { recoveryTime } = objectives;
      const ofTime = recoveryTime === undefined ? [] : [await checkRecoveryTime(ctx, node.name, recoveryTime)];
      return assignNodes([node.name], [...ofLoss, ...ofTime]);
    });
    return findings.flat();
  },
};

/** A backup takes time too, so an interval that equals the objective exceeds it. */
function checkDataLoss(node: string, { dataLoss, isContinuous }: NodeObjectives, everySeconds: number): CheckFinding[] {
  if (dataLoss === undefined) return [];
  const schedule = `${node} is backed up every ${formatSeconds(everySeconds)}`;
  const objective = `a data loss of at most ${formatSeconds(dataLoss)}`;
  if (everySeconds < dataLoss) return [toOkFinding(`${schedule}, which allows ${objective}`)];
  const text = isContinuous
    ? `${schedule}, so only its transaction log or replica can ensure ${objective}, and the report cannot show that`
    : `${schedule}, which cannot ensure ${objective}`;
  return [toWarnFinding('LOSS_OBJECTIVE_UNMET', text, 'Back it up more often, or raise `objectives.dataLoss`.')];
}

async function checkRecoveryTime(ctx: CheckContext, node: string, limitSeconds: number): Promise<CheckFinding> {
  const trust = await resolveTrustedKeys(ctx.vault, await ctx.readTrustedKeys());
  const test = await findNewestPassedDrill(ctx.vault, node, trust);
  const objective = `the objective is ${formatSeconds(limitSeconds)}`;
  if (test === undefined)
    return toWarnFinding(
      'RECOVERY_TIME_UNMEASURED',
      `no restore test has measured the recovery time of ${node}; ${objective}`,
      `Run \`ledgerhold restore test --node ${node}\`.`,
    );
  const text = `the recovery of ${test.set} took ${formatSeconds(test.rtoMilliseconds / 1000)} in a test; ${objective}`;
  if (test.rtoMilliseconds > limitSeconds * 1000)
    return toWarnFinding(
      'RECOVERY_OBJECTIVE_UNMET',
      text,
      'Choose a faster kind of backup (docs/kinds.md), or raise `objectives.recoveryTime`.',
    );
  if (!hasRunOnColdStorage(test)) return toOkFinding(text);

  const warming = test.steps.find(({ name }) => name === WARM_STEP);
  const why = warming === undefined ? '' : `: ${warming.text}`;
  return toWarnFinding(
    'RECOVERY_TIME_UNPROVEN',
    `${text}, but the test did not wait until RDS had loaded the storage${why}`,
    warming === undefined
      ? `An hour after the objective is deployed, run \`ledgerhold restore test --node ${node}\`, which then warms the databases.`
      : 'Correct that, or time the warming of a copy yourself: docs/rds-recovery-cases.md#if-a-restored-database-is-slow',
  );
}
