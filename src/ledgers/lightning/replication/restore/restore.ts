import { link, lstat, mkdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { defineError, getErrorCode, LedgerholdError } from '#core/errors.ts';
import { ColdObject } from '#core/vault.ts';
import { ignoreMissingFile } from '#io/system/file-errors.ts';
import { syncFolder } from '#io/system/replace-file.ts';
import type { Replica } from '../connect.ts';
import { getVersionDelta } from '../log/decide.ts';
import { isRecordedSpoolMissing, readSpooledRecords, readSpoolSummary, SPOOLS_FOLDER } from '../plugin/spool.ts';
import { sendRecordsMissingFromReplica } from '../plugin/spooling.ts';
import type { NewestState } from '../ports.ts';
import {
  decideIfNewestStateRestorable,
  getNewerVersion,
  type RestoreDecision,
  type RestoreSourceName,
  type SourceReport,
} from './decide.ts';

/** A store of the node's writes that can report its newest version. */
export interface RestoreSource {
  readonly place: Exclude<RestoreSourceName, 'spool'>;
  newest(): Promise<number | undefined>;
}

export interface LightningRestoreOptions {
  /** Connects to the replica. Without a lease the connection is read-only. */
  readonly connect: (
    lease?: number,
  ) => Promise<
    Pick<Replica, 'newest' | 'status' | 'report' | 'append' | 'takeOver' | 'endSpool' | 'download' | 'close'>
  >;
  /** Every other source that may have acknowledged a write. */
  readonly others: readonly RestoreSource[];
  /** Sources that the operator has declared lost. */
  readonly lost: readonly RestoreSourceName[];
  /** Path of the new database. Neither it nor its `-journal` or `-wal` file may exist. */
  readonly to: string;
  /** The folder that contains the node's spool, if it may have one. Default: `SPOOLS_FOLDER` next to `to`. */
  readonly spools?: string | undefined;
  /** Saves the lease that the restored node needs in order to write. Called before the database appears at `to`. */
  readonly saveLease: (lease: number) => Promise<void>;
  /** Called after the download, for what has appeared at `to` meanwhile. */
  readonly makeRoom?: (() => Promise<void>) | undefined;
}

export interface Restored extends NewestState {
  readonly kind: 'restored';
  readonly lease: number;
  /** Whether the old node is known to have stopped at this version. If not, it may have run on without its plugin. */
  readonly isStopped: boolean;
}

/**
 * Writes the newest database to a new file, if all sources agree that there is no newer one. Takes over the node's
 * lease first: the old node then cannot write, and all its earlier writes are in the file. If the newest state is
 * uncertain, restores nothing and resolves to the reason.
 */
export async function restoreNewestDatabase({
  connect,
  others,
  lost,
  to,
  spools = join(dirname(to), SPOOLS_FOLDER),
  saveLease,
  makeRoom,
}: LightningRestoreOptions): Promise<Restored | Exclude<RestoreDecision, { kind: 'newest' }>> {
  await retryAfterMakingRoom(makeRoom, () => assertNoDatabaseFiles(to));
  const replica = lost.includes('replica') ? undefined : await connect().catch(toUnavailableOrRethrow);
  try {
    const spool = await readSpoolVersionReport(replica, spools);
    // Query the replica last: if the node is still running, the replica then has whatever the other sources had.
    const reports = await Promise.all(others.map(querySourceNewestVersion));
    const decision = decideIfNewestStateRestorable(
      [await queryReplicaNewestVersion(replica), ...reports, ...spool.reports],
      lost,
    );
    if (replica === undefined || 'away' in replica) {
      if (decision.kind === 'newest') throw new TypeError('a replica that is unreachable has no newest write');
      return decision;
    }
    // Record the gap on the replica: a later restore may run without the vault or spool that revealed it.
    if (decision.kind === 'gone' && decision.newer !== undefined) await replica.report({ version: decision.newer });
    if (decision.kind !== 'newest') return decision;
    const lease = await replica.takeOver();
    await saveLease(lease);
    if (spool.hasChanges) await sendSpooledChanges(spool.folder, await connect(lease));
    // The old node may have written until the lease was taken.
    const newest = (await replica.newest()) ?? decision.version;
    const minVersion = getNewerVersion(newest, decision.version);
    const { isStopped = false, spoolId } = await replica.status();
    // The replica has all that the old spool had, so the restored node starts without it.
    if (spoolId !== undefined) await replica.endSpool(minVersion);
    return { kind: 'restored', lease, isStopped, ...(await downloadDatabase(replica, to, minVersion, makeRoom)) };
  } finally {
    if (replica !== undefined && !('away' in replica)) await replica.close();
  }
}

interface Unavailable {
  readonly away: LedgerholdError;
}

function toUnavailableOrRethrow(error: unknown): Unavailable {
  if (error instanceof LedgerholdError && error.kind === 'external') return { away: error };
  throw error;
}

/** A replica that failed to rebuild the database counts as unavailable, so that the old node keeps its lease. */
async function queryReplicaNewestVersion(
  replica: Pick<Replica, 'status'> | Unavailable | undefined,
): Promise<SourceReport> {
  const place = 'replica';
  if (replica === undefined) return { place, newest: undefined };
  const status = 'away' in replica ? replica : await replica.status().catch(toUnavailableOrRethrow);
  if ('away' in status) return { place, away: status.away.message };
  const { version, newerVersion, failure } = status;
  if (failure !== undefined && newerVersion === undefined) return { place, away: failure };
  return { place, newest: version, newer: newerVersion };
}

interface SpoolReport {
  readonly folder: string;
  readonly hasChanges: boolean;
  /** Empty if the node has never used a spool. */
  readonly reports: readonly SourceReport[];
}

async function readSpoolVersionReport(
  replica: Pick<Replica, 'status'> | Unavailable | undefined,
  spoolsFolder: string,
): Promise<SpoolReport> {
  if (replica === undefined || 'away' in replica) return { folder: spoolsFolder, hasChanges: false, reports: [] };
  const { node, maySpool, spoolId } = await replica.status();
  const folder = join(spoolsFolder, node);
  const toUnavailableReport = (why: string): SpoolReport => ({
    folder,
    hasChanges: false,
    reports: [{ place: 'spool', away: why }],
  });
  try {
    const found = readSpoolSummary(folder);
    if (found !== undefined) {
      if (isRecordedSpoolMissing(folder, { spoolId }))
        return toUnavailableReport(`${folder} is not the spool that the node used last. Name that one with --spool`);
      const { first, newest } = found.versions ?? { first: undefined, newest: undefined };
      return { folder, hasChanges: newest !== undefined, reports: [{ place: 'spool', first, newest }] };
    }
    if (maySpool !== true) return { folder, hasChanges: false, reports: [] };
    return toUnavailableReport(
      `the old node could continue without the replica. Bring its folder ${SPOOLS_FOLDER}, as it is now, and name it with --spool`,
    );
  } catch (error) {
    return toUnavailableReport(toUnavailableOrRethrow(error).away.message);
  }
}

/** Sends the replica the changes that only the spool has, without changing the spool. Closes the connection. */
async function sendSpooledChanges(
  folder: string,
  replica: Pick<Replica, 'status' | 'report' | 'append' | 'close'>,
): Promise<void> {
  try {
    await sendRecordsMissingFromReplica(readSpooledRecords(folder), replica);
  } finally {
    await replica.close();
  }
}

async function querySourceNewestVersion({ place, newest }: RestoreSource): Promise<SourceReport> {
  try {
    return { place, newest: await newest() };
  } catch (error) {
    // A cold vault is not lost, so the user must not be offered to restore without it.
    if (error instanceof ColdObject) throw error;
    return { place, away: toUnavailableOrRethrow(error).away.message };
  }
}

/** The file appears at `targetFile` only when it is complete and on stable storage. */
async function downloadDatabase(
  replica: Pick<Replica, 'download'>,
  targetFile: string,
  minVersion: number,
  makeRoom: LightningRestoreOptions['makeRoom'],
): Promise<NewestState> {
  const unfinished = `${targetFile}.unfinished`;
  await mkdir(dirname(targetFile), { recursive: true, mode: 0o700 });
  await rm(unfinished, { force: true });
  try {
    const state = await replica.download(unfinished);
    if (getVersionDelta(minVersion, state.version) < 0) throw new OlderState(state.version, minVersion);
    // Unlike `rename`, `link` never replaces a file.
    await retryAfterMakingRoom(makeRoom, () =>
      link(unfinished, targetFile).catch((error: unknown) => {
        throw getErrorCode(error) === 'EEXIST' ? new DatabaseExists(targetFile) : error;
      }),
    );
    await syncFolder(dirname(targetFile));
    return state;
  } finally {
    await rm(unfinished, { force: true });
  }
}

const MAX_ATTEMPTS = 20;

/** A supervisor may start the node, which creates an empty file, between `makeRoom` and `work`. */
async function retryAfterMakingRoom(
  makeRoom: LightningRestoreOptions['makeRoom'],
  work: () => Promise<void>,
): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    await makeRoom?.();
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof DatabaseExists) || makeRoom === undefined || attempt === MAX_ATTEMPTS) throw error;
    }
  }
}

/** Also rejects a leftover journal or WAL, which SQLite would replay into the new file. */
async function assertNoDatabaseFiles(databasePath: string): Promise<void> {
  for (const path of [databasePath, `${databasePath}-journal`, `${databasePath}-wal`]) {
    if ((await lstat(path).catch(ignoreMissingFile)) !== undefined) throw new DatabaseExists(path);
  }
}

export const DatabaseExists = defineError('DatabaseExists', 'refused', (path: string) => [
  `${path} exists already, and is never replaced`,
  'Run `ledgerhold lightning check`: it brings an old or damaged database up to date. To restore anyway, move all files of this name away, and keep them.',
]);

export const OlderState = defineError('OlderState', 'violation', (version: number, minVersion: number) => [
  `the replica has rebuilt version ${version}, but has acknowledged ${minVersion}; nothing was restored`,
  'Do not start a node from this replica’s data. Keep its folder, and report this as a bug.',
]);
