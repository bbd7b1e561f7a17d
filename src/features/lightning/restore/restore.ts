import { link, lstat, mkdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { types } from 'node:util';
import { defineError, LedgerholdError } from '../../../core/errors.ts';
import type { Replica } from '../connect.ts';
import { versionsBetween } from '../log/decide.ts';
import { lookAtSpool, SPOOLS, spooledRecords } from '../plugin/spool.ts';
import { bringHome } from '../plugin/spooling.ts';
import type { NewestState } from '../ports.ts';
import { type Judgement, judge, type PlaceName, type Said } from './judge.ts';

/** Something that keeps writes of the node, and says which one is the newest. */
export interface Place {
  readonly place: Exclude<PlaceName, 'spool'>;
  newest(): Promise<number | undefined>;
}

export interface Restoration {
  /** Connects to the replica. Without a lease only for reading. */
  readonly connect: (
    lease?: number,
  ) => Promise<Pick<Replica, 'newest' | 'status' | 'report' | 'append' | 'takeOver' | 'download' | 'close'>>;
  /** Every other place that may have acknowledged a write. */
  readonly others: readonly Place[];
  /** Places that the operator gives up. */
  readonly lost: readonly PlaceName[];
  /** The new database. It and what SQLite writes beside it must not exist. */
  readonly to: string;
  /** Has the node's spool, if it may have gone on without the replica. Absent: `SPOOLS` beside the new database. */
  readonly spools?: string | undefined;
  /** The restored node needs this number to write. Called before the database gets its name. */
  readonly keepLease: (lease: number) => Promise<void>;
}

export interface Restored extends NewestState {
  readonly kind: 'restored';
  readonly lease: number;
  /** Whether the old node is known to have stopped at this version. If not, it may have gone on without its plugin. */
  readonly isStopped: boolean;
}

/**
 * Writes the newest database to a new file, if every place agrees that there is no newer one. First it takes the node's
 * lease over: from then on the old node cannot write any more, and what it wrote before is in the file. If there is a
 * doubt, it restores nothing and resolves to the reason.
 */
export async function restoreNewest({
  connect,
  others,
  lost,
  to,
  spools = join(dirname(to), SPOOLS),
  keepLease,
}: Restoration): Promise<Restored | Exclude<Judgement, { kind: 'newest' }>> {
  await refuseExisting(to);
  const replica = lost.includes('replica') ? undefined : await connect().catch(awayOnly);
  try {
    const spool = await spoolOf(replica, spools);
    // The replica last: beside a living node, it then has whatever the others had.
    const said = await Promise.all(others.map(ask));
    const judgement = judge([await queryReplica(replica), ...said, ...spool.said], lost);
    if (replica === undefined || 'away' in replica) {
      if (judgement.kind === 'newest') throw new TypeError('a replica that is away has no newest write');
      return judgement;
    }
    // A later restore may be run without the vault or the spool that has shown this.
    if (judgement.kind === 'gone' && judgement.newer !== undefined) await replica.report({ version: judgement.newer });
    if (judgement.kind !== 'newest') return judgement;
    const lease = await replica.takeOver();
    await keepLease(lease);
    if (spool.hasChanges) await bring(spool.folder, await connect(lease));
    // The old node may have written until the lease was taken.
    const newest = (await replica.newest()) ?? judgement.version;
    const least = versionsBetween(newest, judgement.version) > 0 ? judgement.version : newest;
    const { isStopped = false } = await replica.status();
    return { kind: 'restored', lease, isStopped, ...(await fetch(replica, to, least)) };
  } finally {
    if (replica !== undefined && !('away' in replica)) await replica.close();
  }
}

interface Away {
  readonly away: LedgerholdError;
}

function awayOnly(error: unknown): Away {
  if (error instanceof LedgerholdError && error.kind === 'external') return { away: error };
  throw error;
}

/** A replica that could not rebuild the database counts as away: then the old node, if it lives, has to go on. */
async function queryReplica(replica: Pick<Replica, 'status'> | Away | undefined): Promise<Said> {
  const place = 'replica';
  if (replica === undefined) return { place, newest: undefined };
  const status = 'away' in replica ? replica : await replica.status().catch(awayOnly);
  if ('away' in status) return { place, away: status.away.message };
  const { version, newerVersion, failure } = status;
  if (failure !== undefined && newerVersion === undefined) return { place, away: failure };
  return { place, newest: version, newer: newerVersion };
}

interface AskedSpool {
  readonly folder: string;
  readonly hasChanges: boolean;
  /** Nothing if the node has never used one. */
  readonly said: readonly Said[];
}

async function spoolOf(replica: Pick<Replica, 'status'> | Away | undefined, spools: string): Promise<AskedSpool> {
  if (replica === undefined || 'away' in replica) return { folder: spools, hasChanges: false, said: [] };
  const { node, maySpool } = await replica.status();
  const folder = join(spools, node);
  const away = (why: string): AskedSpool => ({ folder, hasChanges: false, said: [{ place: 'spool', away: why }] });
  try {
    const found = lookAtSpool(folder);
    if (found !== undefined) {
      const { first, newest } = found.versions ?? { first: undefined, newest: undefined };
      return { folder, hasChanges: newest !== undefined, said: [{ place: 'spool', first, newest }] };
    }
    if (maySpool !== true) return { folder, hasChanges: false, said: [] };
    return away(
      `the old node could go on without the replica. Bring its folder ${SPOOLS}, as it is now, and name it with --spool`,
    );
  } catch (error) {
    return away(awayOnly(error).away.message);
  }
}

/** Sends the replica what only the spool has. The spool stays as it is. */
async function bring(folder: string, replica: Pick<Replica, 'status' | 'report' | 'append' | 'close'>): Promise<void> {
  try {
    await bringHome(spooledRecords(folder), replica);
  } finally {
    await replica.close();
  }
}

async function ask({ place, newest }: Place): Promise<Said> {
  try {
    return { place, newest: await newest() };
  } catch (error) {
    return { place, away: awayOnly(error).away.message };
  }
}

/** The file gets its name only when it is whole and on stable storage. */
async function fetch(replica: Pick<Replica, 'download'>, to: string, least: number): Promise<NewestState> {
  const unfinished = `${to}.unfinished`;
  await mkdir(dirname(to), { recursive: true, mode: 0o700 });
  await rm(unfinished, { force: true });
  try {
    const state = await replica.download(unfinished);
    if (versionsBetween(least, state.version) < 0) throw new OlderState(state.version, least);
    // Unlike a renaming, this never replaces a file.
    await link(unfinished, to).catch((error: unknown) => {
      throw isCode(error, 'EEXIST') ? new DatabaseExists(to) : error;
    });
    return state;
  } finally {
    await rm(unfinished, { force: true });
  }
}

/** Another database’s journal beside the new file would be played into it. */
async function refuseExisting(to: string): Promise<void> {
  for (const path of [to, `${to}-journal`, `${to}-wal`]) {
    const found = await lstat(path).catch((error: unknown) => {
      if (isCode(error, 'ENOENT')) return undefined;
      throw error;
    });
    if (found !== undefined) throw new DatabaseExists(path);
  }
}

const isCode = (error: unknown, code: string): boolean =>
  types.isNativeError(error) && 'code' in error && error.code === code;

export const DatabaseExists = defineError('DatabaseExists', 'refused', (path: string) => [
  `${path} exists already, and is never replaced`,
  'If its node still runs, nothing has to be restored. Otherwise move all files of this name to another place, and keep them.',
]);

export const OlderState = defineError('OlderState', 'violation', (version: number, least: number) => [
  `the replica has rebuilt version ${version}, but has acknowledged ${least}; nothing was restored`,
  'Start no node with what it has. Keep its folder, and report this.',
]);
