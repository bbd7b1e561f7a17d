import type { Permission } from '#aws/account/permissions.ts';
import { readOrElse } from '#core/errors.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { isAuroraClusterTarget, listRdsTargets, type RdsTarget } from '#core/restore/rds.ts';
import { listRenames } from '#core/restore/rds-names.ts';
import { DONE } from '#core/restore/steps.ts';
import type { SnapshotKind } from '#core/snapshots/snapshots.ts';
import { type Inspection, PERMISSIONS_CHECK, type RunState } from '../../contracts/recovery.ts';
import { ConditionFailed } from '../../shared/run-errors.ts';

/** `line` names what could not be checked. */
export const toPartialInspection = (line: string, ...checks: Inspection['checks']): Inspection => ({
  summary: [line],
  unchecked: [line],
  checks,
});

const toUnchecked = (why: string): Inspection =>
  toPartialInspection(`Permissions: not checked, so a missing one would show only after the node has stopped (${why})`);

/** RDS has no dry run, so this asks IAM's policy simulator. Rejects with `ConditionFailed` if it denies a call, or if a quota or a key would. */
export async function inspectPermissions({ ctx, done }: RunState, plans: readonly RestorePlan[]): Promise<Inspection> {
  const region = ctx.config.aws?.region;
  if (region === undefined) return toUnchecked('the config has no `aws.region`');
  if (done?.includes(PERMISSIONS_CHECK) === true) return toUnchecked('you have confirmed them');
  const targets = new Set(plans.flatMap(listRdsTargets).map(([, target]) => target));
  await assertWithinQuotas(region, targets);
  await assertForeignKeysGranted(targets);
  const { simulatePermissions } = await import('#aws/account/permissions.ts');
  const result = await simulatePermissions(region, [...targets].flatMap(listPermissions));
  if (typeof result === 'string') return toUnchecked(result);
  const title = `${result.principal} may restore these databases in RDS`;
  if (result.denied.length === 0)
    return toPartialInspection(`Permissions: ${title}. Its access to their KMS keys and groups is not checked`, {
      id: PERMISSIONS_CHECK,
      title: 'Simulate the calls to RDS in IAM',
      ...DONE,
    });
  const withStack = ctx.stack === undefined ? ' together with --stack NAME' : '';
  const remedy = `Use a role with \`grantRestore\`${withStack}, or allow these calls. If IAM’s policy simulator is wrong, add --done ${PERMISSIONS_CHECK}.`;
  const calls = new Set(result.denied.map(({ action, resource }) => `${action} on ${resource}`));
  throw new ConditionFailed({ title, remedy }, `IAM denies ${[...calls].join(', ')}`);
}

/** IAM's simulator does not know the policy of another account's key, so this asks KMS, as RDS does first. */
async function assertForeignKeysGranted(targets: ReadonlySet<RdsTarget>): Promise<void> {
  const getAccount = (arn: string) => arn.split(':')[4];
  const foreign = [...targets].flatMap(({ snapshot, key }) =>
    [snapshot.kmsKey ?? [], key ?? []].flat().filter((arn) => getAccount(arn) !== getAccount(snapshot.arn)),
  );
  for (const key of new Set(foreign)) {
    const { unseen } = await (await import('#aws/open.ts')).openKeyInspector()(key);
    if (unseen !== 'AccessDeniedException') continue;
    const remedy = `Allow this role kms:DescribeKey and kms:CreateGrant in the key’s policy, and in its own, as \`grantRestore\` does. If the key may be used only through RDS, add --done ${PERMISSIONS_CHECK}.`;
    throw new ConditionFailed(
      { title: `this role may use the key ${key} of another account`, remedy },
      'KMS denies it',
    );
  }
}

const ACTIONS = {
  instance: {
    snapshot: 'RestoreDBInstanceFromDBSnapshot',
    log: 'RestoreDBInstanceToPointInTime',
    modify: 'ModifyDBInstance',
  },
  cluster: {
    snapshot: 'RestoreDBClusterFromSnapshot',
    log: 'RestoreDBClusterToPointInTime',
    modify: 'ModifyDBCluster',
  },
};

/** The calls that create one database, and that swap its name. */
function listPermissions(target: RdsTarget): Permission[] {
  const { snapshot, log, beside } = target;
  const prefix = snapshot.arn.split(':', 5).join(':');
  const on = (action: string, name: string, kind: SnapshotKind = snapshot.kind): Permission => ({
    action: `rds:${action}`,
    resource: `${prefix}:${kind === 'instance' ? 'db' : 'cluster'}:${name}`,
  });
  const actions = ACTIONS[snapshot.kind];
  const needed = [on(log === undefined ? actions.snapshot : actions.log, beside), on('AddTagsToResource', beside)];
  if (log === undefined) needed.push({ action: `rds:${actions.snapshot}`, resource: snapshot.arn });
  else if (log.deleted === undefined) needed.push(on(actions.log, log.source));
  if (target.key !== undefined && snapshot.kind === 'instance')
    needed.push({ action: 'rds:CopyDBSnapshot', resource: snapshot.arn });
  if (target.secret !== undefined) needed.push(on(actions.modify, beside));
  if (isAuroraClusterTarget(target)) needed.push(on('CreateDBInstance', `${beside}-1`, 'instance'));
  // The readers of an Aurora cluster are created under their final names.
  const swap = listRenames(target, {}).map(({ kind, from, to, ifMissing }) =>
    typeof ifMissing === 'object' ? on('CreateDBInstance', to, kind) : on(ACTIONS[kind].modify, from, kind),
  );
  return [...needed, ...swap];
}

const MULTI_AZ_CLUSTER_INSTANCES = 3;

function countInstances(target: RdsTarget): number {
  if (isAuroraClusterTarget(target)) return Math.max(1, target.replaces?.members.length ?? 0);
  return target.snapshot.kind === 'cluster' ? MULTI_AZ_CLUSTER_INSTANCES : 1;
}

/** The old databases stay beside the restored ones. Rejects with `ConditionFailed` if RDS says that these will not fit. */
async function assertWithinQuotas(region: string, targets: ReadonlySet<RdsTarget>): Promise<void> {
  const { fetchRdsQuotas, openSnapshotRestorer } = await import('#aws/snapshots/open.ts');
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- only an early warning: RDS itself refuses a restore beyond a quota
  const quotas = await readOrElse(
    () => fetchRdsQuotas(region),
    () => [],
  );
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
