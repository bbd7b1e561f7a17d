import { expect, test } from '@jest/globals';
import type { StoredState } from '#core/chain/stored-state.ts';
import { explainPassingOver, findFittingBlock, findStateObstacle } from '#ledgers/ethereum/restore/state-source.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { createHistoryRunner } from '#test/support/chain/toy-history.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';

const NEEDS = { database: 'geth', needsPrivateState: false };

/** Only the fields that decide whether a state fits. */
const buildState = (number: number, hash: string | undefined) =>
  ({ database: 'geth', lacksPrivateState: false, head: { number, hash } }) as StoredState;

test('a stored state is used only if its newest block is the one that the backup has at that height', async () => {
  const vault = new MemoryVault();
  const runner = await createHistoryRunner({ vault, keys: generateKeys(), network: 'acme', now: () => new Date(0) }, 6);
  await runner.run('one');
  const history = { vault, records: await runner.records() };
  const { hashes } = runner.node.chain;
  const otherHash = `0x${'ab'.repeat(32)}`;
  // A record names the hashes of its first and last block. Those between are read from the file.
  for (const number of [2, 5]) {
    expect(await explainPassingOver(buildState(number, hashes[number]), history, NEEDS)).toBeUndefined();
    expect(await findStateObstacle(buildState(number, otherHash), history, NEEDS)).toMatchObject({
      isOfOtherBranch: true,
    });
  }
  const found = [buildState(5, otherHash), buildState(3, hashes[3])].map((state) => ({ vault, key: 'any', state }));
  expect(await findFittingBlock(found, history, NEEDS)).toBe(3);
});
