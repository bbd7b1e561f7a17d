import type { Config } from '../../../../config/schema.ts';
import type { RestorePlan } from '../../../../core/restore/plan.ts';
import type { ReadLogWindow } from '../../../../core/restore/points.ts';
import { listRdsTargets, type RdsTarget, type SnapshotCopies } from '../../../../core/restore/rds.ts';
import { listChoiceNames, parseRdsChoices } from './choices.ts';

/** Opens RDS in the Region of the plan's snapshots. */
export async function openRdsClientInPlanRegion(plan: RestorePlan): Promise<SnapshotCopies> {
  const [arn = ''] = listRdsTargets(plan).map(([, { snapshot }]) => snapshot.arn);
  const { openSnapshotRestorer } = await import('../../../../aws/snapshots/open.ts');
  return openSnapshotRestorer(arn.split(':')[3]);
}

/** Opens RDS so that new instances get the classes that `use` has chosen since the plan was made. */
export async function openRdsClientWithClasses(
  plan: RestorePlan,
  config: Config,
  use: readonly string[] = [],
): Promise<SnapshotCopies> {
  const rds = await openRdsClientInPlanRegion(plan);
  const findClass = ({ beside }: RdsTarget): string | undefined => {
    const components = listRdsTargets(plan).flatMap(([name, each]) => (each.beside === beside ? [name] : []));
    return parseRdsChoices({ use }, config, listChoiceNames(plan.node, components))['instance-class'];
  };
  const withClass = (target: RdsTarget): RdsTarget => {
    const { snapshot } = target;
    const instanceClass = findClass(target) ?? snapshot.settings.instanceClass;
    return { ...target, snapshot: { ...snapshot, settings: { ...snapshot.settings, instanceClass } } };
  };
  return {
    snapshot: (target) => rds.snapshot(target),
    find: (target) => rds.find(target),
    modify: (...args) => rds.modify(...args),
    enableAutoscaling: (target) => rds.enableAutoscaling(target),
    listProxies: (...args) => rds.listProxies(...args),
    restore: (target, tags) => rds.restore(withClass(target), tags),
    addInstance: (target, tags, reader) => {
      const chosen = reader && { ...reader, instanceClass: findClass(target) ?? reader.instanceClass };
      return rds.addInstance(withClass(target), tags, chosen);
    },
  };
}

/** Loads the AWS SDK only for databases in RDS. */
export const readRdsWindow: ReadLogWindow = async (source) =>
  (await import('../../../../aws/snapshots/open.ts')).fetchRdsRestoreWindow(source);
