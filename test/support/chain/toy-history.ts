import { type ChainRun, ConsensusStalled } from '#core/chain/chain.ts';
import { NetworkName, NodeName, Slot } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { type ChainRuntimePorts, type ChainWorkflowState, createChainRuntime } from '#features/backup/runtime/chain.ts';
import { getCanonicalRecords, readHistory } from '#vault/chain/history.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { generateKeys, type Keys } from '../sets/toy-sets.ts';
import { loadBuiltWorkflow } from '../workflows.ts';
import { buildToyChain } from './toy-chain.ts';
import { buildBranch, createToySource, ToyNode } from './toy-network.ts';

export const CHAIN_NODE = NodeName.parse('consortium');

export interface HistoryDeps<V extends Vault> {
  readonly vault: V;
  readonly keys: Keys;
  readonly network: string;
  readonly now: () => Date;
}

const buildChainRun = (network: string, slot: string): ChainRun => ({
  network: NetworkName.parse(network),
  node: CHAIN_NODE,
  protocol: 'ethereum',
  slot: Slot.parse(slot),
  reason: 'manual',
});

/** Creates a runner of the real chain workflow, for a vault and a toy node with `count` blocks. */
export async function createHistoryRunner<V extends Vault>(
  deps: HistoryDeps<V>,
  count: number,
  settings: Parameters<typeof createToySource>[1] = {},
) {
  const { vault, keys, network, now } = deps;
  const node = new ToyNode('monitor', await buildToyChain(buildBranch(count, 1)));
  const source = createToySource(node, { now: (): Date => ports.clock.now(), ...settings });
  const state = { stalled: false, doubted: false, validator: node };
  const agree: typeof source.agree = async (...args) => {
    if (state.stalled || (state.doubted && args[0] === args[1]))
      throw new ConsensusStalled('bank-a calls block 9 otherwise', 'Look at bank-a.');
    const [lowest, highest] = args;
    return source.agree(
      lowest,
      state.validator === node ? highest : Math.min(highest, await state.validator.fetchHead()),
    );
  };
  const queryValidators: typeof source.queryValidators = (block) =>
    createToySource(state.validator).queryValidators(block);
  let runs = 0;
  const ports: ChainRuntimePorts = {
    vault,
    clock: { now },
    signer: keys.signer,
    isHolderGone: (holder: string) => holder !== `run-${runs}`,
    openChain: async () => ({ ...source, agree, queryValidators }),
    blocksPerFile: () => source.blocksPerFile,
  };
  const workflow = createChainRuntime(loadBuiltWorkflow('chain'), ports);
  const run = (slot: string): Promise<ChainWorkflowState> => {
    runs += 1;
    return workflow(buildChainRun(network, slot), { executionId: `run-${runs}` });
  };
  return {
    /** A test may replace these: the steps read them at each call. */
    ports,
    keys,
    vault,
    node,
    run,
    /** From now on the validators agree on the last block of a range, but not when asked about a single block. */
    doubt: () => {
      state.doubted = true;
    },
    /** From now on the validator has no block after `head`. */
    freezeValidator: (head: number) => {
      const { blocks, hashes } = node.chain;
      state.validator = new ToyNode('bank-a', { blocks: blocks.slice(0, head + 1), hashes: hashes.slice(0, head + 1) });
    },
    /** From now on the validators agree on nothing. */
    stall: () => {
      state.stalled = true;
    },
    records: async () => getCanonicalRecords(await readHistory(vault, CHAIN_NODE)),
  };
}

/** `createHistoryRunner` with a new in-memory vault. */
export const createHistoryFixture = (count: number, settings: Parameters<typeof createToySource>[1] = {}) =>
  createHistoryRunner(
    {
      vault: new MemoryVault(),
      keys: generateKeys(),
      network: 'acme',
      now: () => new Date('2026-11-01T00:00:00Z'),
    },
    count,
    settings,
  );

export type HistoryFixture = Awaited<ReturnType<typeof createHistoryFixture>>;
