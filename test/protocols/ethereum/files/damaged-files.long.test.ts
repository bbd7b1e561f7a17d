import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { LedgerholdError } from '#core/errors.ts';
import { createKeccak256, type Keccak } from '#protocols/ethereum/blocks/keccak.ts';
import { verifyInputFile } from '#protocols/ethereum/files/verify-given-file.ts';
import { writeTar } from '#test/support/chain/tar.ts';
import { buildToyChain, buildToyTransactions } from '#test/support/chain/toy-chain.ts';
import { IS_LONG_RUN } from '#test/support/seeds.ts';

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-damaged-'));
afterAll(() => rmSync(folder, { recursive: true }));

const ARCHIVES = join(import.meta.dirname, '../../../fixtures/era');

let keccak: Keccak;
let blocks: Buffer;
beforeAll(async () => {
  keccak = await createKeccak256();
  const chain = await buildToyChain(Array.from({ length: 4 }, (_, n) => ({ transactions: buildToyTransactions(n) })));
  blocks = Buffer.concat(chain.blocks);
});

/** What is proven of a file: its blocks with their ends. Undefined if anything in it is wrong. */
async function proven(name: string, bytes: Uint8Array): Promise<string | undefined> {
  const file = join(folder, name);
  writeFileSync(file, bytes);
  try {
    const reports = await verifyInputFile({ name, paths: [file] }, { hash: false, rule: 'auto', keccak });
    return reports.some(({ problems }) => problems.length > 0)
      ? undefined
      : JSON.stringify(reports.map(({ first, last, blocks: count, bytes: size }) => [first, last, count, size]));
  } catch (error) {
    if (error instanceof LedgerholdError) return undefined;
    throw error;
  }
}

/** The last header of plain blocks is known by its hash alone, so another one is found by `--expect-head`. */
async function findsEachBit(name: string, bytes: Buffer, numRuns: number): Promise<void> {
  const whole = await proven(name, bytes);
  expect(whole).toBeDefined();
  const hashes = (text: string) => text.match(/0x[0-9a-f]{64}/g)?.length;
  await fc.assert(
    fc.property(fc.nat(bytes.length - 1), fc.nat(7), async (at, bit) => {
      const flipped = Buffer.from(bytes);
      flipped[at] = (flipped[at] ?? 0) ^ (1 << bit);
      const found = await proven(name, flipped);
      if (found === undefined || found === whole) return;
      expect(name).not.toContain('.er');
      expect(hashes(found)).toBe(hashes(whole ?? ''));
    }),
    { numRuns: IS_LONG_RUN ? numRuns : numRuns / 5 },
  );
}

describe('one flipped bit in an archive of blocks', () => {
  test.each(readdirSync(ARCHIVES).filter((name) => name.includes('.er')))(
    'a flipped bit in Geth history archive %s never corrupts blocks silently',
    async (name) => {
      await findsEachBit(name, readFileSync(join(ARCHIVES, name)), 250);
    },
  );

  test.each<[string, (bytes: Buffer) => Buffer, number]>([
    ['a.tar', (bytes) => writeTar([{ name: 'a.rlp', bytes }]), 250],
    ['a.tar.gz', (bytes) => gzipSync(writeTar([{ name: 'a.rlp', bytes }])), 250],
    ['a.tar.zst', (bytes) => zstdCompressSync(writeTar([{ name: 'a.rlp', bytes }])), 250],
    ['a.rlp.bz2', (bytes) => execFileSync('bzip2', { input: bytes }), 100],
  ])('a flipped bit in archive %s never corrupts blocks silently', async (name, pack, runs) => {
    await findsEachBit(name, pack(blocks), runs);
  });
});
