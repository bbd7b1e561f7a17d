import * as z from 'zod';
import { catchLedgerholdError } from '#core/errors.ts';
import type { NodePorts } from '../../contracts/fetched.ts';
import { isNodeAbsent } from '../../shared/answers.ts';
import {
  compareChainsWaitingForCatchUp,
  describeChainComparison,
  listAddressesWithMinePermission,
  pollBriefly,
  readTip,
  selectMiners,
} from '../chain.ts';
import { ChainParameters, type KeysDocument } from '../document.ts';
import { KeysOfOtherNode, OtherChain, WalletLocked, WrongChainName } from '../errors.ts';
import { copyNodeConfigWithEndpoint, formatStandbyName, readNodeState } from '../fence/other-nodes.ts';
import {
  describeBackupStopsMinerRisk,
  describeUnencryptedTargetWalletRisk,
  formatRisk,
  type Risk,
} from '../health/risks.ts';
import { createWalletRpc, type WalletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { isEncrypted, isWalletLocked, readWalletInfoUnlessDamaged } from '../wallet-lock.ts';
import { confirmReplacedBlocks, locateBackupBlock, type Witness } from './backup-block.ts';
import { SurvivorAhead, SurvivorForked } from './errors.ts';

export interface KeyRestorePreflight {
  /** Whether one of the set's keys may make blocks. */
  readonly canMine: boolean;
  /** Reasons why a longer chain may exist elsewhere. Empty if the node has caught up with every node it knows. */
  readonly chainWarnings: readonly string[];
  readonly warnings: readonly string[];
}

/**
 * Checks that a node may get the keys of a set, and changes nothing. Rejects with `KeysOfOtherNode`, `OtherChain`,
 * `WalletLocked`, `SetBlockMissing`, `SetBlocksReplaced`, `SurvivorAhead` or `SurvivorForked`.
 */
export async function preflightRestore(
  node: MultiChainNode,
  set: KeysDocument,
  ports: NodePorts,
): Promise<KeyRestorePreflight> {
  const held = new Set(set.keys.map(({ address }) => address));
  const absent = (node.addresses ?? []).filter((address) => !held.has(address));
  if (absent.length > 0) throw new KeysOfOtherNode(node.name, absent);
  const rpc = await createWalletRpc(node, ports);
  const parameters = await rpc.call('getblockchainparams', [], ChainParameters);
  if (parameters['genesis-hash'] !== set.parameters['genesis-hash']) {
    throw new OtherChain(node.name, set.parameters['chain-name']);
  }
  const wallet = await readWalletInfoUnlessDamaged(rpc);
  if (isWalletLocked(wallet) && node.walletPassphrase === undefined) throw new WalletLocked(node.name);

  const backupBlock = await locateBackupBlock(node, rpc, set, ports);
  const peerWarnings = await checkPeerHeights(node, rpc, ports);
  const { silent, witnesses } = await compareWithOtherNodes(node, rpc, ports);
  const replaced = backupBlock === 'replaced' ? [await confirmReplacedBlocks(node, rpc, set, witnesses)] : [];
  const chainWarnings = [
    ...(backupBlock === 'given-up' ? [`it lacks block ${set.lastBlock.height} of the backup`] : []),
    ...peerWarnings,
    ...silent.map((name) => `${name} does not answer`),
  ];

  const miners = [...selectMiners(set.permissions), ...(await listAddressesWithMinePermission(rpc))];
  const canMine = parameters['anyone-can-mine'] === true || miners.some((address) => held.has(address));
  // A damaged wallet does not say whether it is encrypted.
  const wasEncrypted =
    isEncrypted(set.wallet) || (set.wallet.keypoolsize === undefined && node.walletPassphrase !== undefined);
  const warnings = [
    ...replaced,
    ...(wasEncrypted && !isEncrypted(wallet)
      ? [describeUnencryptedTargetWalletRisk('the old node', 'the new node', node.blockchain)]
      : []),
    ...(canMine && chainWarnings.length > 0 ? [describeLongerChainRisk(node.name, chainWarnings)] : []),
    ...(canMine && node.state !== undefined ? [describeBackupStopsMinerRisk(node.name)] : []),
  ].map(formatRisk);
  return { canMine, chainWarnings, warnings };
}

const describeLongerChainRisk = (node: string, chainWarnings: readonly string[]): Risk => ({
  text: `a longer chain than that of ${node} may exist: ${chainWarnings.join('; ')}`,
  remedy: 'The restore pauses its mining, and says when to resume it.',
});

/**
 * `startingheight` is the peer's height when it connected, or -1 until it reports one. `synced_headers` is the peer's
 * newest block that this node knows of.
 */
const Peer = z.looseObject({ startingheight: z.int().default(0), synced_headers: z.int().default(-1) });

async function checkPeerHeights(node: MultiChainNode, rpc: WalletRpc, { signal }: NodePorts): Promise<string[]> {
  const peers = (await rpc.call('getpeerinfo', [], z.array(Peer))).filter((peer) => peer.startingheight >= 0);
  if (peers.length === 0) return ['it has no peer'];
  const otherHeight = Math.max(...peers.flatMap((peer) => [peer.startingheight, peer.synced_headers]));
  const readHeight = async () => (await readTip(rpc)).height;
  const height = await pollBriefly(signal, readHeight, (found) => found >= otherHeight);
  if (height < otherHeight) {
    const comparison = describeChainComparison(node.name, 'one of its peers', { state: 'behind', height, otherHeight });
    throw new SurvivorAhead(comparison, node.blockchain);
  }
  return (await readNodeState(rpc)).isFrozen ? ['it accepts no blocks while `incoming` is paused'] : [];
}

/** Short, because a running node responds immediately. */
const RPC_TIMEOUT_MS = 10_000;

/**
 * Compares the chain with the other nodes in the config, which may have survived without connecting to the new node.
 * Resolves to the peers and the standby, divided into those that answer and those that do not.
 */
async function compareWithOtherNodes(
  node: MultiChainNode,
  rpc: WalletRpc,
  ports: NodePorts,
): Promise<{ witnesses: Witness[]; silent: string[] }> {
  const old = node.replaces && copyNodeConfigWithEndpoint(node, 'the old node', node.replaces);
  const others = [
    ...(old === undefined ? [] : [old]),
    ...(node.peers ?? []).map((peer) => copyNodeConfigWithEndpoint(node, `the peer at ${peer.rpc}`, peer)),
    ...(node.standby === undefined ? [] : [copyNodeConfigWithEndpoint(node, formatStandbyName(node), node.standby)]),
  ].filter((other) => other.rpc !== node.rpc);

  const witnesses: Witness[] = [];
  const silent: string[] = [];
  for (const other of others) {
    const otherRpc = await createWalletRpc(other, ports, RPC_TIMEOUT_MS);
    const failure = await catchLedgerholdError(otherRpc.callOnce('getblockcount', []));
    if (failure !== undefined) {
      // The old node is expected to be gone. One that is there and fails may have the longer chain.
      const isGone = isNodeAbsent(failure) || failure instanceof WrongChainName;
      if (other !== old || !isGone) silent.push(other.name);
      continue;
    }
    if (other !== old) witnesses.push({ name: other.name, rpc: otherRpc });

    const comparison = await compareChainsWaitingForCatchUp(rpc, otherRpc, ports.signal);
    if (comparison.state === 'level') continue;
    const text = describeChainComparison(node.name, other.name, comparison);
    throw comparison.state === 'forked' ? new SurvivorForked(text) : new SurvivorAhead(text, node.blockchain);
  }
  return { witnesses, silent };
}
