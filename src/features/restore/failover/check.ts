import { LedgerholdError } from '#core/errors.ts';
import { assessFailover } from '#core/replication/failover.ts';
import type { FailoverPlan } from '#core/replication/failover-plan.ts';
import { addTransitiveReaders, listReaderSourcePairs } from '#core/restore/network-plan.ts';
import { maskAddress } from '#core/text/mask-command.ts';
import {
  formatSourceWithoutCredentials,
  type PostgresSource,
  parseDatabaseNameFromAddress,
} from '#io/postgres/connection.ts';
import { queryPromotionTime } from '#io/postgres/replication/promotion.ts';
import { createDirectReader } from '#protocols/readers/database-reader.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { resolvePostgresSource } from '../../shared/nodes.ts';
import { keepEarlierCutoffs, type NetworkComparison } from '../survey/compare-positions.ts';
import {
  type ConfiguredPart,
  listAffectedDatabases,
  listConfiguredDatabasesWithInvariants,
  listInvariants,
  readCurrentPosition,
} from '../survey/parts.ts';
import { findOrderingProblems } from '../survey/starting-databases.ts';
import { type PlannedWaits, queryWaitProgress } from '../survey/waits.ts';
import { findMembersOutsideFailover, listPostRollbackWaits } from './follow-ups.ts';
import { getComponentConfig, type Successor, tryReadSurvivorPosition } from './successors.ts';

type Move = FailoverPlan['moves'][number];

/** A standby that has taken over. */
export interface Promoted extends Pick<ConfiguredPart, 'node' | 'component'>, Pick<Move, 'has'> {
  /** When the standby was promoted, in milliseconds since 1970. */
  readonly at: number;
}

export interface CheckedFailover extends NetworkComparison {
  readonly promoted: readonly Promoted[];
}

interface CheckOptions extends Pick<PlannedWaits, 'toleranceSeconds'> {
  /**
   * Upper bound for the promotion time, in milliseconds since 1970. A server that hides its promotion time reports a
   * later one at each check.
   */
  readonly promotedBy?: number;
  /** Also asks whether the sequencers and orderers can start. */
  readonly checksOrderers?: boolean;
  /** The nodes are expected to run. */
  readonly isRunning?: boolean | undefined;
}

/** Reads the databases again after a failover, and compares their positions. */
export async function comparePositionsAfterFailover(
  ctx: Context,
  plan: FailoverPlan,
  options: CheckOptions = {},
): Promise<CheckedFailover> {
  const parts = listConfiguredDatabasesWithInvariants(ctx);
  const invariants = listInvariants(parts);
  const moves = new Map(plan.moves.map((move) => [move.id, move]));
  // Components that are ahead, and their readers, are restored from a set by a separate plan.
  const restored = addTransitiveReaders(parts, invariants, new Set(plan.ahead));
  const promoted: Promoted[] = [];
  const successors: Successor[] = [];
  const waits: NetworkComparison['waits'][number][] = [];
  const open = plan.moves
    .filter(({ id }) => !parts.some((part) => part.id === id))
    .map(({ id }) => `${id} is in the plan, but not in the config`);
  // Read readers before their sources, because surviving components may still advance.
  for (const part of listAffectedDatabases(parts, new Set(moves.keys()))) {
    const move = moves.get(part.id);
    if (restored.has(part.id)) continue;
    if (move === undefined) {
      successors.push(await tryReadSurvivorPosition(ctx, part));
      continue;
    }
    const found = await inspectPromotedPart(ctx, part, move, options);
    if (typeof found === 'string') {
      open.push(found);
      continue;
    }
    promoted.push({ node: part.node, component: part.component, at: found.since, ...(move.has && { has: move.has }) });
    successors.push(found.successor);
    waits.push(...found.waits);
  }
  const assessment = assessFailover(successors, invariants);
  const starting = successors.flatMap((each) => each.starting ?? []);
  return {
    ...(options.checksOrderers === true && { orderers: await findOrderingProblems(ctx, starting, options) }),
    forks: assessment.forks.map(({ text }) => text),
    open: [...open, ...assessment.open.map((each) => `${each.id}: ${each.text}`)],
    compared: assessment.compared,
    outside: keepEarlierCutoffs(findMembersOutsideFailover(successors, [...moves.keys()], invariants), plan.outside),
    readers: listReaderSourcePairs(successors, invariants).flatMap(([reader, source]) =>
      moves.has(source) ? [reader] : [],
    ),
    waits,
    promoted,
  };
}

/** Reads a promoted database's position and waits, or returns why it cannot be compared yet. */
async function inspectPromotedPart(
  ctx: Context,
  part: ConfiguredPart,
  { to }: Move,
  { toleranceSeconds, promotedBy = Number.POSITIVE_INFINITY }: CheckOptions,
): Promise<
  { readonly since: number; readonly successor: Successor; readonly waits: NetworkComparison['waits'] } | string
> {
  const { id, node, role, reads, hasOwnRecords, config } = part;
  const environment = ctx.childEnv;
  try {
    const source = await findSourceByAddress(ctx, part, to);
    if (source === undefined) return `${id}: the config does not have its new address, ${to}`;
    const since = await queryPromotionTime(source, { environment });
    if (since === undefined) return `${id}: ${to} is not promoted yet`;
    const ledger = { node: config, protocol: getProtocol(config.protocol) };
    const database = createDirectReader(source, ledger.protocol, environment);
    const reading = await readCurrentPosition(part, ledger, database.readPositions);
    const planned = { waits: listPostRollbackWaits([part]), toleranceSeconds };
    const waits = await queryWaitProgress(planned, part, database, Math.min(since, promotedBy));
    const starting = { part, reading, isMoved: true, reader: database };
    const at = ctx.clock.now().getTime();
    return { since, waits, successor: { id, node, role, reads, hasOwnRecords, at, reading, starting } };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return `${id}: ${error.message}`;
  }
}

/** Finds the config's database at `address`: the standby, or the primary if the config was already updated. */
export async function findSourceByAddress(
  ctx: LoadedConfig,
  part: ConfiguredPart,
  address: string,
): Promise<PostgresSource | undefined> {
  const { postgres, replication } = getComponentConfig(part) ?? {};
  for (const each of [replication?.standby, postgres]) {
    const source = each && (await resolvePostgresSource(ctx, each, parseDatabaseNameFromAddress(address)));
    if (source !== undefined && formatSourceWithoutCredentials(source) === maskAddress(address)) return source;
  }
  return undefined;
}
