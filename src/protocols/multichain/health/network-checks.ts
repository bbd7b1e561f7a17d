import type { NodePorts } from '../../fetched.ts';
import type { NodeCheck, NodeFinding } from '../../ledger.ts';
import { listMiners } from '../chain.ts';
import { greetingOf, otherNode, stateOf } from '../fence/other-nodes.ts';
import { isAnswering, type WalletRpc, walletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { findOffChainStreams, joinNames, readSubscribed } from '../subscriptions.ts';
import { listAddresses } from '../wallet.ts';
import { readWalletInfo } from '../wallet-lock.ts';
import { describeNoPeer, describeStoppedMiner } from './risks.ts';

/** What a set of keys leaves out is on another node. */
export const peersCheck: NodeCheck<MultiChainNode> = {
  id: 'multichain-peers',
  title: 'MultiChain peers',
  run: async (node, ports) => {
    if (node.state !== undefined) return [];
    const rpc = await walletRpc(node, ports);
    const { peers } = await greetingOf(rpc);
    if (peers.length === 0) return [{ level: 'warn', ...describeNoPeer(node.name) }];
    return [
      { level: 'ok', text: `${node.name}: peers that can give the chain back: ${peers.length}` },
      ...(await checkOffChainItems(node, rpc, ports)),
    ];
  },
};

/** Somebody waits in front of `doctor`. */
const ANSWER_MS = 10_000;

async function checkOffChainItems(node: MultiChainNode, rpc: WalletRpc, ports: NodePorts): Promise<NodeFinding[]> {
  let alone = await findOffChainStreams(rpc);
  const others = [node.standby, ...(node.peers ?? [])].filter((other) => other !== undefined);
  for (const other of others.filter(({ rpc: at }) => at !== node.rpc)) {
    if (alone.length === 0) break;
    const there = await walletRpc(otherNode(node, `the node at ${other.rpc}`, other), ports, ANSWER_MS);
    if (!(await isAnswering(there))) continue;
    const { streams } = await readSubscribed(there);
    alone = alone.filter(({ id }) => !streams.some(({ createtxid }) => createtxid === id));
  }
  if (alone.length === 0) return [];
  const text = `${node.name} has off-chain items that no set holds, and no node of the config subscribes to: in ${joinNames(alone)}`;
  const remedy = `Run \`multichain-cli ${node.blockchain} subscribe STREAM\` on another node, and name that one under \`peers\`.`;
  return [{ level: 'warn', text, remedy }];
}

/** The node takes blocks, and makes them if it is a miner. */
export const miningCheck: NodeCheck<MultiChainNode> = {
  id: 'multichain-mining',
  title: 'MultiChain mining',
  run: async (node, ports) => {
    const rpc = await walletRpc(node, ports);
    // The wallet's check reports it, and `getinfo` fails.
    if ((await readWalletInfo(rpc)) === undefined) return [];
    const { isPaused, isFrozen } = await stateOf(rpc);
    const listed = await listAddresses(rpc);
    const miners = await listMiners(rpc);
    const own = miners.filter((address) => listed.get(address)?.ismine === true);
    // With a standby, one of the two must be paused: its check says which.
    const isAlone = node.standby === undefined || node.standby.rpc === node.rpc;
    const findings: NodeFinding[] = [];
    if (isFrozen) {
      const remedy = `Run \`multichain-cli ${node.blockchain} resume incoming\`.`;
      findings.push({ level: 'warn', text: `${node.name} takes no blocks: \`incoming\` is paused`, remedy });
    }
    if (own.length > 0 && isPaused && isAlone) findings.push(reportPausedMiner(node, own.length === miners.length));
    if (own.length > 0 && node.state !== undefined)
      findings.push({ level: 'warn', ...describeStoppedMiner(node.name) });
    return findings;
  },
};

function reportPausedMiner({ name, blockchain }: MultiChainNode, isOnlyMiner: boolean): NodeFinding {
  const remedy = `When no other node has its keys or a longer chain, run \`multichain-cli ${blockchain} resume mining\`, and remove \`paused\` from its options.`;
  return isOnlyMiner
    ? {
        level: 'fail',
        text: `${name} is the only miner, and its mining is paused: no transaction is confirmed`,
        remedy,
      }
    : { level: 'warn', text: `${name} may mine, and its mining is paused: the other miners may wait for it`, remedy };
}
