import type { CheckFinding } from '../../../core/checks/results.ts';
import { formatCount } from '../../../core/format-count.ts';
import type { NodePorts } from '../../fetched.ts';
import type { NodeCheck } from '../../ledger.ts';
import { listAddressesWithMinePermission } from '../chain.ts';
import { copyNodeConfigWithEndpoint, readHandshakeAddresses, readNodeState } from '../fence/other-nodes.ts';
import { createWalletRpc, isNodeReachable, type WalletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { findOffChainStreams, joinFirstTenNames, listSubscribedStreamsAndAssets } from '../subscriptions.ts';
import { listWalletAddresses } from '../wallet.ts';
import { readWalletInfoUnlessDamaged } from '../wallet-lock.ts';
import { describeBackupStopsMinerRisk, describeNoPeer } from './risks.ts';

/** Checks that other nodes hold what a keys-only set omits: the chain and the off-chain items. */
export const peersCheck: NodeCheck<MultiChainNode> = {
  id: 'multichain-peers',
  title: 'MultiChain peers',
  run: async (node, ports) => {
    if (node.state !== undefined) return [];
    const rpc = await createWalletRpc(node, ports);
    const { peers } = await readHandshakeAddresses(rpc);
    if (peers.length === 0) return [{ level: 'warn', ...describeNoPeer(node.name) }];
    return [
      { level: 'ok', text: `${node.name}: ${formatCount(peers.length, 'peer')} can supply the chain after a restore` },
      ...(await warnOfUnreplicatedOffChainStreams(node, rpc, ports)),
    ];
  },
};

/** Short, because a user is waiting for `doctor`. */
const RPC_TIMEOUT_MS = 10_000;

async function warnOfUnreplicatedOffChainStreams(
  node: MultiChainNode,
  rpc: WalletRpc,
  ports: NodePorts,
): Promise<CheckFinding[]> {
  let unreplicated = await findOffChainStreams(rpc);
  const others = [node.standby, ...(node.peers ?? [])].filter((other) => other !== undefined);
  for (const other of others.filter(({ rpc: at }) => at !== node.rpc)) {
    if (unreplicated.length === 0) break;
    const otherRpc = await createWalletRpc(
      copyNodeConfigWithEndpoint(node, `the node at ${other.rpc}`, other),
      ports,
      RPC_TIMEOUT_MS,
    );
    if (!(await isNodeReachable(otherRpc))) continue;
    const { streams } = await listSubscribedStreamsAndAssets(otherRpc);
    unreplicated = unreplicated.filter(({ id }) => !streams.some(({ createtxid }) => createtxid === id));
  }
  if (unreplicated.length === 0) return [];
  const text = `${node.name} has off-chain items that are in no backup, in streams that no other configured node subscribes to: ${joinFirstTenNames(unreplicated)}`;
  const remedy = `Run \`multichain-cli ${node.blockchain} subscribe STREAM\` on another node, and name that one under \`peers\`.`;
  return [{ level: 'warn', text, remedy }];
}

/** Checks that the node accepts blocks, and that it mines if it is a miner. */
export const miningCheck: NodeCheck<MultiChainNode> = {
  id: 'multichain-mining',
  title: 'MultiChain mining',
  run: async (node, ports) => {
    const rpc = await createWalletRpc(node, ports);
    // `getinfo` fails on a damaged wallet, which `walletCheck` already reports.
    if ((await readWalletInfoUnlessDamaged(rpc)) === undefined) return [];
    const { isPaused, isFrozen } = await readNodeState(rpc);
    const listed = await listWalletAddresses(rpc);
    const miners = await listAddressesWithMinePermission(rpc);
    const ownedMiners = miners.filter((address) => listed.get(address)?.ismine === true);
    // With a standby, one of the two nodes must be paused. `standbyCheck` covers that case.
    const isAlone = node.standby === undefined || node.standby.rpc === node.rpc;
    const findings: CheckFinding[] = [];
    if (isFrozen) {
      const remedy = `Run \`multichain-cli ${node.blockchain} resume incoming\`.`;
      findings.push({ level: 'warn', text: `${node.name} accepts no blocks: \`incoming\` is paused`, remedy });
    }
    if (ownedMiners.length > 0 && isPaused && isAlone)
      findings.push(reportPausedMiner(node, ownedMiners.length === miners.length));
    if (ownedMiners.length > 0 && node.state !== undefined)
      findings.push({ level: 'warn', ...describeBackupStopsMinerRisk(node.name) });
    return findings;
  },
};

function reportPausedMiner({ name, blockchain }: MultiChainNode, isOnlyMiner: boolean): CheckFinding {
  const remedy = `When no other node has its keys or a longer chain, run \`multichain-cli ${blockchain} resume mining\`, and remove \`paused\` from its options.`;
  return isOnlyMiner
    ? {
        level: 'fail',
        text: `${name} is the only miner, and its mining is paused: no transaction is confirmed`,
        remedy,
      }
    : { level: 'warn', text: `${name} may mine, and its mining is paused: the other miners may wait for it`, remedy };
}
