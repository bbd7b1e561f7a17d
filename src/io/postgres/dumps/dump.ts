import { setTimeout as sleep } from 'node:timers/promises';
import { dropFailure, getErrorMessage, LedgerholdError } from '#core/errors.ts';
import { type Instant, toInstant } from '#core/names.ts';
import type { Clock, Progress, ReadPositions } from '#core/ports.ts';
import {
  type ConcurrentDumps,
  type DumpJobNotes,
  MIN_RANGED_TABLE_BYTES,
  MIN_RANGED_TABLE_MULTIPLE,
} from '#core/sets/dump-jobs.ts';
import {
  isLimitedByConnection,
  MAX_DEFAULT_BYTES_PER_SECOND,
  type Waits,
  watchOneConnection,
  watchReaders,
} from '#core/sets/dump-plan.ts';
import { type Artifact, type Captured, CaptureFailed } from '#core/sets/receipts.ts';
import { escapeInvisible } from '#core/text/printable.ts';
import { type Connection, type PostgresSource, parseConnection } from '../connection.ts';
import {
  DatabaseUnavailable,
  DumpCutShort,
  DumpDamaged,
  PostgresToolFailed,
  TableChanged,
  UnsupportedDump,
} from '../errors.ts';
import { NOTES_UNREAD_NOTE, openSnapshot, type Snapshot } from '../sessions/snapshot.ts';
import { extractVersion } from '../tool-folder.ts';
import type { ToolOptions } from '../tools.ts';
import { assertTablesUnchanged, checkSchemasUnchanged, explainDumpFailure } from './outdated-snapshot.ts';
import { createDumpPrograms, startPgDump } from './programs.ts';
import { findRangeObstacle, type RangeSizes, readHead, type StartedDump, switchToRanges } from './ranges/start.ts';
import { createDumpReader } from './reader.ts';
import { requireCompatiblePgDump } from './tool.ts';
import { measureWaits, readSeconds } from './waits.ts';

/** The content type (`Artifact.content`) stored for dumps in `pg_dump`'s custom format. */
export const CUSTOM_DUMP = 'pg_dump-custom';

/** The receipt's note that says why a dump was stored unread. */
const UNREAD_NOTE = 'unread';

/** The receipt's note that says why the schemas were not compared after a dump. */
const SCHEMAS_UNCHECKED_NOTE = 'schemasUnchecked';

/** Warns of each dump with one of these notes in a manifest's facts. */
export function listUnreadDumps(facts: Readonly<Record<string, string>>): string[] {
  return Object.entries(facts).flatMap(([name, why]) => {
    const [component] = name.split('.');
    if (name.endsWith(`.${UNREAD_NOTE}`))
      return `${component} is stored unchecked, and only pg_restore can restore it: ${why}. Update Ledgerhold`;
    if (name.endsWith(`.${SCHEMAS_UNCHECKED_NOTE}`))
      return `${component} is stored, but not checked for a schema or enum value that was renamed during the dump: ${why}. If a migration ran, back up again`;
    if (name.endsWith(`.${NOTES_UNREAD_NOTE}`))
      return `${component} is stored without the record of its owner, roles and extensions, so a restore cannot check that the server has them: ${why}. Back up again`;
    return [];
  });
}

/** Migrations come in series, so the pauses grow. After four attempts and 7 s of pauses, the scheduler takes over. */
const RESTART_PAUSES_MS: readonly number[] = [1_000, 2_000, 4_000];

/** A snapshot that was opened before its dump begins. */
export interface OpenedSnapshot {
  readonly snapshot: Snapshot;
  readonly at: Instant;
  /** Notes about the database, by name, to store in the backup's receipt. */
  readonly notes?: Readonly<Record<string, string>>;
}

export interface DumpOptions extends ToolOptions {
  /** An already open database snapshot to dump. Default: a new one. Either is closed when the dump ends. */
  readonly opened?: OpenedSnapshot;
  /** Chooses the snapshot for each attempt. If it resolves to undefined, the attempt opens a new one. */
  readonly chooseSnapshot?: () => Promise<OpenedSnapshot | undefined>;
  /** Rejects if the dump must not start again, as when a standby has cancelled it. */
  readonly beforeRestart?: (() => Promise<void>) | undefined;
  /** Reads the positions in the same snapshot, before the dump begins. */
  readonly readPositions: ReadPositions;
  /** Stores the dump. If the stream fails, store nothing. A chunk is valid until the next one is requested. */
  readonly store: (dump: AsyncIterable<Uint8Array>, maxBytesPerSecond?: number) => Promise<Artifact>;
  /**
   * The number of connections that read large tables by ranges. With 1, `pg_dump` reads everything. Default: the dump
   * starts with one, and changes to ranges if that is too slow.
   */
  readonly jobs?: number | undefined;
  /** The other dumps for which connections must remain. Default: none. */
  readonly concurrent?: ConcurrentDumps | undefined;
  /** Default: sizes that suit tables of gigabytes. */
  readonly rangeSizes?: Partial<RangeSizes>;
  /** The pause before each restart after `TableChanged`. Default: 1, 2 and 4 seconds. */
  readonly restartPausesMs?: readonly number[];
  readonly clock: Clock;
  readonly signal?: AbortSignal;
  readonly onProgress?: (progress: Progress) => void;
}

/** What the attempts of one dump know about its ranges. */
interface RangeState {
  /** Whether the current attempt reads by ranges, or has kept its `pg_dump` waiting for them. */
  isInUse: boolean;
  /** Why they have failed. All later attempts use one connection. */
  failure?: string;
}

/** Ends a dump, which then starts again in the same snapshot, with another number of connections. */
class JobsChanged extends Error {}

/** The loss of a connection or a program. `pg_dump` alone has fewer of both, and none of them waits. */
const RANGE_ERRORS = [JobsChanged, DatabaseUnavailable, PostgresToolFailed, DumpCutShort, DumpDamaged];

/** A program's output can be long, and the manifest repeats each note. */
const MAX_REASON_LENGTH = 600;

/** Makes one line for a receipt's note. */
export const toReasonNote = (reason: string): string =>
  escapeInvisible([...reason.replace(/\s+/g, ' ')].slice(0, MAX_REASON_LENGTH).join(''));

/**
 * Dumps a database and reads its positions, in one snapshot. Rejects with `BadPostgresSource`, `NoPostgresTools`,
 * `ReplicaSource`, a subclass of `CaptureFailed`, the error of `readPositions` or `store`, or the signal's reason.
 * Gives way to a statement that waits for its locks. No process is left running after a rejection.
 * Starts again if a table has changed, or with another number of connections, so `readPositions` and `store` may be
 * called again.
 */
export async function dumpDatabase(source: PostgresSource, options: DumpOptions): Promise<Captured> {
  const { opened, signal, restartPausesMs = RESTART_PAUSES_MS } = options;
  const ranges: RangeState = { isInUse: false };

  // A given snapshot shares its moment with those of other databases, so only the whole backup can start again.
  if (opened !== undefined) return attemptDump(source, options, ranges);

  for (const pauseMs of restartPausesMs) {
    try {
      return await attemptDump(source, options, ranges);
    } catch (error) {
      // Ranges are still in use only if their snapshot was lost with them.
      const needsNewSnapshot = error instanceof TableChanged || (ranges.isInUse && isRangeError(error));
      if (!needsNewSnapshot) throw error;
      await options.beforeRestart?.();
      options.onProgress?.({ bytes: 0, message: `starting again: ${getErrorMessage(error)}` });
    }

    await sleep(pauseMs, undefined, { signal }).catch(() => signal?.throwIfAborted());
  }

  return attemptDump(source, options, ranges);
}

const isRangeError = (error: unknown): boolean => RANGE_ERRORS.some((type) => error instanceof type);

async function attemptDump(source: PostgresSource, options: DumpOptions, ranges: RangeState): Promise<Captured> {
  ranges.isInUse = false;
  options.signal?.throwIfAborted();
  const opened = options.opened ?? (await options.chooseSnapshot?.());
  const startedAt = opened?.at ?? toInstant(options.clock.now());
  const snapshot = opened?.snapshot ?? (await openSnapshot(parseConnection(source), options));

  const captured = await withCloseOnAbortOrFinish(snapshot, options.signal, async () => {
    const tool = await requireCompatiblePgDump(snapshot.connection, snapshot.serverVersion, options);
    const versions = { server: extractVersion(snapshot.serverVersion), pg_dump: tool.version };
    const notes: Record<string, string> = { ...snapshot.notes, ...opened?.notes };

    try {
      const reading = await options.readPositions(snapshot.queryFacts);
      const artifact = await storeWithFallback({ connection: tool.connection, snapshot, notes, ranges }, options);
      return { reading, artifacts: [artifact], notes, versions };
    } catch (error) {
      options.signal?.throwIfAborted();
      throw await explainDumpFailure(snapshot, error instanceof DumpDamaged ? toDumpCutShort(error) : error);
    }
  });

  return { startedAt, ...captured, endedAt: toInstant(options.clock.now()) };
}

interface Attempt {
  /** Names the folder of the programs. */
  readonly connection: Connection;
  readonly snapshot: Snapshot;
  readonly notes: Record<string, string>;
  readonly ranges: RangeState;
}

/** If ranges fail, one connection dumps the same snapshot, which may share its moment with those of other databases. */
async function storeWithFallback(attempt: Attempt, options: DumpOptions): Promise<Artifact> {
  const { snapshot, notes, ranges } = attempt;

  if (ranges.failure === undefined) {
    try {
      return await storePgDumpOutput(attempt, options);
    } catch (error) {
      options.signal?.throwIfAborted();
      if (!ranges.isInUse || !isRangeError(error)) throw error;
      ranges.failure =
        error instanceof JobsChanged ? error.message : `the dump by ranges failed: ${getErrorMessage(error)}`;

      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the dump's own error is thrown instead
      const isSnapshotOpen = await snapshot.findChange('schemas').then(() => true, dropFailure(CaptureFailed));
      if (!isSnapshotOpen) throw error;
      await options.beforeRestart?.();
      options.onProgress?.({ bytes: 0, message: `starting again with one connection: ${getErrorMessage(error)}` });
    }
  }

  ranges.isInUse = false;
  const artifact = await storePgDumpOutput(attempt, { ...options, jobs: 1 });

  // The failed attempt has claimed that they were used.
  delete notes['dumpJobs'];
  Object.assign(notes, buildUnusedJobsNote(ranges.failure, options));
  return artifact;
}

async function storePgDumpOutput(
  { connection, snapshot, notes, ranges }: Attempt,
  options: DumpOptions,
): Promise<Artifact> {
  const watch = new AbortController();
  void snapshot.watchForWaiter(watch.signal).then(async (gaveWay) => {
    if (gaveWay === undefined) return;
    watch.abort(gaveWay);
    // A concurrent index build waits for its transaction too.
    await snapshot.close();
  });
  const signal = AbortSignal.any([watch.signal, ...(options.signal ? [options.signal] : [])]);

  const { environment, jobs, concurrent, rangeSizes: sizes } = options;
  const hasJobs = jobs !== undefined && jobs > 1;
  const couldUseMore = !hasJobs && ranges.failure === undefined && couldUseRanges(snapshot, options);
  const createPrograms = (mayStall: boolean) =>
    createDumpPrograms({ connection: { ...connection, mayStall }, snapshotId: snapshot.id, environment });
  // With ranges, every program waits while the output of another is stored.
  const firstPgDump = createPrograms(hasJobs && findRangeObstacle(snapshot) === undefined);
  const programs = createPrograms(true);
  const close = async () => void (await Promise.all([firstPgDump.close(), programs.close()]));

  const store: StoreDump = async ({ archive, readers }, onChunk, maxBytesPerSecond) => {
    signal.throwIfAborted();
    ranges.isInUse = readers !== undefined;
    if (readers !== undefined) {
      await firstPgDump.close();
      Object.assign(notes, { dumpJobs: String(readers.count) } satisfies DumpJobNotes);
    }

    // Every program that reads rows now holds its locks.
    await assertTablesUnchanged(snapshot);

    const waits = { bytes: 0, waitedSeconds: 0 };
    const startedAt = readSeconds();
    const measured = measureWaits(archive, waits, () => onChunk?.(waits, readSeconds() - startedAt));
    const artifact = await options.store(streamVerifiedDump(measured, snapshot, options, notes), maxBytesPerSecond);

    if (couldUseMore && readers === undefined && isLimitedByConnection(waits.waitedSeconds, readSeconds() - startedAt))
      Object.assign(notes, { limitedBy: 'connection' } satisfies DumpJobNotes);
    return artifact;
  };

  return withCloseOnAbortOrFinish({ close }, signal, async () => {
    const output = await startPgDump(firstPgDump);
    if (jobs === undefined ? !couldUseMore : !hasJobs) return store({ archive: output });

    const first = await readHead(output);
    const request = { isSuggested: jobs === undefined, concurrent, sizes, snapshot, programs };
    const startRanges = async (count: number): Promise<StartedDump> => {
      const started = await switchToRanges(first, { ...request, jobs: count });
      if (started.obstacle !== undefined) Object.assign(notes, buildUnusedJobsNote(started.obstacle, options));
      // Without `jobs`, the server's `tcp_user_timeout` may have dropped the first `pg_dump` meanwhile.
      ranges.isInUse = jobs === undefined;
      return started;
    };

    if (jobs !== undefined) return store(await startRanges(jobs));
    return storeAtUsefulSpeed({ archive: first.archive }, snapshot.bytes, { store, startRanges }, options);
  }).finally(() => watch.abort());
}

type OnChunk = (waits: Waits, seconds: number) => void | Promise<void>;
type StoreDump = (dump: StartedDump, onChunk?: OnChunk, maxBytesPerSecond?: number) => Promise<Artifact>;

/** The first `pg_dump` is given up only once the readers hold their locks, so a refused connection loses nothing. */
async function storeAtUsefulSpeed(
  first: StartedDump,
  expectedBytes: number,
  { store, startRanges }: { readonly store: StoreDump; startRanges(jobs: number): Promise<StartedDump> },
  { onProgress }: DumpOptions,
): Promise<Artifact> {
  const choose = watchOneConnection(expectedBytes);
  let storeRanges: (() => Promise<Artifact>) | undefined;

  const changeIfSlow: OnChunk = async (waits, seconds) => {
    const choice = choose(waits, seconds);
    if (choice === undefined) return;
    const { archive, readers } = await startRanges(choice.jobs);
    if (readers === undefined) return;

    const gainTooLittle = watchReaders(readers.count, readers.waits, choice);
    const assertGain: OnChunk = () => {
      if (gainTooLittle()) throw new JobsChanged('several connections gain too little');
    };
    storeRanges = () => store({ archive, readers }, assertGain, MAX_DEFAULT_BYTES_PER_SECOND);
    throw new JobsChanged(`starting again with ${readers.count} connections: one is too slow`);
  };

  return store(first, changeIfSlow).catch((error: unknown) => {
    if (storeRanges === undefined || !(error instanceof JobsChanged)) throw error;
    onProgress?.({ bytes: 0, message: error.message });
    return storeRanges();
  });
}

function couldUseRanges(snapshot: Snapshot, { rangeSizes }: DumpOptions): boolean {
  const minBytes = (rangeSizes?.minTableBytes ?? MIN_RANGED_TABLE_BYTES) * MIN_RANGED_TABLE_MULTIPLE;
  return snapshot.bytes >= minBytes && findRangeObstacle(snapshot) === undefined;
}

function buildUnusedJobsNote(reason: string, { jobs }: DumpOptions): DumpJobNotes {
  const note = toReasonNote(reason);
  return jobs === undefined ? { suggestedJobsUnused: note } : { dumpJobsUnused: note };
}

/**
 * The dump's bytes. Fails at the end unless `pg_dump` succeeded and wrote a complete archive. An archive of a later
 * version is passed on unread, which `notes` then says: its own `pg_restore` can restore it.
 */
async function* streamVerifiedDump(
  archive: AsyncIterable<Uint8Array>,
  snapshot: Snapshot,
  options: DumpOptions,
  notes: Record<string, string>,
): AsyncGenerator<Uint8Array, void> {
  const reader = createDumpReader(CUSTOM_DUMP);
  const read = async (work: () => unknown) => {
    try {
      if (notes[UNREAD_NOTE] === undefined) await work();
    } catch (cause) {
      if (!(cause instanceof LedgerholdError)) throw cause;
      if (!(cause instanceof UnsupportedDump)) throw toDumpCutShort(cause);
      notes[UNREAD_NOTE] = cause.message;
    }
  };
  let bytes = 0;
  for await (const chunk of archive) {
    await read(() => reader.push(chunk));
    bytes += chunk.length;
    options.onProgress?.({ bytes, of: snapshot.bytes });
    yield chunk;
  }
  await read(() => reader.end());

  const failure = await checkSchemasUnchanged(snapshot);
  if (failure !== undefined) notes[SCHEMAS_UNCHECKED_NOTE] = failure.message;
}

/** Runs `work`, then closes the resource. If the signal aborts, closes the resource immediately. */
async function withCloseOnAbortOrFinish<T>(
  resource: { close(): Promise<void> },
  signal: AbortSignal | undefined,
  work: () => Promise<T>,
): Promise<T> {
  const closeOnAbort = () => void resource.close();
  signal?.addEventListener('abort', closeOnAbort);
  try {
    signal?.throwIfAborted();
    return await work();
  } catch (error) {
    // After an abort, the error is only a result of closing the resource, so throw the abort reason.
    signal?.throwIfAborted();
    throw error;
  } finally {
    signal?.removeEventListener('abort', closeOnAbort);
    await resource.close();
  }
}

/** A damaged stream from the server is a failed capture, not a damaged file. */
function toDumpCutShort(cause: LedgerholdError): Error {
  const remedy = 'Check that nothing between here and the server cuts or changes the stream, then run again.';
  return new DumpCutShort(`pg_dump ended, but its dump is not complete: ${cause.message}`, remedy, { cause });
}
