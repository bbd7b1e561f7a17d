import { basename } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Instant } from '../../../core/names.ts';
import type { FactQuery } from '../../../core/sets/facts.ts';
import type { Captured } from '../../../core/sets/receipts.ts';
import { openDecompressed } from '../../decompressed-file.ts';
import { DumpDamaged, UnsupportedDump } from '../errors.ts';
import { thoroughArchiveReader } from './archive.ts';
import { CUSTOM_DUMP, type DumpOptions } from './dump.ts';
import { type DumpReader, type DumpReading, dumpReader, dumpTee, readWith } from './reader.ts';

/** A dump in a file, and what it says. */
export interface GivenDump {
  readonly file: string;
  readonly queries: readonly FactQuery[];
  readonly reading: DumpReading;
}

const ARCHIVE = 'PGDMP';

/** Rejects like `readGivenDump` if the beginning of the file shows that it cannot be read. */
export async function lookAtGivenDump(file: string, signal: AbortSignal): Promise<void> {
  const pieces = archiveIn(file, signal);
  try {
    await pieces.next();
  } finally {
    await pieces.return();
  }
}

/**
 * Reads a dump that somebody has made with `pg_dump -Fc` to its end. It may be compressed by gzip or zstd. Rejects with
 * `UnsupportedDump`, `DumpDamaged`, `CompressionDamaged` or `FileUnreadable`.
 */
export async function readGivenDump(
  file: string,
  queries: readonly FactQuery[],
  signal: AbortSignal,
): Promise<GivenDump> {
  return { file, queries, reading: await readWith(thoroughArchiveReader(queries), archiveIn(file, signal)) };
}

/** Stores it as if it had been dumped now. `dumpedAt`: when that was. */
export async function takeGivenDump(
  { file, queries, reading }: GivenDump,
  dumpedAt: Instant,
  { readPositions, store, signal = AbortSignal.any([]), onProgress }: Omit<DumpOptions, 'clock'>,
): Promise<Captured> {
  const { serverVersion, dumpVersion, bytes: of } = reading.summary;
  const positions = await readPositions(async () => reading.facts);
  const reader: DumpReader = dumpReader(CUSTOM_DUMP, queries);
  const dump = dumpTee(reader, (again) => {
    if (!isDeepStrictEqual(again, reading)) throw new DumpDamaged('it has changed while it was imported');
  })(archiveIn(file, signal, (bytes) => onProgress?.({ bytes, of })));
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
    notes: { imported: basename(file) },
  };
}

async function* archiveIn(
  file: string,
  signal: AbortSignal,
  onBytes: (bytes: number) => void = () => {},
): AsyncGenerator<Uint8Array, void> {
  const { bytes } = await openDecompressed(file);
  let read = 0;
  for await (const piece of bytes(() => {})) {
    signal.throwIfAborted();
    if (read === 0 && Buffer.from(piece).toString('latin1', 0, ARCHIVE.length) !== ARCHIVE) throw otherFormat(file);
    read += piece.length;
    onBytes(read);
    yield piece;
  }
  if (read === 0) throw new DumpDamaged(`${file} is empty`);
}

const otherFormat = (file: string): Error =>
  new UnsupportedDump(
    `${file} is not in the custom format of pg_dump`,
    'Restore it into an empty database, and dump that with `pg_dump -Fc`. `ledgerhold verify --dumps` reads it as it is.',
  );
