import { sealBlock } from './blocks.ts';
import { listStoredBlocks, readHead } from './chain.ts';
import { countQuorum, detectEngine, resolvePeriod, resolveSettings, resolveValidators } from './rules.ts';
import { download, findPeers, offerBlocks, type RunningNode, selectTransactions } from './running-node.ts';

/** With fewer than five peers GoQuorum begins to sync only after so long (`forceSyncCycle` in `eth/sync.go`). */
const SYNC_DELAY_SECONDS = 10;

/** One second of QBFT or IBFT: nodes sync, and each quorum of validators that share a head may commit a block. */
export async function stepBft(nodes: readonly RunningNode[], now: number): Promise<void> {
  for (const node of nodes.filter(({ startedAt }) => now >= startedAt + SYNC_DELAY_SECONDS)) {
    for (const peer of findPeers(node, nodes)) {
      const own = node.isFastSyncing ? listStoredBlocks(node.database) : node.database.chain;
      if (peer.database.chain.length > own.length) download(node, peer);
    }
  }
  // The validators take turns.
  const turn = now % Math.max(1, nodes.length);
  for (const node of [...nodes.slice(turn), ...nodes.slice(0, turn)]) await propose(node, nodes, BigInt(now));
}

async function propose(node: RunningNode, nodes: readonly RunningNode[], timestamp: bigint): Promise<void> {
  const { chain } = node.database;
  const parent = readHead(chain);
  const validators = resolveValidators(node.rules, chain[0], parent);
  const audience = [node, ...findPeers(node, nodes)].filter(
    (each) => readHead(each.database.chain).hash === parent.hash,
  );
  const signers = audience.filter(
    ({ sealing, account, rules }) =>
      sealing === 'on' &&
      validators.includes(account.address) &&
      timestamp >= parent.timestamp + resolvePeriod(rules, parent.number + 1),
  );
  if (!signers.includes(node) || signers.length < countQuorum(validators)) return;
  const byContract = resolveSettings(node.rules.config, parent.number).validatorcontractaddress !== undefined;
  const block = await sealBlock(parent, {
    engine: detectEngine(node.rules.config),
    timestamp,
    transactions: selectTransactions(node, nodes),
    listed: byContract ? [] : validators,
    proposer: node.account,
    signers: signers.slice(0, countQuorum(validators)).map(({ account }) => account),
  });
  for (const each of audience) offerBlocks(each, [block]);
}
