import { basename } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Instant } from '#core/names.ts';
import type { FactQuery } from '#core/sets/facts.ts';
import type { Captured } from '#core/sets/receipts.ts';
import { createRowVerifyingArchiveReader } from '../dumps/archive.ts';
import { CUSTOM_DUMP, type DumpOptions } from '../dumps/dump.ts';
import { type DumpFileOptions, type DumpFormat, detectDumpFormat, streamDecompressedDump } from '../dumps/dump-file.ts';
import { createDumpReader, createDumpTee, runDumpReader } from '../dumps/reader.ts';
import { type DumpSummaryAndFacts } from '../dumps/reading.ts';
import { DumpDamaged } from '../errors.ts';
import { convertFolderDumpToCustomFormat, convertTarDumpToCustomFormat } from './from-files.ts';
import { convertPlainDumpToCustomFormat } from './from-plain.ts';
import { extractTocFromPlainDump } from './plain-contents.ts';
import { splitPlainDumpIntoParts } from './scan-sql.ts';

/** A user-supplied dump file or folder, already read and verified. */
export interface VerifiedDumpFile {
  readonly file: string;
  readonly format: DumpFormat;
  readonly queries: readonly FactQuery[];
  /** The summary and facts of the dump after conversion to the custom format. */
  readonly reading: DumpSummaryAndFacts;
  /** Creation time by the dumping machine's clock. Only a plain dump may have a zone, and it needs `--verbose`. */
  readonly createdAt: string | undefined;
  /** Streams the dump in `pg_dump`'s custom format. `dumpedAt` is written to the header only for a plain dump. */
  open(dumpedAt: Date): AsyncIterable<Uint8Array>;
}

/**
 * Reads a dump of one database to its end, in any format of `pg_dump`, also compressed. No server is needed, and none
 * of its SQL runs. Rejects like `summarizeDumpFile`.
 */
export async function verifyGivenDump(file: string, options: DumpFileOptions): Promise<VerifiedDumpFile> {
  const format = await detectDumpFormat(file, options);
  const streamDumpFileBytes = () => streamDecompressedDump(file, options);
  const plain =
    format === 'plain' ? await extractTocFromPlainDump(splitPlainDumpIntoParts(streamDumpFileBytes())) : undefined;
  const convert = (dumpedAt: Date): AsyncIterable<Uint8Array> => {
    if (plain !== undefined)
      return convertPlainDumpToCustomFormat(plain, splitPlainDumpIntoParts(streamDumpFileBytes()), dumpedAt);
    return format === 'tar'
      ? convertTarDumpToCustomFormat(streamDumpFileBytes())
      : convertFolderDumpToCustomFormat(file);
  };
  const open = (dumpedAt: Date) =>
    format === 'custom' ? streamDumpFileBytes() : mergeSmallChunks(convert(dumpedAt), options.signal);
  const reading = await runDumpReader(createRowVerifyingArchiveReader(options.queries), open(new Date(0)));
  const createdAt = plain ? parseStartTime(plain.about.get('Started on')) : reading.summary.createdAt;
  return { file, format, queries: options.queries, reading, createdAt: createdAt ?? undefined, open };
}

/** Converts `Started on` to ISO 8601. Keeps UTC and numeric offsets; drops other zone names, which are ambiguous. */
function parseStartTime(startedOnHeaderValue: string | undefined): string | undefined {
  const [, day, time, zone = ''] =
    /^(\S+) (\S+)(?: (UTC|GMT|[+-]\d\d(?:\d\d)?)$)?/.exec(startedOnHeaderValue ?? '') ?? [];
  return day === undefined ? undefined : `${day}T${time}${zone.replace(/UTC|GMT/, 'Z')}`;
}

const CHUNK_BYTES = 256 * 1024;

/** A dump with INSERTs gives one chunk per row, which would make compression and encryption slow. */
async function* mergeSmallChunks(
  chunks: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void> {
  const waiting: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of chunks) {
    signal.throwIfAborted();
    waiting.push(chunk);
    size += chunk.length;
    if (size < CHUNK_BYTES) continue;
    yield Buffer.concat(waiting.splice(0));
    size = 0;
  }
  if (size > 0) yield Buffer.concat(waiting);
}

/** Stores an existing dump like a fresh capture. `dumpedAt` is the time at which the dump was made. */
export async function storeDumpFileAsCapture(
  { file, format, queries, reading, open }: VerifiedDumpFile,
  dumpedAt: Instant,
  { readPositions, store, signal, onProgress }: Omit<DumpOptions, 'clock'>,
): Promise<Captured> {
  const { serverVersion, dumpVersion, bytes: of } = reading.summary;
  const positions = await readPositions(async () => reading.facts);
  async function* streamWithProgress(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
    let bytes = 0;
    for await (const chunk of chunks) {
      signal?.throwIfAborted();
      bytes += chunk.length;
      onProgress?.({ bytes, of });
      yield chunk;
    }
  }
  const dump = createDumpTee(createDumpReader(CUSTOM_DUMP, queries), ({ summary, facts }) => {
    const createdAt = format === 'plain' ? reading.summary.createdAt : summary.createdAt;
    if (isDeepStrictEqual({ summary: { ...summary, createdAt }, facts }, reading)) return;
    throw new DumpDamaged('it has changed while it was imported');
  })(streamWithProgress(open(new Date(dumpedAt))));
  const artifact = await store(dump);
  return {
    startedAt: dumpedAt,
    endedAt: dumpedAt,
    artifacts: [artifact],
    reading: positions,
    versions: {
      ...(serverVersion !== null && { server: serverVersion }),
      ...(dumpVersion !== null && { pg_dump: dumpVersion }),
    },
    notes: { imported: basename(file), ...(format !== 'custom' && { convertedFrom: format }) },
  };
}
