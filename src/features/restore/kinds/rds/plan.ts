import type { Config } from '#config/schema.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { ReadLogWindow } from '#core/restore/points.ts';
import { listRdsTargets, type RdsTarget, type SnapshotCopies } from '#core/restore/rds.ts';
import { correctTarget, parseTargetChoices } from './choices.ts';

/** Opens RDS in the Region of the plan's snapshots. */
export async function openRdsClientInPlanRegion(plan: RestorePlan): Promise<SnapshotCopies> {
  const [arn = ''] = listRdsTargets(plan).map(([, { snapshot }]) => snapshot.arn);
  const { openSnapshotRestorer } = await import('#aws/snapshots/open.ts');
  return openSnapshotRestorer(arn.split(':')[3]);
}

/** Opens RDS so that new databases get the settings that `use` has chosen since the plan was made. */
export async function openRdsClientWithCorrections(
  plan: RestorePlan,
  config: Config,
  use: readonly string[] = [],
): Promise<SnapshotCopies> {
  const rds = await openRdsClientInPlanRegion(plan);
  const getChoices = (target: RdsTarget) => parseTargetChoices(plan, target, config, use);
  const correct = (target: RdsTarget): RdsTarget => correctTarget(target, getChoices(target));

  return {
    snapshot: (target) => rds.snapshot(target),
    find: (target) => rds.find(target),
    modify: (...args) => rds.modify(...args),
    enableAutoscaling: (target) => rds.enableAutoscaling(target),
    listTies: (...args) => rds.listTies(...args),
    listProxies: (...args) => rds.listProxies(...args),
    restore: (target, tags) => rds.restore(correct(target), tags),
    addInstance: (target, tags, reader) => {
      const chosen = reader && {
        ...reader,
        instanceClass: getChoices(target)['instance-class'] ?? reader.instanceClass,
      };
      return rds.addInstance(correct(target), tags, chosen);
    },
  };
}

/** Loads the AWS SDK only for databases in RDS. */
export const readRdsWindow: ReadLogWindow = async (source) =>
  (await import('#aws/snapshots/open.ts')).fetchRdsRestoreWindow(source);
