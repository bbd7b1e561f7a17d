import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { afterAll, describe, expect, test } from '@jest/globals';
import { buildToyChain, buildToyTransactions } from '#test/support/chain/toy-chain.ts';
import { PROGRAM } from '#test/support/cli/fixture.ts';
import { measurePeakMemory } from '#test/support/memory.ts';
import { onlyInLongRun } from '#test/support/seeds.ts';

/** Of the files together: how little it takes depends on the machine. */
const SIZE_MEGABYTES = 300;
const dir = mkdtempSync(join(tmpdir(), 'ledgerhold-chain-memory-'));
afterAll(() => rmSync(dir, { recursive: true }));

/** What the verification of the files took. */
async function megabytes(files: readonly string[]): Promise<number> {
  const verify = spawn(process.execPath, [PROGRAM, 'chain', 'verify', '--quiet', ...files], {
    cwd: dir,
    stdio: 'ignore',
  });
  return measurePeakMemory(verify);
}

function threeOf(name: string, bytes: Uint8Array): string[] {
  const files = [1, 2, 3].map((n) => `${n}-${name}`);
  for (const file of files) writeFileSync(join(dir, file), bytes);
  return files;
}

describe('memory, with three files', () => {
  test.each([
    ...onlyInLongRun(['plain', (bytes: Uint8Array) => bytes]),
    ...onlyInLongRun(['gzip', (bytes: Uint8Array) => gzipSync(bytes, { level: 1 })]),
    ['zstd', (bytes: Uint8Array) => zstdCompressSync(bytes)],
  ])('`chain verify` checks three block files of 100 MB (%s) in less than 300 MB of memory', async (name, compress) => {
    const { blocks } = await buildToyChain(
      Array.from({ length: 50 }, (_, n) => ({ transactions: buildToyTransactions(n) })),
    );
    const once = Buffer.concat(blocks);
    const bytes = Buffer.concat(Array.from({ length: Math.ceil(1e8 / once.length) }, () => once));
    expect(await megabytes(threeOf(name, compress(bytes)))).toBeLessThan(SIZE_MEGABYTES);
  });

  test('`chain verify` uses less memory than the size of a block file, even with 9 MB blocks', async () => {
    const huge = { transactions: [new Uint8Array(9_000_000).fill(3)] };
    const { blocks } = await buildToyChain(Array.from({ length: 12 }, () => huge));
    expect(await megabytes(threeOf('huge', Buffer.concat(blocks)))).toBeLessThan(SIZE_MEGABYTES);
  });

  test('`chain verify` uses little memory on a 500 MB gzip bomb', async () => {
    const files = threeOf('bomb.gz', gzipSync(Buffer.alloc(500_000_000), { level: 1 }));
    expect(await megabytes(files)).toBeLessThan(SIZE_MEGABYTES);
  });
});
