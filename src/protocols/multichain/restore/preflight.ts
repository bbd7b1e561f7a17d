import * as z from 'zod';
import type { NodePorts } from '../../fetched.ts';
import {
  compareChains,
  describeComparison,
  listMiners,
  locateBlock,
  pollBriefly,
  readTip,
  selectMiners,
} from '../chain.ts';
import { ChainParameters, type KeysDocument } from '../document.ts';
import { KeysOfOtherNode, OtherChain, WalletLocked } from '../errors.ts';
import { otherNode, standbyName, stateOf } from '../fence/other-nodes.ts';
import { describeClearKeys, describeStoppedMiner, formatRisk, type Risk } from '../health/risks.ts';
import { isAnswering, type WalletRpc, walletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { isEncrypted, isLocked, readWalletInfo } from '../wallet-lock.ts';
import { SetBlockMissing, SurvivorAhead, SurvivorForked } from './errors.ts';

export interface Preflight {
  /** Whether one of the set's keys may make blocks. */
  readonly canMine: boolean;
  /** Why a longer chain may exist elsewhere, one clause each. Empty if the node is level with every node that it knows of. */
  readonly doubts: readonly string[];
  readonly warnings: readonly string[];
}

/**
 * Checks that a node may get the keys of a set, and changes nothing. Rejects with `KeysOfOtherNode`, `OtherChain`,
 * `WalletLocked`, `SetBlockMissing`, `SurvivorAhead` or `SurvivorForked`.
 */
export async function preflightRestore(node: MultiChainNode, set: KeysDocument, ports: NodePorts): Promise<Preflight> {
  const held = new Set(set.keys.map(({ address }) => address));
  const absent = (node.addresses ?? []).filter((address) => !held.has(address));
  if (absent.length > 0) throw new KeysOfOtherNode(node.name, absent);
  const rpc = await walletRpc(node, ports);
  const parameters = await rpc.call('getblockchainparams', [], ChainParameters);
  if (parameters['genesis-hash'] !== set.parameters['genesis-hash']) {
    throw new OtherChain(node.name, set.parameters['chain-name']);
  }
  const wallet = await readWalletInfo(rpc);
  if (isLocked(wallet) && node.walletPassphrase === undefined) throw new WalletLocked(node.name);
  const doubts = [
    ...(await checkSetBlock(node, rpc, set, ports)),
    ...(await checkConnectedPeers(node, rpc, ports)),
    ...(await checkConfiguredNodes(node, rpc, ports)),
  ];
  const miners = [...selectMiners(set.permissions), ...(await listMiners(rpc))];
  const canMine = parameters['anyone-can-mine'] === true || miners.some((address) => held.has(address));
  // A damaged wallet does not say whether it is encrypted.
  const wasEncrypted =
    isEncrypted(set.wallet) || (set.wallet.keypoolsize === undefined && node.walletPassphrase !== undefined);
  const warnings = [
    ...(wasEncrypted && !isEncrypted(wallet)
      ? [describeClearKeys('the old node', 'the new node', node.blockchain)]
      : []),
    ...(canMine && doubts.length > 0 ? [describeDoubts(node.name, doubts)] : []),
    ...(canMine && node.state !== undefined ? [describeStoppedMiner(node.name)] : []),
  ].map(formatRisk);
  return { canMine, doubts, warnings };
}

const describeDoubts = (node: string, doubts: readonly string[]): Risk => ({
  text: `a longer chain than that of ${node} may exist: ${doubts.join('; ')}`,
  remedy: 'The restore pauses its mining, and says when to resume it.',
});

async function checkSetBlock(
  node: MultiChainNode,
  rpc: WalletRpc,
  { lastBlock }: KeysDocument,
  { signal }: NodePorts,
): Promise<string[]> {
  const isGivenUp = node.lostBlock === lastBlock.hash;
  const locate = () => locateBlock(rpc, lastBlock);
  const place = await pollBriefly(signal, locate, (found) => found === 'present' || isGivenUp);
  if (place === 'present') return [];
  if (isGivenUp) return [`it lacks block ${lastBlock.height} of the set`];
  const found = place === 'forked' ? place : (await readTip(rpc)).height;
  throw new SetBlockMissing(node.name, node.blockchain, lastBlock, found);
}

/**
 * `startingheight`: of the peer when it connected, and -1 until it has said so. `synced_headers`: its newest block that this node
 * has heard of.
 */
const Peer = z.looseObject({ startingheight: z.int().default(0), synced_headers: z.int().default(-1) });

async function checkConnectedPeers(node: MultiChainNode, rpc: WalletRpc, { signal }: NodePorts): Promise<string[]> {
  const peers = (await rpc.call('getpeerinfo', [], z.array(Peer))).filter((peer) => peer.startingheight >= 0);
  if (peers.length === 0) return ['it has no peer'];
  const otherHeight = Math.max(...peers.flatMap((peer) => [peer.startingheight, peer.synced_headers]));
  const readHeight = async () => (await readTip(rpc)).height;
  const height = await pollBriefly(signal, readHeight, (found) => found >= otherHeight);
  if (height < otherHeight) {
    const comparison = describeComparison(node.name, 'one of its peers', { state: 'behind', height, otherHeight });
    throw new SurvivorAhead(comparison, node.blockchain);
  }
  return (await stateOf(rpc)).isFrozen ? ['it takes no blocks while `incoming` is paused'] : [];
}

/** A node that should be running answers at once. */
const ANSWER_MS = 10_000;

/** They may have survived without being connected to the new node. */
async function checkConfiguredNodes(node: MultiChainNode, rpc: WalletRpc, ports: NodePorts): Promise<string[]> {
  const old = node.replaces && otherNode(node, 'the old node', node.replaces);
  const others = [
    ...(old === undefined ? [] : [old]),
    ...(node.peers ?? []).map((peer) => otherNode(node, `the peer at ${peer.rpc}`, peer)),
    ...(node.standby === undefined ? [] : [otherNode(node, standbyName(node), node.standby)]),
  ].filter((other) => other.rpc !== node.rpc);
  const doubts: string[] = [];
  for (const other of others) {
    const there = await walletRpc(other, ports, ANSWER_MS);
    if (!(await isAnswering(there))) {
      if (other !== old) doubts.push(`${other.name} does not answer`);
      continue;
    }
    const comparison = await compareChains(rpc, there, ports.signal);
    if (comparison.state === 'level') continue;
    const text = describeComparison(node.name, other.name, comparison);
    throw comparison.state === 'forked' ? new SurvivorForked(text) : new SurvivorAhead(text, node.blockchain);
  }
  return doubts;
}
