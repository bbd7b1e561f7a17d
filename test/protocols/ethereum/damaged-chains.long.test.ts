import { RLP } from '@ethereumjs/rlp';
import { beforeAll, describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { createKeccak256, type Keccak } from '#protocols/ethereum/blocks/keccak.ts';
import {
  buildIbft2Seal,
  buildIbftSeal,
  buildPlainSeal,
  buildQbftSeal,
  buildToyChain,
  buildToyTransactions,
  type Seal,
  type ToyBlock,
  type ToyChain,
} from '../../support/chain/toy-chain.ts';
import { verifyBytes } from '../../support/chain/verify-blocks.ts';
import { IS_LONG_RUN } from '../../support/seeds.ts';

const ommer = RLP.decode(RLP.encode([1, 2, 3]));
/** Every form that a block has: no body, transactions of each form, ommers, withdrawals, later fields. */
const BLOCKS: readonly ToyBlock[] = [
  {},
  { transactions: buildToyTransactions(5) },
  { ommers: [ommer] },
  { transactions: buildToyTransactions(40), withdrawals: [[1, 2, new Uint8Array(20), 3]] },
  { withdrawals: [], fields: [1, 2, new Uint8Array(32), new Uint8Array(32)] },
  { transactions: buildToyTransactions(1) },
];

let keccak: Keccak;
let chain: ToyChain;
let file: Buffer;
beforeAll(async () => {
  keccak = await createKeccak256();
  chain = await buildToyChain(BLOCKS);
  file = Buffer.concat(chain.blocks);
});

const verify = (...parts: Uint8Array[]) => verifyBytes(Buffer.concat(parts), keccak);
const without = (...left: number[]) => chain.blocks.filter((_, at) => !left.includes(at));
const startOf = (block: number) => chain.blocks.slice(0, block).reduce((sum, { length }) => sum + length, 0);

describe('a file of blocks', () => {
  test('an intact chain verifies, and its first and last block are reported', () => {
    expect(verify(file)).toMatchObject({
      blocks: 6,
      transactions: 46,
      rules: { keccak: 6 },
      unchecked: 0,
      problems: [],
      first: { number: 0, hash: chain.hashes[0], parentHash: `0x${'00'.repeat(32)}` },
      last: { number: 5, hash: chain.hashes[5] },
    });
  });

  test('verifying a block file gives the same result however the stream is split', () => {
    const whole = verify(file);
    for (const piece of [1, 2, 7, 600, 4096]) expect(verifyBytes(file, keccak, 'auto', piece)).toEqual(whole);
  });

  test.each([
    ['in its middle', (at: number) => startOf(3) + at],
    ['in its last block', (at: number) => startOf(5) + at],
  ])('a block file cut %s is reported as damaged, with the block’s offset', (_where, cutAt) => {
    for (const at of [1, 2, 3, 100]) {
      const { problems, last } = verify(file.subarray(0, cutAt(at)));
      const text = expect.stringMatching(new RegExp(`^byte ${cutAt(0)}: the file ends inside a block`)) as unknown;
      expect(problems).toEqual([{ error: 'ChainFileDamaged', text }]);
      expect(last).toMatchObject({ number: cutAt(0) === startOf(3) ? 2 : 4 });
    }
  });

  test('verifying a block file with a missing block reports the first block after the gap', () => {
    expect(verify(...without(3)).problems).toEqual([
      { error: 'ChainBroken', text: 'block 4 follows block 2', block: 4, offset: startOf(3) },
    ]);
  });

  test('swapped blocks in a block file are each reported', () => {
    const [a, b, c, d, e, f] = chain.blocks as [Uint8Array, Uint8Array, Uint8Array, Uint8Array, Uint8Array, Uint8Array];
    const { problems } = verify(a, b, d, c, e, f);
    expect(problems.map(({ error, block }) => [error, block])).toEqual([
      ['ChainBroken', 3],
      ['ChainBroken', 2],
      ['ChainBroken', 4],
    ]);
  });

  test('a block from another chain fails verification, and so does the block after it', async () => {
    const other = await buildToyChain(BLOCKS.map((block, at) => (at === 1 ? { ...block, fields: [9] } : block)));
    const { problems } = verify(...chain.blocks.map((block, at) => (at === 3 ? (other.blocks[3] ?? block) : block)));
    expect(problems).toEqual([
      {
        error: 'ChainBroken',
        text: expect.stringMatching(/its parent is 0x\w+, but block 2 before it is 0x/),
        block: 3,
        offset: startOf(3),
      },
      { error: 'ChainBroken', text: expect.any(String), block: 4, offset: startOf(4) },
    ]);
  });

  test.each([
    ['garbage that is not an RLP list', Uint8Array.of(1, 2, 3)],
    ['zeros', new Uint8Array(1000)],
    ['an RLP list that is not a block', Uint8Array.of(0xc1, 0x01)],
    ['an RLP length larger than any block', Uint8Array.of(0xfb, 0xff, 0xff, 0xff, 0xff)],
    ['an RLP length larger than any file', Uint8Array.of(0xff, 1, 1, 1, 1, 1, 1, 1, 1)],
    ['half an RLP length prefix', Uint8Array.of(0xf9, 0x01)],
  ])('a block file followed by %s is reported as damaged there', (_what, garbage) => {
    const { problems } = verify(file, garbage);
    expect(problems).toHaveLength(1);
    expect(JSON.stringify(problems)).toContain(String(file.length));
  });

  test.each([
    ['transactions root', 1, 'toy transaction', (block: Uint8Array) => block.length - 30],
    ['ommers hash', 2, 'ommer', (block: Uint8Array) => block.length - 2],
    ['withdrawals root', 3, 'withdrawal', (block: Uint8Array) => block.length - 5],
  ])('verifying a block file reports a wrong %s if one bit of block %i’s %s is flipped', (what, number, _item, at) => {
    const { problems } = verify(flip(file, startOf(number) + at(chain.blocks[number] ?? file), 0));
    const text = expect.stringMatching(new RegExp(`^its ${what} is 0x\\w+, but its header says 0x`)) as unknown;
    expect(problems).toEqual([{ error: 'BlockDamaged', text, block: number, offset: startOf(number) }]);
  });

  test('an Ethereum block is reported as damaged if it lacks the withdrawals that its header declares', () => {
    const [header, ...body] = RLP.decode(chain.blocks[3] ?? file) as Uint8Array[];
    const short = RLP.encode([header ?? [], ...body.slice(0, 2)]);
    expect(verify(short).problems).toEqual([
      { error: 'BlockDamaged', text: 'its withdrawals are missing', block: 3, offset: 0 },
    ]);
  });

  test('verification accepts unknown block fields, and says how many were not checked', async () => {
    const { blocks } = await buildToyChain([{}, { withdrawals: [], more: [[1, 2], Uint8Array.of(3)] }]);
    expect(verify(...blocks)).toMatchObject({ blocks: 2, unchecked: 2, problems: [] });
  });

  test('block file verification lists the first 16 problems and counts the rest', () => {
    const { problems, moreProblems } = verify(...Array.from({ length: 30 }, () => chain.blocks[1] ?? file));
    expect([problems.length, moreProblems]).toEqual([16, 13]);
  });
});

const SEALS: readonly (readonly [string, (n: number) => Seal])[] = [
  ['ibft', () => buildIbftSeal()],
  ['qbft', (n) => buildQbftSeal(n % 2 === 0 ? undefined : Uint8Array.of(n))],
  ['ibft2', () => buildIbft2Seal()],
];

describe('a chain of the Istanbul family', () => {
  test.each(SEALS)('a chain of %s verifies, with its hashing scheme read from the headers', async (rule, seal) => {
    const { blocks, hashes } = await buildToyChain(
      BLOCKS.map((block, n) => ({ ...block, ...(n > 0 && { seal: seal(n) }) })),
    );
    const { problems, rules, last } = verify(...blocks);
    expect({ problems, rules, hash: last?.hash }).toEqual({
      problems: [],
      rules: { keccak: 1, [rule]: 5 },
      hash: hashes[5],
    });
  });

  test('a chain verifies even if its header hashing scheme changes between blocks', async () => {
    const seals = [undefined, buildIbftSeal(), buildIbftSeal(), buildQbftSeal(), buildIbft2Seal(), undefined];
    const blocks = BLOCKS.map((block, at) => ({ ...block, ...(seals[at] && { seal: seals[at] }) }));
    const { problems, rules } = verify(...(await buildToyChain(blocks)).blocks);
    expect({ problems, rules }).toEqual({ problems: [], rules: { keccak: 2, ibft: 2, qbft: 1, ibft2: 1 } });
  });

  test('a QBFT genesis block passes verification whether its hash includes validator signatures or not', async () => {
    const sealed = buildQbftSeal();
    for (const genesis of [sealed, { ...sealed, hashed: sealed.extra }]) {
      const { blocks, hashes } = await buildToyChain([{ seal: genesis }, { seal: buildQbftSeal() }]);
      expect(verify(...blocks)).toMatchObject({ problems: [], first: { hash: hashes[0] } });
    }
  });

  test('a QBFT chain verifies even if a block’s consensus round number is four bytes long', async () => {
    const { blocks } = await buildToyChain([
      {},
      { seal: buildQbftSeal(Uint8Array.of(1, 0, 0, 0)) },
      { seal: buildQbftSeal() },
    ]);
    expect(verify(...blocks)).toMatchObject({ problems: [], rules: { keccak: 1, qbft: 2 } });
  });

  test('a block’s hash cannot be verified if its header’s consensus data has an unknown format', async () => {
    const strange = { ...buildQbftSeal(), extra: RLP.encode([new Uint8Array(32), [], [], 1, [], 6]) };
    const { blocks } = await buildToyChain([{}, { seal: strange }, {}]);
    expect(verify(...blocks).problems).toMatchObject([{ error: 'HashRuleUnclear', block: 2 }]);
    const trailing = { ...buildIbftSeal(), extra: Buffer.concat([buildIbftSeal().extra, Uint8Array.of(1, 2, 3)]) };
    // GoQuorum hashes such a header as it lies; then the next block says so.
    const plain = await buildToyChain([{}, { seal: { ...trailing, hashed: trailing.extra } }, {}]);
    expect(verify(...plain.blocks).problems).toEqual([]);
  });
});

describe('one flipped bit in a chain file', () => {
  /** The bytes of a file that no hash commits to: what a block's rule drops, and the last header, which nobody names. */
  function looseBytes(blocks: readonly Uint8Array[], seals: readonly (Seal | undefined)[]): (at: number) => boolean {
    const ranges: [number, number][] = [];
    let start = 0;
    for (const [n, block] of blocks.entries()) {
      const { extra, loose } = seals[n] ?? buildPlainSeal();
      const end = start + Buffer.from(block).indexOf(extra) + extra.length;
      ranges.push(n === blocks.length - 1 ? [start, start + block.length] : [end - loose, end]);
      start += block.length;
    }
    return (at) => ranges.some(([from, to]) => at >= from && at < to);
  }

  test.each([['keccak', undefined] as const, ...SEALS])(
    'verifying a %s chain detects a flipped bit in any data covered by the hash chain',
    async (_rule, seal) => {
      const seals = BLOCKS.map((_, n) => (n === 0 ? undefined : seal?.(n)));
      const { blocks } = await buildToyChain(
        BLOCKS.map((block, n) => ({ ...block, ...(seals[n] && { seal: seals[n] }) })),
      );
      const bytes = Buffer.concat(blocks);
      const isLoose = looseBytes(blocks, seals);
      const committed = fc.nat(bytes.length - 1).filter((at) => !isLoose(at));
      await fc.assert(
        fc.property(committed, fc.nat(7), (at, bit) => {
          expect(verifyBytes(flip(bytes, at, bit), keccak).problems).not.toEqual([]);
        }),
        { numRuns: IS_LONG_RUN ? 1500 : 300 },
      );
    },
  );

  // Its list would be hashed as the string that it was.
  test('a flipped bit that changes the data type of a block header field is reported as damage', async () => {
    const seal = buildIbftSeal();
    const { blocks } = await buildToyChain([{}, { seal }, { seal }]);
    const at = (blocks[0]?.length ?? 0) + Buffer.from(blocks[1] ?? file).indexOf(seal.extra) - 3;
    const { problems } = verifyBytes(flip(Buffer.concat(blocks), at, 6), keccak);
    expect(problems).toMatchObject([{ error: 'BlockDamaged', text: 'field 13 of its header is a list', block: 1 }]);
  });

  test('the block hash check alone does not detect a corrupt QBFT validator signature', async () => {
    const seal = buildQbftSeal();
    const { blocks } = await buildToyChain([{}, { seal }, { seal }]);
    const at = (blocks[0]?.length ?? 0) + Buffer.from(blocks[1] ?? file).indexOf(seal.extra) + seal.extra.length - 10;
    expect(verifyBytes(flip(Buffer.concat(blocks), at, 3), keccak).problems).toEqual([]);
  });

  test('a flipped bit in a file’s last block header passes verification, but changes the final block hash', () => {
    const stateRoot = startOf(5) + 100;
    const flipped = verifyBytes(flip(file, stateRoot, 0), keccak);
    expect(flipped.problems).toEqual([]);
    expect(flipped.last?.hash).not.toBe(chain.hashes[5]);
  });
});

function flip(bytes: Uint8Array, at: number, bit: number): Buffer {
  const flipped = Buffer.from(bytes);
  flipped[at] = (flipped[at] ?? 0) ^ (1 << bit);
  return flipped;
}
