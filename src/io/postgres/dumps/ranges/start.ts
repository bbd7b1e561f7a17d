import { getErrorMessage, ignoreError } from '#core/errors.ts';
import { MIN_RANGED_TABLE_BYTES, MIN_RANGED_TABLE_MULTIPLE } from '#core/sets/dump-jobs.ts';
import type { Waits } from '#core/sets/dump-plan.ts';
import { prependChunk, type RemainingBytes } from '#io/streams/chunks.ts';
import { UnsupportedDump } from '../../errors.ts';
import type { Snapshot } from '../../sessions/snapshot.ts';
import { parseMajorVersion } from '../../tool-folder.ts';
import { type ArchiveHead, findRawEncodingSql } from '../archive-toc.ts';
import { openCustomFormatArchive } from '../open-archive.ts';
import { type DumpPrograms, startPgDump } from '../programs.ts';
import { measureWaits } from '../waits.ts';
import { fitJobsToServer, type JobRequest } from './connections.ts';
import { type RangeBuffers, type RangeReader, readRangesInOrder } from './in-order.ts';
import { matchEntries, mergeArchive } from './merge.ts';
import { planRanges } from './plan.ts';
import { openSnapshotReader, type SnapshotReader } from './snapshot-reader.ts';
import { isScannedByRange, type LargeTable, listLargeTables, lockTables, streamRange } from './tables.ts';

export interface RangeSizes extends RangeBuffers {
  /** Smaller tables stay with `pg_dump`. */
  readonly minTableBytes: number;
  /** The intended size of one range's text. */
  readonly rangeBytes: number;
}

const DEFAULT_SIZES: RangeSizes = {
  minTableBytes: MIN_RANGED_TABLE_BYTES,
  rangeBytes: 4 * 2 ** 20,
  bufferBytes: 2 ** 20,
  maxBuffers: 96,
};

/** Earlier versions read the whole table for each range. */
const MIN_SERVER_VERSION = 14;

export interface RangeOptions extends JobRequest {
  readonly sizes: Partial<RangeSizes> | undefined;
  readonly snapshot: Snapshot;
  /** Starts the further programs. They are closed here if ranges are not used, and otherwise by the caller. */
  readonly programs: DumpPrograms;
}

/** The connections of a dump by ranges. */
export interface Readers {
  readonly count: number;
  /** Their sum. It grows while the archive is read. */
  readonly waits: Waits;
}

export interface StartedDump {
  /** The whole archive. A chunk is valid until the next one is requested. */
  readonly archive: AsyncIterable<Uint8Array>;
  /** If present, the first `pg_dump` is no longer needed: other programs hold the locks. */
  readonly readers?: Readers;
  /** Why ranges could not be used. A database without large tables has no obstacle. */
  readonly obstacle?: string;
}

/** Returns why this database can never be read by ranges, or undefined. */
export function findRangeObstacle({ connection, serverVersion, encoding }: Snapshot): string | undefined {
  // The first `pg_dump` could not be stopped there.
  if (connection.via.length > 0) return 'the database is reached through `via`';
  if (parseMajorVersion(serverVersion) < MIN_SERVER_VERSION) return `PostgreSQL is older than ${MIN_SERVER_VERSION}`;

  return encoding === 'UTF8' ? undefined : `the database’s encoding is ${encoding}, not UTF8`;
}

/** A running `pg_dump`, whose table of contents has been read. */
export interface FirstDump {
  /** The whole archive. */
  readonly archive: AsyncIterable<Uint8Array>;
  /** Undefined if it has an unknown version. */
  readonly head: ArchiveHead | undefined;
  /** Everything that was read for the head. */
  readonly bytes: Buffer;
}

/**
 * Reads the large tables over `jobs` connections, for the table of contents of the first `pg_dump`. If any preparation
 * fails, the result is that `pg_dump`'s own archive.
 */
export async function switchToRanges({ archive, head, bytes }: FirstDump, options: RangeOptions): Promise<StartedDump> {
  const obstacle = findRangeObstacle(options.snapshot);
  if (obstacle !== undefined) return { archive, obstacle };
  if (head === undefined) return { archive, obstacle: 'the archive of this pg_dump cannot be read' };

  const keepFirst = (error: unknown): StartedDump => ({ archive, obstacle: getErrorMessage(error) });
  const started = (await startRanges(head, bytes, options).catch(keepFirst)) ?? { archive };
  if (started.readers === undefined) await options.programs.close();
  return started;
}

/** The stream stays open, even if its head is unreadable. */
export async function readHead(pgDump: RemainingBytes): Promise<FirstDump> {
  const chunks: Buffer[] = [];
  async function* recordChunks(): AsyncGenerator<Uint8Array, void> {
    for (let next = await pgDump.next(); next.done !== true; next = await pgDump.next()) {
      chunks.push(Buffer.from(next.value));
      yield next.value;
    }
  }

  const opened = await openCustomFormatArchive(recordChunks()).catch(ignoreError(UnsupportedDump));
  const bytes = Buffer.concat(chunks);
  return { archive: prependChunk(bytes, pgDump), head: opened?.head, bytes };
}

/** Resolves to undefined if the large tables have too little data. An error's message becomes the dump's obstacle. */
async function startRanges(
  head: ArchiveHead,
  firstBytes: Buffer,
  options: RangeOptions,
): Promise<StartedDump | undefined> {
  const { programs } = options;
  const sizes = { ...DEFAULT_SIZES, ...options.sizes };
  const entries = head.entries.filter(({ hasData }) => hasData);
  if (!findRawEncodingSql(head.entries).includes("'UTF8'")) throw new Error('`client_encoding` is not UTF8');

  const leader = await openSnapshotReader(programs);
  const tables = await listLargeTables(leader, entries, { minBytes: sizes.minTableBytes, jobs: options.jobs });
  const rangedBytes = tables.reduce((sum, { bytes }) => sum + bytes, 0);
  if (rangedBytes < sizes.minTableBytes * MIN_RANGED_TABLE_MULTIPLE) return undefined;

  const jobs = await fitJobsToServer(leader, options);
  await lockTables(leader, tables);
  await assertScannedByRange(leader, tables);

  const waits: Waits = { bytes: 0, waitedSeconds: 0 };
  const exclusions = tables.map(({ name }) => `--exclude-table-data=${name}`);
  const [rest, ...followers] = await Promise.all([
    startPgDump(programs, exclusions).then((output) => openCustomFormatArchive(output)),
    ...Array.from({ length: jobs - 1 }, () => openLockingReader(programs, tables)),
  ]);

  const largeEntries = new Set(tables.map(({ entry }) => entry));
  const smallEntries = entries.filter((entry) => !largeEntries.has(entry));
  const restEntries = matchEntries(smallEntries, rest);
  if (restEntries === undefined) throw new Error('two runs of pg_dump listed different tables');

  const readers = [leader, ...followers].map((reader) => toRangeReader(reader, waits));
  const readNextTable = readRangesInOrder(readers, planRanges(tables, sizes.rangeBytes), sizes);
  const headBytes = firstBytes.subarray(0, head.entries.at(-1)?.at.end);
  const archive = mergeArchive({ headBytes, entries, rest, restEntries, readNextTable });
  return { archive, readers: { count: jobs, waits } };
}

async function assertScannedByRange(leader: SnapshotReader, tables: readonly LargeTable[]): Promise<void> {
  for (const table of tables) {
    if (!(await isScannedByRange(leader, table))) throw new Error(`the server cannot scan ${table.name} by ranges`);
  }
}

async function openLockingReader(programs: DumpPrograms, tables: readonly LargeTable[]): Promise<SnapshotReader> {
  const reader = await openSnapshotReader(programs);
  await lockTables(reader, tables);
  return reader;
}

const toRangeReader = (reader: SnapshotReader, waits: Waits): RangeReader => ({
  read: (range) => measureWaits(streamRange(reader, range.table, range), waits),
  finish: reader.finish,
});
