import { deriveBackupRestrictions } from '#core/restore/backup-guard.ts';
import { describeNeighbors } from '#core/restore/neighbors.ts';
import { toLosses } from '#core/restore/plan-notices.ts';
import {
  isAuroraClusterTarget,
  isBusyOrReady,
  type RdsTarget,
  RESTORED_FROM_TAG,
  STACK_TAG,
} from '#core/restore/rds.ts';
import { buildOldName, RenameBlocked } from '#core/restore/rds-names.ts';
import { explainFixedName, type Tie } from '#core/restore/rds-ties.ts';
import { formatRdsAddress } from '#core/snapshots/snapshots.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { openPlanVault } from '#features/shared/vaults.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import { findSetNode } from '../../deployment/node.ts';
import { listNeighborLosses, queryRdsNeighbors } from '../../survey/neighbors.ts';
import { listRdsComponents, type RdsOptions } from './choices.ts';
import { openRdsClientInPlanRegion } from './plan.ts';
import type { Planning } from './planning.ts';

/** Whether the restored database takes the name of the one that it replaces. Only a stack's database can. */
export async function chooseOldName(planning: Planning, options: RdsOptions, ties: readonly Tie[]): Promise<boolean> {
  const { ctx, plan, backup, components, id, use, notices, losses } = planning;
  const isDemanded = use.name !== undefined;
  if (isDemanded && ctx.stack === undefined)
    throw new UsageError('--use name=old is for the databases of a stack', 'Add --stack NAME, or leave it out.');

  const isUnconfirmed = components.some((component) => options.keepsNewNames?.includes(`${plan.node}/${component}`));
  if (ctx.stack === undefined || options.newNames === true || isUnconfirmed) return false;
  if (!mayTakeName(planning)) return false;

  const fixed = explainFixedName(ties);
  if (fixed !== undefined && isDemanded)
    throw new UsageError(`${id} cannot be renamed: ${fixed}`, 'Leave out --use name=old.');
  if (fixed !== undefined) {
    notices.push({ code: 'NEW_NAME', message: `it keeps its new name, because ${id} cannot be renamed: ${fixed}` });
    return false;
  }

  if (!isDemanded && !(await isOwnedByStack(planning))) return false;

  const node = findSetNode(ctx, plan.network, plan.node);
  const neighbors = await queryRdsNeighbors(ctx, { node, components, backup });
  if (isDemanded || neighbors.names.length === 0) {
    losses.push(...toLosses('OTHER_DATABASES', listNeighborLosses(id, neighbors, true)));
    return true;
  }

  const reason = `keeps its new name, because ${describeNeighbors(id, neighbors.names)}. Keep ${id}, and any RDS Proxy that leads to it. To take the whole server back instead, add --use name=old`;
  notices.push({ code: 'NEW_NAME', message: `it ${reason}` });
  ctx.report({ type: 'warning', message: `the restored server of ${plan.node} ${reason}` });
  return false;
}

/** A rename moves every component that has the name, so all of them must come from this one restore. */
function mayTakeName({ ctx, plan, target, components, id, notices }: Planning): boolean {
  const fits = listRdsComponents(ctx.config).every(
    (each) =>
      (each.id === id && each.kind === target.snapshot.kind) ===
      (each.node === plan.node && components.includes(each.component)),
  );
  if (!fits)
    notices.push({
      code: 'NEW_NAME',
      message: `it keeps its new name, because ${id} has other components or is another kind of database`,
    });
  return fits;
}

/** CloudFormation follows a database's name. Terraform follows its resource id, so it would go on managing the old one. */
async function isOwnedByStack({ ctx, plan, target, id, notices }: Planning): Promise<boolean> {
  const found = await (await openRdsClientInPlanRegion(plan)).find({ ...target, beside: id });
  // A database that was deleted is not renamed, and its name is free.
  if (found === undefined || STACK_TAG in found.tags) return true;
  // One that an earlier recovery gave the name has no such tag. Only that rename is logged as replacing nothing.
  const address = formatRdsAddress({ kind: target.snapshot.kind, id });
  const { moves } = deriveBackupRestrictions(await readRestoreLog(await openPlanVault(ctx, plan), plan.node));
  if (RESTORED_FROM_TAG in found.tags && moves.some(({ at, replaces }) => at === address && replaces.length === 0))
    return true;
  notices.push({
    code: 'NEW_NAME',
    message: `it keeps its new name, because ${id} has no tag of a CloudFormation stack. To swap the names anyway, add --use name=old`,
  });
  return false;
}

/** The database whose name the restored one takes. Rejects with `RenameBlocked`. */
export async function describeReplaced({
  plan,
  target,
  id,
  use,
}: Planning): Promise<NonNullable<RdsTarget['replaces']>> {
  const found = await (await openRdsClientInPlanRegion(plan)).find({ ...target, beside: id });
  if (found !== undefined && !isBusyOrReady(found.status)) throw new RenameBlocked(id, `it is ${found.status}`);

  const describe = (source: string, resourceId: string | undefined) => ({
    id: source,
    keptAs: buildOldName({ ...target.snapshot, source }, plan, sha256),
    ...(resourceId !== undefined && { resourceId }),
  });
  // Only Aurora's instances are resources of a stack, and not those that autoscaling adds.
  const isAurora = isAuroraClusterTarget(target);
  const members = (found?.members ?? []).filter((each) => isAurora && !each.id.startsWith('application-autoscaling-'));
  const replaced = describe(id, found?.resourceId);

  return {
    ...replaced,
    members: members.map(({ id: name, resourceId, instanceClass }) => ({
      ...describe(name, resourceId),
      ...(instanceClass && { instanceClass: use['instance-class'] ?? instanceClass }),
    })),
    attached: isAurora && members.length === 0 ? ['instances with the names that the stack has for them'] : [],
  };
}
