import { isDeepStrictEqual } from 'node:util';
import { tryRead } from '#core/errors.ts';
import { type RestorePlan, replaceNotices } from '#core/restore/plan.ts';
import { omitRepeats } from '#core/restore/plan-notices.ts';
import { buildRestoreTags, listRdsTargets, type RdsTarget, type SnapshotCopies } from '#core/restore/rds.ts';
import { RenameBlocked } from '#core/restore/rds-names.ts';
import type { Context } from '#features/shared/context.ts';
import { openRdsClientInPlanRegion } from './plan.ts';
import { planTiesOfTarget, type QueriedTies, queryTies } from './ties.ts';

// Lets a recovery that has begun continue without the renames that are left.

type Replaced = NonNullable<RdsTarget['replaces']>;
type Component = RestorePlan['components'][number];

/** The plan with the same restored databases, and without the renames that RDS has not made. Changes nothing. */
export async function omitPendingRenames(plan: RestorePlan): Promise<RestorePlan> {
  let { components } = plan;

  for (const target of new Set(listRdsTargets(plan).map(([, each]) => each))) {
    if (target.replaces === undefined) continue;

    const revise = await planRevision(plan, target, target.replaces);
    const isOfTarget = (each: Component) => each.target.kind === 'rds' && each.target.beside === target.beside;
    components = components.map((each) => (isOfTarget(each) ? revise(each) : each));
  }
  if (isDeepStrictEqual(components, plan.components)) return plan;

  // This is a new plan, which must be stored with its fields.
  const { isConverted: _, ...current } = plan;
  return { ...current, components };
}

async function planRevision(
  plan: RestorePlan,
  target: RdsTarget,
  replaces: Replaced,
): Promise<(component: Component) => Component> {
  const rds = await openRdsClientInPlanRegion(plan);
  const restored = await rds.find(target);
  if (restored?.status === 'renaming') throw new RenameBlocked(target.beside, 'RDS is still renaming it');

  const tags = Object.entries(buildRestoreTags(plan, target));
  const hasOldName = restored?.id === replaces.id && tags.every(([name, value]) => restored.tags[name] === value);
  if (hasOldName) {
    // Aurora's instances follow their cluster, in order.
    const pending = replaces.members.findIndex(({ id }) => !restored.members.some((each) => each.id === id));
    const members = pending < 0 ? replaces.members : replaces.members.slice(0, pending);
    return (each) => ({ ...each, target: { ...(each.target as RdsTarget), replaces: { ...replaces, members } } });
  }

  const tied = await queryTiesOfOld(plan, target, replaces);
  const { tasks, notices } = planTiesOfTarget(tied, replaces.id, { ...target, replaces: undefined });

  return (each) => {
    const { replaces: _, ...beside } = each.target as RdsTarget;
    const others = (each.notices ?? []).filter(({ code }) => code !== 'TIE_TASK');
    return replaceNotices({ ...each, target: beside, tasks }, omitRepeats([...others, ...notices]));
  };
}

/** After the rename of the old database, a proxy may list either of its names. */
async function queryTiesOfOld(plan: RestorePlan, target: RdsTarget, replaces: Replaced): Promise<QueriedTies> {
  const byName = await queryTies(plan, target, replaces.id);
  if (!(await hasLeftItsName(await openRdsClientInPlanRegion(plan), target, replaces))) return byName;

  const kept = await queryTies(plan, target, replaces.keptAs);
  return { ...kept, ties: [...kept.ties, ...byName.ties.filter(({ kind }) => kind === 'proxy')] };
}

async function hasLeftItsName(rds: SnapshotCopies, { snapshot }: RdsTarget, replaces: Replaced): Promise<boolean> {
  const kept = await rds.find({ beside: replaces.keptAs, snapshot });
  return kept !== undefined && kept.resourceId === replaces.resourceId;
}

/** Gives an old database its name back if the restored one no longer takes it, because the stack and the config use that name. */
export async function returnOldNames(ctx: Context, earlier: RestorePlan, revised: RestorePlan): Promise<void> {
  const unswapped = listRdsTargets(revised).flatMap(([, { beside, replaces }]) => (replaces ? [] : beside));

  for (const target of new Set(listRdsTargets(earlier).map(([, each]) => each))) {
    const { replaces, snapshot, beside } = target;
    if (replaces === undefined || !unswapped.includes(beside)) continue;

    const rds = await openRdsClientInPlanRegion(earlier);
    if (!(await hasLeftItsName(rds, target, replaces))) continue;

    const rename = () => rds.modify(snapshot.kind, replaces.keptAs, { name: replaces.id });
    const renamed = await tryRead(rename);
    if (renamed.failure === undefined && renamed.value) continue;

    const why = renamed.failure?.message ?? 'RDS is not ready for it';
    ctx.report({ type: 'warning', message: `rename ${replaces.keptAs} back to ${replaces.id} yourself: ${why}` });
  }
}
