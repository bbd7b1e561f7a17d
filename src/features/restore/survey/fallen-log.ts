import { formatSetId } from '#core/names.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { REQUESTED_CHOICE } from '#core/restore/notes/run.ts';
import type { Facts } from '#core/sets/facts.ts';
import { listGenerations } from '#core/sets/generations.ts';
import type { KnownReading } from '#core/sets/positions.ts';
import { formatPositionDrop, hasMigrated, listDropsAcrossGenerations } from '#core/sets/rollback.ts';
import { NoSuchDatabase } from '#io/postgres/errors.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { ReadingResult } from '#protocols/shared/tables.ts';
import { adviseTime, adviseTimeAfterReplay, findLastSeen, type SeenDatabase } from '#vault/sets/last-seen.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { readPositions } from '#vault/sets/rollbacks.ts';
import type { RunState } from '../contracts/recovery.ts';
import type { RestorePlanRequest } from '../contracts/request.ts';
import { isOverruled } from '../shared/confirmations.ts';
import { ConditionFailed } from '../shared/run-errors.ts';
import { readUnlessVaultLost } from '../shared/unread.ts';
import { type ConfiguredPart, listConfiguredDatabasesWithInvariants } from './parts.ts';
import { readLiveDatabase } from './survivors.ts';

// A log also replays a mistake, such as a dropped table, or an old dump that was loaded into the live database.

/** A database as its transaction log has it at a time, in milliseconds since 1970. */
export interface LoggedState {
  readonly part: ConfiguredPart;
  readonly at: number;
  readonly found: ReadingResult | { readonly status: 'dropped' };
}

/** What such a state lacks. */
export interface LoggedLoss {
  readonly part: ConfiguredPart;
  readonly text: string;
  /** What `--done` accepts. */
  readonly finding: string;
  /** Undefined if no backup has read the database's position. */
  readonly seen: SeenDatabase | undefined;
}

type Moment = 'before-stop' | 'after-replay';
type ReadPart = (part: ConfiguredPart) => Promise<LoggedState['found'] | undefined>;

/** Rejects like `readFacts`, unless the server answers that the database does not exist. */
export async function readLoggedDatabase(
  { config, role }: ConfiguredPart,
  readFacts: () => Promise<Facts>,
): Promise<LoggedState['found']> {
  try {
    return getProtocol(config.protocol).positions.read(role, await readFacts());
  } catch (error) {
    if (error instanceof NoSuchDatabase || Object(error).cause instanceof NoSuchDatabase) return { status: 'dropped' };
    throw error;
  }
}

/** Compares each state with the last backup before it. `readPart` reads the node's other databases at that time. */
export async function listLoggedLosses(
  run: RunState,
  states: readonly LoggedState[],
  readPart: ReadPart = async (part) => (await readLiveDatabase(run.ctx, part))?.reading,
): Promise<LoggedLoss[]> {
  const losses: LoggedLoss[] = [];
  for (const state of states) {
    const seen = await findLastSeenUnlessVaultLost(run, state);
    const loss = (await findLostData(run, state, seen)) ?? (seen && (await findFall(run, state, seen, readPart)));
    if (loss !== undefined) losses.push({ ...loss, part: state.part, seen });
  }
  return losses;
}

/** A log restores a server without the vault, which may have been lost with it. */
export const findLastSeenUnlessVaultLost = ({ ctx }: RunState, { part, at }: Omit<LoggedState, 'found'>) =>
  readUnlessVaultLost(ctx.openVault, async () => findLastSeen(await ctx.openVault(), part, at));

type Finding = Pick<LoggedLoss, 'text' | 'finding'>;

async function findLostData(
  { ctx }: RunState,
  { part, found }: LoggedState,
  seen: SeenDatabase | undefined,
): Promise<Finding | undefined> {
  if (found.status === 'refused') return { text: `its database has lost them: ${found.reason}`, finding: 'lost' };
  // Unless a backup has read the database, its name in the config may be wrong.
  if (seen === undefined) return undefined;
  if (found.status === 'dropped') return { text: 'its database was dropped', finding: 'lost' };

  const identity = found.status === 'known' ? found.identity : null;
  if (seen.reading.identity === null || identity === seen.reading.identity) return undefined;

  // A later backup shows that the node was meant to get this identity.
  const newest = await findNewestManifest(await ctx.openVault(), part.node);
  if (identity === newest?.facts[`${part.component}.identity`]) return undefined;
  return { text: `its database lacks the identity ${seen.reading.identity}`, finding: identity ?? 'lost' };
}

async function findFall(
  run: RunState,
  { part, found }: LoggedState,
  seen: SeenDatabase,
  readPart: ReadPart,
): Promise<Finding | undefined> {
  // Such positions count within the generation of another database, which is compared itself.
  const hasBorrowedGeneration = seen.generations.length > listGenerations(seen.reading).length;
  if (found.status !== 'known' || hasBorrowedGeneration) return undefined;

  const drops = listDropsAcrossGenerations(part.component, seen, {
    reading: found,
    generations: listGenerations(found),
  });
  if (drops.length === 0 || (await hasNodeMigrated(run, seen, found, readPart))) return undefined;

  const backup = formatSetId(part.node, seen.backup.seq);
  return { text: `it is behind ${backup}: ${drops.map(formatPositionDrop).join(', ')}`, finding: 'behind' };
}

/** A migration starts all offsets of a node again, but only its app has the migration's number. */
async function hasNodeMigrated(
  { ctx }: RunState,
  { backup, component: own }: SeenDatabase,
  ownReading: KnownReading,
  readPart: ReadPart,
): Promise<boolean> {
  const parts = listConfiguredDatabasesWithInvariants(ctx);
  for (const { component, reading } of await readPositions(await ctx.openVault(), backup.components)) {
    const part = parts.find(({ id }) => id === `${backup.node}/${component}`);
    if (part === undefined || reading.migration === undefined) continue;

    const present = component === own ? ownReading : await readPart(part);
    if (present?.status === 'known' && hasMigrated(reading, present)) return true;
  }
  return false;
}

/** Throws `ConditionFailed` unless a person has accepted these losses. Its time is before all of them. */
export function assertNoLoggedLoss(run: RunState, losses: readonly LoggedLoss[], moment: Moment): void {
  const getTime = ({ seen }: LoggedLoss): number => seen?.at ?? Number.MAX_SAFE_INTEGER;
  const earliestFirst = losses.toSorted((a, b) => getTime(a) - getTime(b));
  const loss = earliestFirst.find(({ part, finding }) => !isOverruled(run, `identity-${part.node}`, finding));
  if (loss === undefined) return;

  const { part, seen, text } = loss;
  const remedy = `${adviseEarlierTime(run, seen, moment)} Only if you want the state with this loss, add --done identity-${part.node} instead.`;
  throw new ConditionFailed({ title: `the log has the data of ${part.id}`, remedy }, text);
}

export function adviseEarlierTime({ notes }: RunState, seen: SeenDatabase | undefined, moment: Moment): string {
  const { lost }: RestorePlanRequest = Object(tryParseJson(notes.get(REQUESTED_CHOICE) ?? '{}'));
  return moment === 'before-stop' ? adviseTime(seen, lost) : adviseTimeAfterReplay(seen, lost);
}
