import { stat } from 'node:fs/promises';
import type { FactQuery } from '#core/sets/facts.ts';
import { startProgram } from '../../process/program.ts';
import { CompressionDamaged, FileUnreadable } from '../../system/file-errors.ts';
import { DumpDamaged, NotADump, UnsupportedDump } from '../errors.ts';
import { createArchiveReader } from './archive.ts';
import { assertNotConverted } from './converted.ts';
import { readDecompressedFile } from './file-bytes.ts';
import { readFolderDump } from './folder-dump.ts';
import { createClusterDumpReader } from './plain-dump.ts';
import { runDumpReader } from './reader.ts';
import { type DumpSummaryAndFacts } from './reading.ts';
import { createTarDumpReader } from './tar-dump.ts';

export interface DumpFileOptions {
  readonly queries: readonly FactQuery[];
  /** Environment variables, whose PATH is used to find the `xz` program for xz-compressed dumps. */
  readonly environment: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
}

/**
 * Reads any dump of `pg_dump` or `pg_dumpall` to its end, also if it is compressed by gzip, zstd or xz. Its content
 * shows the format, not its name. Returns a reading for each database. Rejects with `DumpDamaged`, `CompressionDamaged`,
 * `UnsupportedDump`, `NotADump` or `FileUnreadable`.
 */
export async function summarizeDumpFile(
  path: string,
  options: DumpFileOptions,
): Promise<readonly DumpSummaryAndFacts[]> {
  const { queries, signal } = options;
  const format = await detectDumpFormat(path, options);
  if (format === 'directory') return [await readFolderDump(path, queries, () => signal.throwIfAborted())];
  const source = streamDecompressedDump(path, options);
  if (format === 'plain') return runDumpReader(createClusterDumpReader(queries), source);
  return [await runDumpReader(format === 'tar' ? createTarDumpReader(queries) : createArchiveReader(queries), source)];
}

export type DumpFormat = 'custom' | 'tar' | 'directory' | 'plain';

/** Detects a dump's format from its first bytes. Rejects like `summarizeDumpFile`. */
export async function detectDumpFormat(path: string, options: DumpFileOptions): Promise<DumpFormat> {
  const stats = await stat(path).catch((cause: unknown) => {
    throw new FileUnreadable(path, { cause });
  });
  if (stats.isDirectory()) return 'directory';
  if (!stats.isFile()) throw new NotADump('it is a pipe or a device');
  const head = await readFirstBytes(decompressFile(path, options));
  if (head.length === 0) throw new DumpDamaged('it is empty');
  if (head.toString('latin1', 0, 5) === 'PGDMP') return 'custom';
  if (head.toString('latin1', 257, 262) === 'ustar') return 'tar';
  assertNotConverted(head);
  if (/^\s*--\s/.test(head.toString('latin1'))) return 'plain';
  throw new NotADump('it does not begin like one');
}

/** Streams the decompressed bytes of a file. A chunk is valid until the next one is requested. */
export async function* streamDecompressedDump(
  path: string,
  options: DumpFileOptions,
): AsyncGenerator<Uint8Array, void> {
  for await (const chunk of decompressFile(path, options)) {
    options.signal.throwIfAborted();
    yield chunk;
  }
}

/** Enough to tell the formats apart. */
const HEAD_BYTES = 512;

async function readFirstBytes(chunks: AsyncIterable<Uint8Array>): Promise<Buffer> {
  let head = Buffer.alloc(0);
  for await (const chunk of chunks) {
    // `concat` copies the chunk, which is valid only until the next one.
    head = Buffer.concat([head, chunk]);
    if (head.length >= HEAD_BYTES) break;
  }
  return head;
}

const XZ_MAGIC = Buffer.from('fd377a585a00', 'hex');

async function* decompressFile(path: string, { environment }: DumpFileOptions): AsyncGenerator<Uint8Array, void> {
  let isFirst = true;
  for await (const chunk of readDecompressedFile(path)) {
    if (isFirst && XZ_MAGIC.equals(chunk.subarray(0, XZ_MAGIC.length))) return yield* decompressXz(path, environment);
    isFirst = false;
    yield chunk;
  }
}

/** Runs the `xz` program, because Node.js cannot read xz. */
async function* decompressXz(path: string, environment: NodeJS.ProcessEnv): AsyncGenerator<Uint8Array, void> {
  const xz = startProgram({ argv: ['xz', '-dc', '--', path], environment });
  try {
    xz.stdin.end();
    for await (const chunk of xz.stdout) yield chunk as Buffer;
    const { status, stderr } = await xz.ended;
    if (status === 127) {
      throw new UnsupportedDump(
        'it is compressed by xz, which is not installed here',
        'Install `xz`, then run it again.',
      );
    }
    if (status !== 0) throw new CompressionDamaged(stderr);
  } finally {
    await xz.stop();
  }
}
