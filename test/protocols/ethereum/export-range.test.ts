import { beforeAll, describe, expect, test } from '@jest/globals';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { splitBlocks } from '#protocols/ethereum/blocks/split-blocks.ts';
import { type ExpectedRange, verifyBlockStream, verifyRangeFile } from '#protocols/ethereum/export-range.ts';
import { buildQbftSeal, buildToyChain, type ToyChain } from '../../support/chain/toy-chain.ts';
import { buildBranch } from '../../support/chain/toy-network.ts';

let chain: ToyChain;
beforeAll(async () => {
  chain = await buildToyChain(buildBranch(10, 1));
});

const other = `0x${'9'.repeat(64)}`;

/** Blocks 2 to 5, as they are expected where nothing else is said; resolves to their bytes. */
async function through(changes: Partial<ExpectedRange> = {}, blocks = chain.blocks.slice(2, 6)) {
  const { hashes } = chain;
  const expected = { start: 2, end: 5, parentHash: hashes[1], endHash: hashes[5] ?? '', ...changes };
  const { bytes, getVerifiedRange } = verifyBlockStream(each(blocks), expected, await createKeccak256());
  const pieces: Uint8Array[] = [];
  for await (const piece of bytes) pieces.push(Uint8Array.from(piece));
  return { bytes: Buffer.concat(pieces), proven: getVerifiedRange() };
}

async function* each(blocks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* blocks;
}

describe('a range of blocks', () => {
  test('exported blocks pass verification even if each is read into the same memory buffer', async () => {
    const seal = buildQbftSeal();
    const { blocks, hashes } = await buildToyChain([{}, {}, {}].map(() => ({ seal: { ...seal, hashed: seal.extra } })));
    async function* reuseBuffer(): AsyncGenerator<Uint8Array> {
      const buffer = Buffer.alloc(2000);
      for (const block of blocks) yield buffer.fill(block).subarray(0, block.length);
    }
    const expected = { start: 0, end: 2, parentHash: undefined, endHash: hashes[2] ?? '' };
    expect(await verifyRangeFile(reuseBuffer(), expected, await createKeccak256())).toMatchObject({
      end: { number: 2 },
    });
    const copies = await Array.fromAsync(splitBlocks(reuseBuffer()));
    expect(Buffer.concat(copies)).toEqual(Buffer.concat(blocks));
  });

  test('an exported block range is written unchanged, and its first and last block are reported', async () => {
    const { bytes, proven } = await through();
    expect(bytes).toEqual(Buffer.concat(chain.blocks.slice(2, 6)));
    const { hashes } = chain;
    expect(proven.start).toEqual({ number: 2, hash: hashes[2], parentHash: hashes[1] });
    expect(proven.end).toEqual({ number: 5, hash: hashes[5], parentHash: hashes[4] });
  });

  test.each([
    ['that follows another block', { parentHash: other }, /block 2 follows .* but the block before it is 0x9999/],
    ['that ends with another block', { endHash: other }, /block 5 is .*, but the network says 0x9999/],
    ['that begins later', { start: 1 }, /the first block is 2, not 1/],
    ['that ends earlier', { end: 6 }, /the last block is 5, not 6/],
  ])('a block export fails if it is given an unexpected range of blocks: one %s', async (_, changes, message) => {
    await expect(through(changes)).rejects.toMatchObject({
      name: 'ChainBroken',
      message: expect.stringMatching(message),
    });
  });

  test('a block export fails with ChainBroken if a block is missing, repeated or out of order', async () => {
    const [two, three, four, five] = chain.blocks.slice(2, 6) as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
    for (const blocks of [[two, four, five], [two, three, three, four, five], [two, four, three, five], []]) {
      await expect(through({}, blocks)).rejects.toMatchObject({ name: 'ChainBroken' });
    }
  });
});
