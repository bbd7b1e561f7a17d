import type { NodeCheck, NodeFinding } from '../../ledger.ts';
import { compareChains, describeComparison } from '../chain.ts';
import { isOpen } from '../endpoint.ts';
import { describeTwin, type Risk } from '../health/risks.ts';
import { walletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { findMissingSubscriptions, joinNames, readSubscribed } from '../subscriptions.ts';
import { listAddresses } from '../wallet.ts';
import { greetingOf, otherNode, standbyName, stateOf } from './other-nodes.ts';
import {
  adviseBeforePause,
  adviseCatchUp,
  compared,
  findOwnMiners,
  listStandbyRisks,
  type Pair,
} from './sync-standby.ts';
import { findTwin } from './twin.ts';

/** One of the two is paused, and the other one can be replaced by it at any time. */
export const standbyCheck: NodeCheck<MultiChainNode> = {
  id: 'multichain-standby',
  title: 'MultiChain standby',
  run: async (node, ports) => {
    if (node.standby === undefined) return [];
    const name = standbyName(node);
    if (node.standby.rpc === node.rpc) {
      const remedy = 'Set up another node as `standby`, or remove that from the config.';
      return [{ level: 'warn', text: `${name} has taken over, and has no standby itself`, remedy }];
    }
    const from = await walletRpc(node, ports);
    const to = await walletRpc(otherNode(node, name, node.standby), ports);
    const pair = { node, from, to };
    const { isPaused, isFrozen } = await stateOf(to);
    const risks = isPaused ? [await findOwnMiners(pair), ...(await listStandbyRisks(pair))] : [];
    return [
      ...(isOpen(node.standby.rpc) ? [reportOpenRpc(name, node.standby.rpc)] : []),
      await checkSenders(pair, isPaused),
      isFrozen ? reportFrozen(node) : await checkBlocks(pair, ports.signal),
      ...risks.filter((risk) => risk !== undefined).map(toWarning),
      ...(await checkCopies(pair)),
    ];
  },
};

/** No other node that works has a key of this one, such as an old node that was started again after a restore. */
export const twinCheck: NodeCheck<MultiChainNode> = {
  id: 'multichain-twin',
  title: 'MultiChain keys in one node',
  run: async (node, ports) => {
    const rpc = await walletRpc(node, ports);
    const own = [...(await listAddresses(rpc)).values()].filter(({ ismine }) => ismine).map(({ address }) => address);
    const twin = await findTwin(node, await greetingOf(rpc), new Set(own), ports);
    return twin === undefined ? [] : [{ level: 'fail', ...describeTwin(node.name, twin) }];
  },
};

const toWarning = (risk: Risk): NodeFinding => ({ level: 'warn', ...risk });

const reportOpenRpc = (standby: string, rpc: string): NodeFinding => ({
  level: 'warn',
  text: `private keys travel unencrypted to ${standby}, ${rpc}`,
  remedy: 'Put TLS in front of its JSON-RPC, or reach it through a tunnel.',
});

async function checkSenders(pair: Pair, isPaused: boolean): Promise<NodeFinding> {
  const { node, from } = pair;
  const { isPaused: isOff } = await stateOf(from);
  const { name, blockchain } = node;
  const standby = standbyName(node);
  if (!isPaused && !isOff) {
    const text = `${name} and ${standby} are both unpaused: with the same keys, they can spend the same assets twice`;
    const remedy = `${await adviseBeforePause(pair)}Pause the one that must not send: \`multichain-cli ${blockchain} pause mining\`. Write paused=4 into its multichain.conf.`;
    return { level: 'fail', text, remedy };
  }
  if (isPaused && isOff) {
    const remedy = `Resume the one that is to send, when it has every block: \`multichain-cli ${blockchain} resume mining\`.`;
    return { level: 'warn', text: `${name} and ${standby} are both paused: neither may send or mine`, remedy };
  }
  return {
    level: 'ok',
    text: isPaused
      ? `${standby} is paused, and ${name} is not`
      : `${name} is paused, and ${standby} is not: it has taken over`,
  };
}

const reportFrozen = (node: MultiChainNode): NodeFinding => ({
  level: 'fail',
  text: `${standbyName(node)} takes no blocks, because \`incoming\` is paused: it falls behind, and must not take over`,
  remedy: `Run \`multichain-cli ${node.blockchain} resume incoming\` there. Start it with paused=4 and autocombinemaxinputs=0 in its multichain.conf.`,
});

async function checkBlocks({ node, from, to }: Pair, signal: AbortSignal): Promise<NodeFinding> {
  const comparison = await compareChains(to, from, signal);
  const text = describeComparison(standbyName(node), node.name, comparison);
  if (comparison.state === 'level') return { level: 'ok', text };
  return { level: 'fail', text, remedy: `Do not let it take over. ${adviseCatchUp(comparison)}` };
}

async function checkCopies({ node, from, to }: Pair): Promise<NodeFinding[]> {
  const { lacking } = await compared(from, to);
  const { known, unknown } = await findMissingSubscriptions(to, await readSubscribed(from));
  const subscriptions = [...known, ...unknown];
  const remedy = `Run \`ledgerhold multichain sync-standby --node ${node.name}\`, and again after each new address or subscription.`;
  return [
    ...(lacking.length === 0 ? [] : [`${lacking.length} addresses, such as ${lacking[0]?.address}`]),
    ...(subscriptions.length === 0 ? [] : [`the subscriptions to ${joinNames(subscriptions)}`]),
  ].map((what) => ({ level: 'warn', text: `${standbyName(node)} lacks ${what}`, remedy }));
}
