import { LedgerholdError, readOrElse } from '#core/errors.ts';
import { NoTarget, type RestorePlan, replaceLosses } from '#core/restore/plan.ts';
import { toLosses } from '#core/restore/plan-notices.ts';
import { parseRestoreMark } from '#core/restore/state.ts';
import type { CurrentNames } from '#core/restore/targets.ts';
import type { Context } from '#features/shared/context.ts';
import type { PreparedNode } from '#features/shared/nodes.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { ForeignDatabase } from '#protocols/readers/position-reader.ts';
import type { VerifiedSet } from '#vault/verify/verified-set.ts';
import type { Planning, RestoreKind } from '../../contracts/kind.ts';
import { formatServerAddress } from '../../shared/server-address.ts';
import { resolveSourcesWithSuperuserLogin } from '../../shared/sources.ts';
import { reportAttachments } from './attachments.ts';
import { queryNextRestoreStep } from './load/destination.ts';
import { type DestinationOptions, openDestinations } from './load/destinations.ts';
import { assertTargetNotForeignDatabase } from './load/other-node.ts';
import { predictMissingObjects } from './preflight.ts';

export const dumpPlanner: RestoreKind['plan'] = {
  chooseTargets: ({ node }) =>
    [...(node?.databases ?? [])].map(([component, source]) => ({
      component,
      target: { server: formatServerAddress(source), database: parseConnection(source).database },
    })),
  addNeeds: async (plan, { ctx, set }) => {
    // Side by side, because a lost server may hang until each connection times out.
    const [foreseen, losses] = await Promise.all([predictMissingObjects(ctx, plan, set), reportAttachments(ctx, plan)]);
    return replaceLosses({ ...plan, foreseen }, [...plan.losses, ...toLosses('ATTACHMENTS', losses)]);
  },
};

/** An earlier plan of the same backup that has put all in place but `only`. */
export async function findUnfinishedPlan(
  whole: RestorePlan,
  only: string,
  { configured, node }: Planning,
): Promise<RestorePlan | undefined> {
  if (configured === undefined || node === undefined) return undefined;
  const plan = { ...whole, components: whole.components.filter(({ target }) => target.kind === 'database') };
  const find = async () =>
    findEarlierPlanMissingOnlyComponent(plan, only, await resolveDestinationOptions(configured, node));
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it only adds a hint to a refusal
  return readOrElse(find, () => undefined);
}

/** The names that a restore would use now, by component. Undefined if the servers do not answer. */
export async function queryCurrentNames(
  plan: RestorePlan,
  { configured, node, set }: Planning,
): Promise<ReadonlyMap<string, CurrentNames> | undefined> {
  try {
    return configured && node && (await querySwapNames(plan, set, await resolveDestinationOptions(configured, node)));
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a plan needs no server, and the restore asks again before it takes a name
  } catch (error) {
    if (error instanceof LedgerholdError && !(error instanceof ForeignDatabase)) return undefined;
    throw error;
  }
}

async function resolveDestinationOptions(ctx: Context, node: PreparedNode): Promise<DestinationOptions> {
  const sources = await resolveSourcesWithSuperuserLogin(ctx, node);
  const requireComponentSource = (component: string): PostgresSource => {
    const found = sources.get(component);
    if (found === undefined) throw new NoTarget(component);
    return found;
  };
  return { source: requireComponentSource, environment: ctx.childEnv };
}

/** The names for each component. Rejects like `openDestinations`, and with `ForeignDatabase`. */
export async function querySwapNames(
  plan: RestorePlan,
  set: VerifiedSet,
  options: DestinationOptions,
): Promise<ReadonlyMap<string, CurrentNames>> {
  await using destinations = await openDestinations(plan, options);
  const all = new Map<string, CurrentNames>();
  for (const destination of destinations.all) {
    await assertTargetNotForeignDatabase(destination, set);
    const { beside, keptAs, database } = (await queryNextRestoreStep(destination)).names;
    const isOld = (await destination.server.queryOwnership(database)) !== undefined;
    all.set(destination.component.component, { beside, keptAs: isOld ? keptAs : null });
  }
  return all;
}

/**
 * Looks for an earlier plan that put all databases in place except one component's, and returns `plan` with its id. So
 * `apply` continues from there, and refuses the plan if those databases have changed since. Undefined: there is none.
 */
async function findEarlierPlanMissingOnlyComponent(
  plan: RestorePlan,
  missingComponent: string,
  options: DestinationOptions,
): Promise<RestorePlan | undefined> {
  await using destinations = await openDestinations(plan, options);
  const ids = new Set<string>();
  for (const server of destinations.groupByServer().keys()) {
    for (const { comment } of await server.listDatabases()) {
      const mark = parseRestoreMark(comment);
      if (mark?.manifest === plan.manifest && mark.plan !== undefined) ids.add(mark.plan);
    }
  }
  for (const id of ids) {
    const missing: string[] = [];
    for (const destination of destinations.all) {
      const { next } = await queryNextRestoreStep({ ...destination, plan: { ...plan, id } });
      if (next !== 'nothing') missing.push(destination.component.component);
    }
    if (missing.join() === missingComponent) return { ...plan, id };
  }
  return undefined;
}
