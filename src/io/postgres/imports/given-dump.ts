import { basename } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Instant } from '../../../core/names.ts';
import type { FactQuery } from '../../../core/sets/facts.ts';
import type { Captured } from '../../../core/sets/receipts.ts';
import { thoroughArchiveReader } from '../dumps/archive.ts';
import { CUSTOM_DUMP, type DumpOptions } from '../dumps/dump.ts';
import { type DumpFileOptions, type DumpFormat, detectDumpFormat, readDumpBytes } from '../dumps/dump-file.ts';
import { type DumpReading, dumpReader, dumpTee, readWith } from '../dumps/reader.ts';
import { DumpDamaged } from '../errors.ts';
import { convertFolder, convertTar } from './from-files.ts';
import { convertPlain } from './from-plain.ts';
import { readPlainContents } from './plain-contents.ts';
import { scanSql } from './scan-sql.ts';

/** A dump in a file or folder, and what it says. */
export interface GivenDump {
  readonly file: string;
  readonly format: DumpFormat;
  readonly queries: readonly FactQuery[];
  /** Of the dump in the custom format. */
  readonly reading: DumpReading;
  /** When it was made, by the clock of that machine. A plain dump says so only with `--verbose`, and only it may have a zone. */
  readonly createdAt: string | undefined;
  /** Its bytes in the custom format, which a set has of every database. Only a plain dump takes `dumpedAt` into them. */
  open(dumpedAt: Date): AsyncIterable<Uint8Array>;
}

/**
 * Reads a dump of one database to its end, in any format of `pg_dump`, also compressed. No server is needed, and none of its
 * SQL runs. Rejects like `readDumpFile`.
 */
export async function readGivenDump(file: string, options: DumpFileOptions): Promise<GivenDump> {
  const format = await detectDumpFormat(file, options);
  const bytes = () => readDumpBytes(file, options);
  const plain = format === 'plain' ? await readPlainContents(scanSql(bytes())) : undefined;
  const open = (dumpedAt: Date): AsyncIterable<Uint8Array> => {
    if (plain !== undefined) return joinSmall(convertPlain(plain, scanSql(bytes()), dumpedAt), options.signal);
    if (format === 'custom') return bytes();
    return joinSmall(format === 'tar' ? convertTar(bytes()) : convertFolder(file), options.signal);
  };
  const reading = await readWith(thoroughArchiveReader(options.queries), open(new Date(0)));
  const createdAt = plain ? parseStart(plain.about.get('Started on')) : reading.summary.createdAt;
  return { file, format, queries: options.queries, reading, createdAt: createdAt ?? undefined, open };
}

/** Keeps UTC, the zone of most containers, and offsets. Other zones have names that are ambiguous. */
function parseStart(text: string | undefined): string | undefined {
  const [, day, time, zone = ''] = /^(\S+) (\S+)(?: (UTC|GMT|[+-]\d\d(?:\d\d)?)$)?/.exec(text ?? '') ?? [];
  return day === undefined ? undefined : `${day}T${time}${zone.replace(/UTC|GMT/, 'Z')}`;
}

const PIECE_BYTES = 256 * 1024;

/** A dump with INSERT has a piece for each row, and compression and encryption are slow with those. */
async function* joinSmall(pieces: AsyncIterable<Uint8Array>, signal: AbortSignal): AsyncGenerator<Uint8Array, void> {
  const waiting: Uint8Array[] = [];
  let size = 0;
  for await (const piece of pieces) {
    signal.throwIfAborted();
    waiting.push(piece);
    size += piece.length;
    if (size < PIECE_BYTES) continue;
    yield Buffer.concat(waiting.splice(0));
    size = 0;
  }
  if (size > 0) yield Buffer.concat(waiting);
}

/** Stores it as if it had been dumped now. `dumpedAt`: when that was. */
export async function takeGivenDump(
  { file, format, queries, reading, open }: GivenDump,
  dumpedAt: Instant,
  { readPositions, store, signal, onProgress }: Omit<DumpOptions, 'clock'>,
): Promise<Captured> {
  const { serverVersion, dumpVersion, bytes: of } = reading.summary;
  const positions = await readPositions(async () => reading.facts);
  async function* count(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
    let bytes = 0;
    for await (const piece of pieces) {
      signal?.throwIfAborted();
      bytes += piece.length;
      onProgress?.({ bytes, of });
      yield piece;
    }
  }
  const dump = dumpTee(dumpReader(CUSTOM_DUMP, queries), ({ summary, facts }) => {
    const createdAt = format === 'plain' ? reading.summary.createdAt : summary.createdAt;
    if (isDeepStrictEqual({ summary: { ...summary, createdAt }, facts }, reading)) return;
    throw new DumpDamaged('it has changed while it was imported');
  })(count(open(new Date(dumpedAt))));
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
