import type { FileCompression } from '#core/chain/chain.ts';
import { NetworkName, NodeName, Slot } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { createChainRuntime } from '#features/backup/runtime/chain.ts';
import { openChainSource } from '#protocols/ethereum/nodes/open-chain-source.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import type { Keys } from '../sets/toy-sets.ts';
import { loadBuiltWorkflow } from '../workflows.ts';
import type { GethNode } from './geth.ts';

const NETWORK = NetworkName.parse('acme');
const clock = { now: () => new Date() };

export interface ChainBackup {
  readonly vault: Vault;
  readonly keys: Keys;
  readonly node: string;
  readonly slot: string;
  readonly compression: FileCompression;
  readonly blocksPerFile: number;
}

/** Runs the real chain workflow once against real nodes. The first node is the monitor, and all must agree. */
export async function backUpChain(nodes: readonly GethNode[], backup: ChainBackup) {
  const { vault, keys, node, slot, compression, blocksPerFile } = backup;
  await initOrAssertVaultNetwork(vault, NETWORK);
  const addresses = nodes.map(({ url }, n) => ({ name: `signer-${n}`, url }));
  const [monitor] = addresses;
  if (monitor === undefined) throw new Error('a chain needs a node');
  const source = await openChainSource(
    {
      client: 'geth',
      monitor,
      validators: addresses,
      agreement: 'all',
      confirmations: 0,
      blocksPerFile,
      compression,
    },
    clock,
  );
  const workflow = createChainRuntime(loadBuiltWorkflow('chain'), {
    vault,
    clock,
    signer: keys.signer,
    isHolderGone: () => false,
    openChain: async () => source,
    blocksPerFile: () => blocksPerFile,
  });
  return workflow(
    {
      network: NETWORK,
      node: NodeName.parse(node),
      protocol: 'ethereum',
      slot: Slot.parse(slot),
      reason: 'manual',
    },
    { executionId: 'test' },
  );
}
