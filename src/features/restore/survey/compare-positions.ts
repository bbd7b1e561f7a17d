import { LedgerholdError } from '#core/errors.ts';
import { buildReaderSourceLinks, describeStateConflict, type Part, type StateConflict } from '#core/restore/fit.ts';
import {
  type ChosenPart,
  goesBack,
  listAffectedPartsReadersFirst,
  type NetworkPlan,
} from '#core/restore/network-plan.ts';
import { listPlannedPeerHelp, type PeerHelp } from '#core/restore/peer-help.ts';
import { getDatabaseNamesByComponent, type RestorePlan } from '#core/restore/plan.ts';
import { findNewestEventTime } from '#core/restore/survivors.ts';
import { findOwnGeneration } from '#core/sets/generations.ts';
import { findUncomparedMembersOfRestoredSources, type OutsideMembers } from '#core/sets/outside-members.ts';
import { getReadingIfKnown, isOrderOnly } from '#core/sets/positions.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import { readRecoveryStatus } from '#io/postgres/wal/restored.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import type { Context } from '../../shared/context.ts';
import { openDatabase } from '../../shared/databases/database-readers.ts';
import { findInRds } from '../../shared/databases/rds-database.ts';
import { DatabaseSilent, DatabaseUnseen } from '../../shared/logins/database-access.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import { openPlanVault } from '../../shared/vaults.ts';
import { prepareRestoredNode } from '../shared/archive.ts';
import { listCompletedRestores, readUnmarkedRestoreTime } from '../shared/marks.ts';
import type { OrdererProblem } from '../shared/orderer-problems.ts';
import { retryUnread } from '../shared/unread.ts';
import { formatPartId } from '../shared/wording.ts';
import {
  type ConfiguredPart,
  listAffectedDatabases,
  listConfiguredDatabasesWithInvariants,
  listInvariants,
  readCurrentPosition,
} from './parts.ts';
import { selectStartedParts } from './started-parts.ts';
import type { StartingDatabase } from './starting-databases.ts';
import { findOrderingProblems } from './starting-databases.ts';
import { type PlannedWaits, queryWaitProgress, type WaitState } from './waits.ts';

/** The state of a network during its restore. */
export interface NetworkComparison {
  /** One sentence for each pair of databases whose positions conflict, so that starting them would fork the ledger. */
  readonly forks: readonly string[];
  /** Components that could not be read, or are not restored yet. One sentence each. */
  readonly open: readonly string[];
  readonly compared: number;
  /** Synchronizer members outside the plan, whose positions are not compared. */
  readonly outside: readonly OutsideMembers[];
  /** The ids of the components that read from a rolled-back database and were compared with it. */
  readonly readers: readonly string[];
  readonly waits: readonly (NetworkPlan['waits'][number] & WaitState)[];
  /** The sequencers that would not deliver blocks at once. Absent unless the caller has asked for them. */
  readonly orderers?: readonly OrdererProblem[];
}

/** The fields of a network plan that the comparison needs. */
export interface ComparedPlan extends PlannedWaits, Pick<NetworkPlan, 'outside'> {
  readonly parts: readonly ChosenPart[];
  /** A time after the old node's stop, for databases that were restored by hand. Milliseconds since 1970. */
  readonly stoppedBy?: number;
  /** A node whose databases' names the caller has found. */
  readonly prepared?: PreparedNode;
  /** Also asks whether the restored sequencers and orderers can start. */
  readonly checksOrderers?: boolean;
  /** The restores were undone, so none is unfinished. */
  readonly isUndone?: boolean;
  /** Gets the id of each database that has no position. */
  readonly onOrderOnly?: (id: string) => void;
}

/** Reads all databases of a network plan again, and compares their positions. */
export async function compareNetworkPositions(
  ctx: Context,
  plan: ComparedPlan,
  restores: readonly RestorePlan[],
): Promise<NetworkComparison> {
  const planned = plan.parts.map((part) => ({ ...part, id: formatPartId(part) }));
  const moved = new Set(planned.filter(goesBack).map(({ id }) => id));
  const listed = listConfiguredDatabasesWithInvariants(ctx, moved);
  const configured = await selectStartedParts(ctx, listed);
  const invariants = listInvariants(configured);
  const nodes = new Map<string, PreparedNode>(plan.prepared && [[plan.prepared.node.name, plan.prepared]]);
  const inspected: InspectedPart[] = [];
  // Read readers before their sources, because a running network advances between the reads.
  for (const part of listAffectedDatabases(configured, moved)) {
    const choice = planned.find((each) => each.id === part.id)?.choice;
    if (choice?.kind === 'repair') continue;
    const restore = restores.find(({ node, components }) => {
      return node === part.node && components.some(({ component }) => component === part.component);
    });
    // A stopped node cannot report its database names, so take them from the plan.
    const names = restore === undefined ? undefined : getDatabaseNamesByComponent(restore);
    const prepared = nodes.get(part.node) ?? (await prepareRestoredNode(ctx, part.config, names));
    nodes.set(part.node, prepared);
    try {
      const context = { plan, choice, isMoved: moved.has(part.id), restore, prepared };
      inspected.push(await retryUnread(ctx, () => inspectRestoredPart(ctx, part, context)));
    } catch (error) {
      // A person can confirm what is open, but must not confirm a database that has stopped answering.
      if (!(error instanceof LedgerholdError) || error instanceof DatabaseSilent) throw error;
      inspected.push({
        open: [error instanceof DatabaseUnseen ? error.message : `${part.id}: ${error.message}`],
        waits: [],
      });
    }
  }
  const helped = listPlannedPeerHelp(restores);
  const parts = inspected.flatMap((each) => addPeerHelp(each, inspected, helped) ?? []);
  const links = buildReaderSourceLinks(parts, invariants);
  const read = parts.map(({ id, role, states: [state] }) => ({
    id,
    role,
    readings: [state?.reading],
    backTo: moved.has(id) && !helped.has(id) ? state : undefined,
  }));
  const outside = keepEarlierCutoffs(findUncomparedMembersOfRestoredSources(read, invariants), plan.outside);
  const forks = links.flatMap(({ lower, upper, findConflict }) => {
    const source = inspected.find(({ part }) => part?.id === parts[upper]?.id);
    const upTo = source && findLastSharedEvent([source, ...listPeers(source, inspected)], outside);
    const found = findConflict(0, 0) ?? findUndoneEventConflict(parts[lower], source, upTo);
    return found === undefined
      ? []
      : [`${parts[lower]?.id}: ${describeStateConflict(found, 'lower', parts[upper]?.id ?? '')}`];
  });
  const known = new Set(listed.map(({ id }) => id));
  const unknown = listAffectedPartsReadersFirst(
    planned.filter(({ choice }) => choice.kind !== 'repair'),
    invariants,
    moved,
  ).filter((id) => !known.has(id));
  const open = [
    ...unknown.map((id) => `${id} is in the plan, but not in the config`),
    ...inspected.flatMap((each) => each.open),
  ];
  const readers = links.flatMap(({ lower, upper }) =>
    moved.has(parts[upper]?.id ?? '') ? (parts[lower]?.id ?? []) : [],
  );
  const waits = inspected.flatMap((each) => each.waits);
  const comparison = { forks, open, compared: links.length, outside, readers, waits };
  if (plan.checksOrderers !== true) return comparison;

  const starting = inspected.flatMap((each) => each.starting ?? []);
  return { ...comparison, orderers: await findOrderingProblems(ctx, starting, { isRunning: plan.needsWaits }) };
}

const getReading = ({ part }: InspectedPart) => getReadingIfKnown(part?.states[0]?.reading);

/** The other sources of the same synchronizer. */
const listPeers = (source: InspectedPart, all: readonly InspectedPart[]): InspectedPart[] =>
  all.filter((other) => {
    const own = getReading(source);
    const its = getReading(other);
    const isListed = own?.peers?.includes(its?.identity ?? '') === true;
    return isListed && findOwnGeneration(own)?.id === findOwnGeneration(its)?.id;
  });

/** A restored source that its plan does not let catch up counts on its peers only once they have a new event. */
function addPeerHelp(
  source: InspectedPart,
  all: readonly InspectedPart[],
  helped: ReadonlyMap<string, PeerHelp>,
): Part | undefined {
  const { part, since } = source;
  if (part === undefined) return undefined;

  const hasNewEvent = (peer: InspectedPart): boolean => {
    const reading = getReading(peer);
    return reading !== undefined && (findNewestEventTime(reading) ?? 0) > (since ?? 0);
  };
  const peerHelp = helped.get(part.id) ?? (listPeers(source, all).some(hasNewEvent) ? 'seen' : undefined);
  return { ...part, states: part.states.map((state) => ({ ...state, peerHelp })) };
}

/** Peers continue from the newest of their restored states. Undefined if one of them has not gone back. */
function findLastSharedEvent(peers: readonly InspectedPart[], outside: readonly OutsideMembers[]): string | undefined {
  const times = peers.flatMap(({ part }) => outside.find(({ source }) => source === part?.id)?.upTo ?? []);
  return times.length < peers.length ? undefined : times.toSorted((a, b) => Date.parse(a) - Date.parse(b)).at(-1);
}

/** Keeps each planned `upTo` that is earlier: a restarted source has newer events than it was restored with. */
export const keepEarlierCutoffs = (
  current: readonly OutsideMembers[],
  planned: readonly OutsideMembers[] = [],
): OutsideMembers[] =>
  current.map((members) => {
    const { upTo } = planned.find(({ source }) => source === members.source) ?? members;
    return Date.parse(upTo) < Date.parse(members.upTo) ? { ...members, upTo } : members;
  });

/**
 * Detects a reader whose newest event was undone by its source's restore. A source that was started too early has
 * already passed that reader, so comparing positions would miss it.
 */
function findUndoneEventConflict(
  reader: Part | undefined,
  source: InspectedPart | undefined,
  sourceRestoredUpToTime: string | undefined,
): StateConflict | undefined {
  const { part, since } = source ?? {};
  if (since === undefined || sourceRestoredUpToTime === undefined) return undefined;
  const listTimeCounters = (databasePart: Part | undefined) =>
    (getReadingIfKnown(databasePart?.states[0]?.reading)?.counters ?? []).filter(({ unit }) => unit === 'microseconds');
  const passed = listTimeCounters(part).filter(({ value }) => Number(value) / 1000 > since);
  const hasUndone = listTimeCounters(reader).some(({ scope, value }) => {
    const at = Math.floor(Number(value) / 1000);
    return passed.some((each) => each.scope === scope) && at > Date.parse(sourceRestoredUpToTime) && at < since;
  });
  return hasUndone ? { kind: 'undone' } : undefined;
}

/** The result of inspecting one database. */
interface InspectedPart extends Pick<NetworkComparison, 'open' | 'waits'> {
  readonly part?: Part;
  /** Undefined until its restore has finished. */
  readonly starting?: StartingDatabase | undefined;
  /** When the database was restored, in milliseconds since 1970. Undefined if it is not restored. */
  readonly since?: number | undefined;
}

interface PartContext {
  readonly plan: ComparedPlan;
  readonly choice: ChosenPart['choice'] | undefined;
  readonly isMoved: boolean;
  /** The plan that restores this database. Undefined if the database is left unchanged. */
  readonly restore: RestorePlan | undefined;
  readonly prepared: PreparedNode;
}

async function inspectRestoredPart(
  ctx: Context,
  configured: ConfiguredPart,
  { plan, choice, isMoved, restore, prepared }: PartContext,
): Promise<InspectedPart> {
  const { id, component } = configured;
  const environment = ctx.childEnv;
  const source = prepared.databases.get(component);
  const database = openDatabase(ctx, prepared, component, restore);
  const reading = await readCurrentPosition(configured, prepared, database.readPositions);
  if (isOrderOnly(reading)) plan.onOrderOnly?.(id);
  // A whole server is restored from archived WAL, and has no plan of its own.
  const isServer = restore === undefined && choice?.kind === 'time' && choice.set === undefined;
  const server = isServer && source ? await readRecoveryStatus(source, choice.at, environment) : undefined;
  const since = server?.since ?? (restore && (await readRestoreTime(ctx, restore, configured, source)));
  const stoppedBy = restore === undefined ? (since ?? plan.stoppedBy) : since;
  const pending = since === undefined && plan.isUndone !== true ? restore : undefined;
  const unfinished = listUnfinishedRestores(id, pending, server?.why);
  return {
    starting: unfinished.length === 0 ? { part: configured, reading, isMoved, reader: database } : undefined,
    part: { ...configured, states: [{ choice: { kind: 'stay' }, at: ctx.clock.now().getTime(), reading }] },
    since,
    open: [...unfinished, ...(reading.status === 'unknown' ? [`${id}: ${reading.reason}`] : [])],
    waits: stoppedBy === undefined ? [] : await queryWaitProgress(plan, configured, database, stoppedBy),
  };
}

const listUnfinishedRestores = (
  id: string,
  pending: RestorePlan | undefined,
  ofServer: string | undefined,
): string[] => [
  ...(pending === undefined ? [] : [`${id} is not restored from ${pending.set} yet`]),
  ...(ofServer === undefined ? [] : [`${id} ${ofServer}`]),
];

async function readRestoreTime(
  ctx: Context,
  plan: RestorePlan,
  configured: ConfiguredPart,
  source: PostgresSource | undefined,
): Promise<number | undefined> {
  if (source === undefined) return (await findInRds(ctx, configured, { plan })).found?.createdAt?.getTime();
  const environment = ctx.childEnv;
  const { set, createdAt, components } = plan;
  const part = components.find((each) => each.component === configured.component);
  const artifact = part?.artifact.sha256;
  const done = (await listCompletedRestores(source, { environment })).filter((each) => {
    return each.set === set && each.artifact === artifact && Date.parse(each.at) >= Date.parse(createdAt);
  });
  if (done.length > 0) return Math.max(...done.map(({ at }) => Date.parse(at)));
  if (part === undefined || 'keptAs' in part.target) return undefined;

  return readUnmarkedRestoreTime(plan, source, environment, async () => {
    const log = await readRestoreLog(await openPlanVault(ctx, plan), plan.node);
    const last = log.findLast(({ act }) => act === 'restored' || act === 'undone');
    const isOfPlan = last?.act === 'restored' && last.set === set && Date.parse(last.at) >= Date.parse(createdAt);
    return isOfPlan ? Date.parse(last.at) : undefined;
  });
}
