import { type Input, RLP } from '@ethereumjs/rlp';
import { beforeAll, describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { createKeccak256, type Keccak } from '#protocols/ethereum/blocks/keccak.ts';
import { countKeyNibbles, getKeyNibble, toItemIndexFromKeyOrder } from '#protocols/ethereum/blocks/list-keys.ts';
import { createListRootHasher, type ListRoot } from '#protocols/ethereum/blocks/list-root.ts';
import { readItemOffsets } from '#protocols/ethereum/blocks/rlp.ts';
import { BlockDamaged } from '#protocols/ethereum/errors.ts';
import { computeReferenceListRoot } from '#test/support/chain/toy-chain.ts';

let keccak: Keccak;
let rootOf: ListRoot;
beforeAll(async () => {
  keccak = await createKeccak256();
  rootOf = createListRootHasher(keccak);
});

function ourRoot(items: readonly Input[]): Uint8Array {
  const list = RLP.encode([...items]);
  const into: number[] = [];
  return rootOf(list, into, readItemOffsets(list, 0, list.length, into));
}

/** Some so small that a leaf stands within its branch, some larger than a leaf is put together for. */
const one = fc.oneof(
  fc.uint8Array({ minLength: 1, maxLength: 40 }),
  fc.array(fc.uint8Array({ maxLength: 12 }), { maxLength: 4 }),
  fc.uint8Array({ minLength: 4000, maxLength: 4400 }),
  fc.array(fc.uint8Array({ minLength: 2000, maxLength: 2200 }), { minLength: 2, maxLength: 3 }),
);

describe('the root of a list', () => {
  test('the root hash of a block’s transaction list matches the EthereumJS library for items of any size', async () => {
    const items = fc.array(one, { maxLength: 40, size: 'max' });
    await fc.assert(
      fc.property(items, async (list) => expect(ourRoot(list)).toEqual(await computeReferenceListRoot(list))),
      { numRuns: 60 },
    );
  });

  test.each([0, 1, 2, 16, 17, 127, 128, 129, 255, 256, 257, 300, 4200])(
    'the Merkle root hash of a list of %i items matches that of the EthereumJS library',
    async (count) => {
      const list = Array.from({ length: count }, (_, n) => Uint8Array.of(2, n & 255, n >> 8, 1, 2, 3, 4));
      expect(Buffer.from(ourRoot(list))).toEqual(Buffer.from(await computeReferenceListRoot(list)));
    },
  );

  test('computing the Merkle root hash of a list fails if an item is empty', () => {
    expect(() => ourRoot([Uint8Array.of()])).toThrow(BlockDamaged);
  });
});

describe('the keys of a list', () => {
  const key = (index: number) =>
    Buffer.from(
      Array.from(
        { length: countKeyNibbles(index) / 2 },
        (_, at) => getKeyNibble(index, 2 * at) * 16 + getKeyNibble(index, 2 * at + 1),
      ),
    );

  test.each([0, 1, 127, 128, 255, 256, 65_535, 65_536, 16_777_215, 16_777_216])(
    'item %i of a list is stored in Ethereum’s Merkle tree under its RLP-encoded index',
    (index) => {
      expect(key(index)).toEqual(Buffer.from(RLP.encode(index)));
    },
  );

  test('a block’s transactions are visited once each, sorted by their keys in Ethereum’s Merkle tree', () => {
    for (const count of [1, 2, 127, 128, 129, 300]) {
      const order = Array.from({ length: count }, (_, position) => toItemIndexFromKeyOrder(position, count));
      expect(order.toSorted((a, b) => a - b)).toEqual(Array.from({ length: count }, (_, n) => n));
      expect(order.map(key).toSorted(Buffer.compare)).toEqual(order.map(key));
    }
  });
});
