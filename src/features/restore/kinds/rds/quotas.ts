import { queryWithFallback } from '../../../../core/errors.ts';
import { isAuroraClusterTarget, type RdsTarget } from '../../../../core/restore/rds.ts';
import { ConditionFailed } from '../../shared/run-errors.ts';

const MULTI_AZ_CLUSTER_INSTANCES = 3;

function countInstances(target: RdsTarget): number {
  if (isAuroraClusterTarget(target)) return Math.max(1, target.replaces?.members.length ?? 0);
  return target.snapshot.kind === 'cluster' ? MULTI_AZ_CLUSTER_INSTANCES : 1;
}

/** The old databases stay beside the restored ones. Rejects with `ConditionFailed` if RDS says that these will not fit. */
export async function assertWithinQuotas(region: string, targets: ReadonlySet<RdsTarget>): Promise<void> {
  const { fetchRdsQuotas, openSnapshotRestorer } = await import('../../../../aws/snapshots/open.ts');
  const { answer: quotas } = await queryWithFallback(() => fetchRdsQuotas(region), []);
  const rds = openSnapshotRestorer(region);
  const missing: RdsTarget[] = [];
  for (const target of quotas.length > 0 ? targets : [])
    if ((await rds.find(target)) === undefined) missing.push(target);
  const needed = new Map([
    ['DBInstances', missing.reduce((sum, target) => sum + countInstances(target), 0)],
    ['DBClusters', missing.filter(({ snapshot }) => snapshot.kind === 'cluster').length],
  ]);
  for (const { AccountQuotaName: name = '', Used: used = 0, Max: max = Infinity } of quotas) {
    const more = needed.get(name) ?? 0;
    if (more === 0 || used + more <= max) continue;
    const remedy = 'Delete databases that nobody needs, such as those of earlier recoveries, or have the quota raised.';
    throw new ConditionFailed(
      { title: 'the account’s quotas in RDS allow the restored databases', remedy },
      `${used} of ${max} ${name} are used, and the recovery needs ${more} more`,
    );
  }
}
