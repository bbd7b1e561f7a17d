import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { verifyGivenDump } from '#io/postgres/imports/given-dump.ts';

/** Converts a dump file or folder to the bytes that an import stores. */
export async function convertFile(file: string): Promise<Buffer> {
  const dump = await verifyGivenDump(file, {
    queries: [],
    environment: process.env,
    signal: AbortSignal.any([]),
  });
  return Buffer.concat(await Array.fromAsync(dump.open(new Date()), (piece) => Buffer.from(piece)));
}

/** Runs the `pg_dump` in `tools` with these options, and converts its output. */
export async function dumpAndConvert(tools: string, url: string, options: string): Promise<Buffer> {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-imported-'));
  try {
    await promisify(execFile)(join(tools, 'pg_dump'), [...options.split(' '), '-f', join(folder, 'dump'), '-d', url]);
    return await convertFile(join(folder, 'dump'));
  } finally {
    await rm(folder, { recursive: true });
  }
}
