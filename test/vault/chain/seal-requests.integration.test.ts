import { expect, test } from '@jest/globals';
import { ChainRun } from '#core/chain/chain.ts';
import { createChainRuntime } from '#features/backup/runtime/chain.ts';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { type Consensus, parseConsensus } from '#protocols/ethereum/seals/consensus.ts';
import { createSealRules } from '#protocols/ethereum/seals/seal-check.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { buildToyChain } from '../../support/chain/toy-chain.ts';
import { buildBranch, createToySource, extendChain, ToyNode } from '../../support/chain/toy-network.ts';
import { listTimesUpTo, NETWORK, writeChainRuns } from '../../support/growth/long-histories.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';
import { loadBuiltWorkflow } from '../../support/workflows.ts';

const NOW = new Date('2026-11-01T00:00:00Z');

/** The requests of the first backup with a genesis, and of the one after it. */
async function countRequests(runs: number): Promise<number[]> {
  const vault = new CountingVault();
  const keys = generateKeys();
  const node = new ToyNode('one', await buildToyChain(buildBranch(runs, 1)));
  await writeChainRuns({ vault, keys, node: 'chain' }, node.chain, listTimesUpTo(NOW, runs, 6));
  const sealRules = await createSealRules(await createKeccak256(), parseConsensus({ config: {} }) as Consensus);
  const workflow = createChainRuntime(loadBuiltWorkflow('chain'), {
    vault,
    clock: { now: () => NOW },
    signer: keys.signer,
    isHolderGone: () => false,
    openChain: async () => ({ ...createToySource(node), genesis: '{}', sealRules }),
    blocksPerFile: () => 10,
  });
  const counts: number[] = [];
  for (const slot of ['first', 'second']) {
    node.chain = await extendChain(node.chain, node.chain.blocks.length, buildBranch(1, 1));
    vault.requests = 0;
    const run = ChainRun.parse({ network: NETWORK, node: 'chain', protocol: 'ethereum', slot, reason: 'manual' });
    await workflow(run, { executionId: 'test' });
    counts.push(vault.requests);
  }
  return counts;
}

test('once a history is checked, ten times as much of it takes a backup at most 1.5 times the requests', async () => {
  const [, short = 0] = await countRequests(30);
  const [replay, long] = await countRequests(300);
  expect(replay).toBeGreaterThan(300);
  expect(long).toBeLessThanOrEqual(1.5 * short);
});
