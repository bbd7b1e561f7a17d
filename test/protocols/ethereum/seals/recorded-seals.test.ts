import { describe, expect, test } from '@jest/globals';
import { splitBlocks } from '#protocols/ethereum/blocks/split-blocks.ts';
import { verifySealedChain } from '#test/support/chain/sealed-chain.ts';
import { readFixture } from '#test/support/fixtures.ts';

const json = <T extends object>(name: string): T => JSON.parse(readFixture(`private-chains/${name}`).toString()) as T;

/** Real GoQuorum validators have sealed these. */
const CHAINS = [
  ['qbft', 'chain-node0.rlp', 138],
  ['qbft', 'chain-node1.rlp', 138],
  ['qbft', 'live-getBlockRlp-node0.rlp', 136],
  ['ibft', 'chain-node0.rlp', 139],
  ['ibft', 'chain-node1.rlp', 139],
] as const;

describe('validator signatures of recorded chains', () => {
  test.each(CHAINS)('the real chain %s/%s verifies, with 3 of 4 signatures per block', async (chain, file, last) => {
    const { problems, ranges } = await verifySealedChain(
      readFixture(`private-chains/${chain}/${file}`),
      json(`${chain}/genesis.json`),
    );
    const { validators } = json<{ validators: string[] }>(`${chain}/net.json`);
    expect(problems).toEqual([]);
    expect(ranges).toMatchObject([
      {
        from: 1,
        to: last,
        protocol: chain,
        quorum: 3,
        least: 3,
        most: 3,
        validators: validators.map((name) => name.toLowerCase()).toSorted(),
      },
    ]);
  });

  test.each(['qbft', 'ibft'])(
    'a %s chain exported without block 0 verifies against the validators in its genesis file',
    async (chain) => {
      const blocks: Uint8Array[] = [];
      const bytes = readFixture(`private-chains/${chain}/chain-node0.rlp`);
      for await (const block of splitBlocks(
        (async function* () {
          yield bytes;
        })(),
      ))
        blocks.push(block);
      // Clients take the validators from the extra data alone.
      const genesis = { ...json(`${chain}/genesis.json`), mixHash: undefined };
      const { problems, ranges } = await verifySealedChain(Buffer.concat(blocks.slice(1)), genesis);
      expect(problems).toEqual([]);
      expect(ranges).toMatchObject([{ from: 1, least: 3 }]);
    },
  );
});
