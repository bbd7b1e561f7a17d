import { stat } from 'node:fs/promises';
import type { FactQuery } from '../../../core/sets/facts.ts';
import { CompressionDamaged, FileUnreadable } from '../../file-errors.ts';
import { DumpDamaged, NotADump, UnsupportedDump } from '../errors.ts';
import { startProgram } from '../program.ts';
import { archiveReader } from './archive.ts';
import { refuseConverted } from './converted.ts';
import { fileBytes } from './file-bytes.ts';
import { readFolderDump } from './folder-dump.ts';
import { plainDumpsReader } from './plain-dump.ts';
import { type DumpReading, readWith } from './reader.ts';
import { tarDumpReader } from './tar-dump.ts';

export interface DumpFileOptions {
  readonly queries: readonly FactQuery[];
  /** For finding `xz`. */
  readonly environment: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
}

/**
 * Reads any dump of `pg_dump` or `pg_dumpall` to its end, also if it is compressed by gzip, zstd or xz. Its content
 * shows the format, not its name. Returns a reading for each database. Rejects with `DumpDamaged`, `CompressionDamaged`,
 * `UnsupportedDump`, `NotADump` or `FileUnreadable`.
 */
export async function readDumpFile(path: string, options: DumpFileOptions): Promise<readonly DumpReading[]> {
  const { queries, signal } = options;
  const format = await detectDumpFormat(path, options);
  if (format === 'directory') return [await readFolderDump(path, queries, () => signal.throwIfAborted())];
  const source = readDumpBytes(path, options);
  if (format === 'plain') return readWith(plainDumpsReader(queries), source);
  return [await readWith(format === 'tar' ? tarDumpReader(queries) : archiveReader(queries), source)];
}

export type DumpFormat = 'custom' | 'tar' | 'directory' | 'plain';

/** Reads only the beginning. Rejects like `readDumpFile`. */
export async function detectDumpFormat(path: string, options: DumpFileOptions): Promise<DumpFormat> {
  const stats = await stat(path).catch((cause: unknown) => {
    throw new FileUnreadable(path, { cause });
  });
  if (stats.isDirectory()) return 'directory';
  if (!stats.isFile()) throw new NotADump('it is a pipe or a device');
  const head = await firstBytes(decompressed(path, options));
  if (head.length === 0) throw new DumpDamaged('it is empty');
  if (head.toString('latin1', 0, 5) === 'PGDMP') return 'custom';
  if (head.toString('latin1', 257, 262) === 'ustar') return 'tar';
  refuseConverted(head);
  if (/^\s*--\s/.test(head.toString('latin1'))) return 'plain';
  throw new NotADump('it does not begin like one');
}

/** The decompressed bytes of a file. A piece is valid until the next one. */
export async function* readDumpBytes(path: string, options: DumpFileOptions): AsyncGenerator<Uint8Array, void> {
  for await (const piece of decompressed(path, options)) {
    options.signal.throwIfAborted();
    yield piece;
  }
}

/** Enough to tell the formats apart. */
const HEAD_BYTES = 512;

async function firstBytes(pieces: AsyncIterable<Uint8Array>): Promise<Buffer> {
  let head = Buffer.alloc(0);
  for await (const piece of pieces) {
    // A piece is valid only until the next one.
    head = Buffer.concat([head, piece]);
    if (head.length >= HEAD_BYTES) break;
  }
  return head;
}

const XZ = Buffer.from('fd377a585a00', 'hex');

async function* decompressed(path: string, { environment }: DumpFileOptions): AsyncGenerator<Uint8Array, void> {
  let isFirst = true;
  for await (const piece of fileBytes(path)) {
    if (isFirst && XZ.equals(piece.subarray(0, XZ.length))) return yield* unxz(path, environment);
    isFirst = false;
    yield piece;
  }
}

/** Node.js cannot read xz, so the program does it. */
async function* unxz(path: string, environment: NodeJS.ProcessEnv): AsyncGenerator<Uint8Array, void> {
  const xz = startProgram({ words: ['xz', '-dc', '--', path], environment });
  try {
    xz.stdin.end();
    for await (const piece of xz.stdout) yield piece as Buffer;
    const { status, said } = await xz.ended;
    if (status === 127) {
      throw new UnsupportedDump(
        'it is compressed by xz, which is not installed here',
        'Install `xz`, then run it again.',
      );
    }
    if (status !== 0) throw new CompressionDamaged(said);
  } finally {
    await xz.stop();
  }
}
