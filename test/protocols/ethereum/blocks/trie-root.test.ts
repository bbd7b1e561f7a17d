import { MerklePatriciaTrie } from '@ethereumjs/mpt';
import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { computeTrieRoot } from '#protocols/ethereum/blocks/trie-root.ts';

describe('the root of a trie', () => {
  test('a Merkle tree’s root hash matches the EthereumJS library for any keys of equal length, also repeated ones', async () => {
    const keccak = await createKeccak256();
    const key = fc.uint8Array({ minLength: 3, maxLength: 3, max: 3 });
    const entries = fc.array(fc.record({ key, value: fc.uint8Array({ minLength: 1, maxLength: 40 }) }), {
      maxLength: 30,
    });
    await fc.assert(
      fc.property(entries, async (all) => {
        const trie = new MerklePatriciaTrie();
        for (const each of all) await trie.put(each.key, each.value);
        expect(Buffer.from(computeTrieRoot(all, keccak)).toString('hex')).toBe(
          Buffer.from(trie.root()).toString('hex'),
        );
      }),
      { numRuns: 60 },
    );
  });
});
