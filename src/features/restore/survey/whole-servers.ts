import { RENAMING } from '#core/restore/notes/databases.ts';
import type { RunNotes } from '#core/restore/notes/notes.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { listRdsTargets, type RdsTarget } from '#core/restore/rds.ts';
import type { Context } from '../../shared/context.ts';
import { findInRds, toRdsComponent } from '../../shared/databases/rds-database.ts';
import type { RunState } from '../contracts/recovery.ts';
import { type Neighbors, queryRdsNeighbors, type RdsServer } from './neighbors.ts';

/** A server that a recovery or an undo takes back with all its databases. */
export interface WholeServer {
  readonly name: string;
  /** A plan with new names would leave it as it is. */
  readonly mayKeepName?: boolean;
  /** The neighbors that a manual step of the run asks about. */
  readonly listAsked?: (ctx: Context) => Promise<string[]>;
  /** Resolves to undefined once the names are being swapped: a refusal would then leave the name without a server. */
  readonly queryNeighbors: (run: Pick<RunState, 'ctx' | 'notes'>) => Promise<Neighbors | undefined>;
}

interface RenamedServer extends RdsServer {
  readonly plan: RestorePlan;
  readonly replaces: NonNullable<RdsTarget['replaces']>;
}

type Owner = Omit<RdsServer, 'components'>;

const listRenamed = (plan: RestorePlan, owner: Owner): RenamedServer[] =>
  [...Map.groupBy(listRdsTargets(plan), ([, target]) => target.replaces)].flatMap(([replaces, same]) =>
    replaces === undefined ? [] : { ...owner, plan, replaces, components: same.map(([component]) => component) },
  );

/** The instances and clusters whose names the plan gives to restored ones. */
export const listReplacedServers = (plan: RestorePlan, owner: Owner): WholeServer[] =>
  listRenamed(plan, owner).map((server) => ({
    name: server.replaces.id,
    mayKeepName: true,
    queryNeighbors: ({ ctx, notes }) => queryBeforeSwap(ctx, server, notes),
  }));

/** The restored instances and clusters that an undo takes the names from. */
export const listUndoneServers = (plan: RestorePlan, owner: Owner): WholeServer[] =>
  listRenamed(plan, owner).map((server) => ({
    name: server.replaces.id,
    queryNeighbors: async ({ ctx }) => {
      const isInPlace = (await findNameHolder(ctx, server)) === 'other';
      return isInPlace ? queryRdsNeighbors(ctx, server, { identifier: server.replaces.id }) : undefined;
    },
  }));

async function findNameHolder(
  ctx: Context,
  { node, components: [component], replaces }: RenamedServer,
): Promise<'old' | 'other' | 'changing' | 'none'> {
  if (node === undefined || component === undefined) return 'none';

  const { found } = await findInRds(ctx, toRdsComponent(node, component), { identifier: replaces.id });
  if (found === undefined) return 'none';
  if (found.status === 'renaming') return 'changing';
  return found.resourceId === replaces.resourceId ? 'old' : 'other';
}

async function queryBeforeSwap(ctx: Context, server: RenamedServer, notes: RunNotes): Promise<Neighbors | undefined> {
  const holder = await findNameHolder(ctx, server);
  const hasSwapBegun = holder === 'none' ? notes.has(RENAMING, server.plan.node) : holder !== 'old';
  if (hasSwapBegun) return undefined;

  const old = await queryRdsNeighbors(ctx, server, { identifier: server.replaces.id });
  if (old.hasNodeData === true) return old;

  // The neighbors of a lost or replaced server would connect to the copy, and find their earlier state.
  const copy = await queryRdsNeighbors(ctx, server, { plan: server.plan });
  const names = [...new Set([...old.names, ...copy.names])];
  if (names.length > 0) return { names };
  if (copy.isAbsent === true) return old;

  const isUnlisted = holder === 'old' && old.unknown !== undefined && copy.unknown !== undefined;
  if (isUnlisted) return { ...copy, isCopyUnlisted: true };
  return holder === 'none' || copy.unknown !== undefined ? copy : old;
}
