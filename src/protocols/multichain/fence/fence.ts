import * as z from 'zod';
import { catchLedgerholdError, LedgerholdError } from '#core/errors.ts';
import type { FenceEvidence, OldNode } from '#core/restore/takeover.ts';
import { HostUnreachable, RequestTimedOut } from '#io/http/http-errors.ts';
import { RpcRefused } from '#io/http/json-rpc-errors.ts';
import type { NodeFence } from '../../contracts/fence.ts';
import type { NodePorts } from '../../contracts/fetched.ts';
import { isNodeAbsent } from '../../shared/answers.ts';
import { WrongChainName } from '../errors.ts';
import { createWalletRpc, type WalletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { callRpcForAddressGroups, listWalletAddresses } from '../wallet.ts';
import { readPauseStates } from './holders.ts';
import {
  copyNodeConfigWithEndpoint,
  formatStandbyName,
  type Handshakes,
  readHandshakeAddresses,
  readNodeState,
} from './other-nodes.ts';
import type { OtherNodeConfig } from './schema.ts';

/** One piece of evidence about a node that has the keys. `silenced`: the node runs, but is paused and may not send. */
interface FenceObservation {
  readonly state: 'gone' | 'silenced' | 'active' | 'unknown';
  readonly text: string;
}

/** A node that does not respond within this time counts as gone, if its peers confirm that. */
const RPC_TIMEOUT_MS = 10_000;

/**
 * The old node counts as fenced if it is unreachable and no peer is connected to it, or if it is paused and none of its
 * addresses may send. Peers drop their connection to a dead node after a minute.
 */
export const multichainFence: NodeFence<MultiChainNode> = {
  listKeyHolders: readPauseStates,
  inspect: async (node, old, ports) => {
    const rpc = await createWalletRpc(node, ports, RPC_TIMEOUT_MS);
    const own = await readHandshakeAddresses(rpc);
    const oldNodeObservation = await checkOldNodeIsFenced(node, old, rpc, own, ports);
    const others = [
      ...(await checkEarlierRestoreTargetIsFenced(node, old, rpc, ports)),
      ...(await checkStandbyIsPaused(node, ports)),
    ];
    // Skip the peers: they may still be connected to a node that is paused and may not send.
    if (oldNodeObservation.state === 'silenced') return combineObservations([oldNodeObservation, ...others]);
    const peers = await queryPeersAboutOldNode(node, old, own, ports);
    return combineObservations([
      oldNodeObservation,
      checkPeerListForOldNode(old, 'the new node', 0, own),
      ...peers,
      ...others,
    ]);
  },
  inspectBeforeStart: async (node, old, ports) => {
    const named = [node, node.replaces, node.standby].filter((each) => each !== undefined);
    const holders = new Map(named.map((each) => [each.rpc, each]));
    const unnamed = [old.at, old.heir].filter((at) => at !== undefined).filter((at) => !holders.has(at));
    return combineObservations([
      ...(await Promise.all([...holders.values()].map((each) => checkNodeRunsWithOldKey(node, each, old, ports)))),
      ...(await Promise.all(
        unnamed.map((at) =>
          probeUnconfiguredNode(at, `${at} may have the keys, and the config does not name it`, ports),
        ),
      )),
      ...(await queryPeersAboutOldNode(node, old, { identity: '', peers: [] }, ports)),
    ]);
  },
  pauseNewNode: async (node, old, ports) => {
    const rpc = await createWalletRpc(node, ports, RPC_TIMEOUT_MS);
    // The node at the old address may be the old node itself, which must not be paused.
    if (old.at === node.rpc || (await readHandshakeAddresses(rpc)).identity !== old.identity) return undefined;
    await rpc.callOnce('pause', ['mining']);
    if (!(await readNodeState(rpc)).isPaused) return undefined;
    return `the new node has the old one’s key already, so its mining is paused until the restore is done`;
  },
};

const openOtherNode = (node: MultiChainNode, name: string, other: OtherNodeConfig, ports: NodePorts) =>
  createWalletRpc(copyNodeConfigWithEndpoint(node, name, other), ports, RPC_TIMEOUT_MS);

function combineObservations(observations: readonly FenceObservation[]): FenceEvidence {
  const selectObservationTextsByState = (...states: FenceObservation['state'][]) =>
    observations.flatMap((each) => (states.includes(each.state) ? [each.text] : []));
  const active = selectObservationTextsByState('active');
  if (active.length > 0) return { state: 'active', seen: active, missing: [] };
  const missing = selectObservationTextsByState('unknown');
  return {
    state: missing.length === 0 ? 'fenced' : 'unproved',
    seen: selectObservationTextsByState('gone', 'silenced'),
    missing,
  };
}

/** The standby has the same keys as the node, and may have taken over. */
async function checkStandbyIsPaused(node: MultiChainNode, ports: NodePorts): Promise<FenceObservation[]> {
  if (node.standby === undefined || node.standby.rpc === node.rpc) return [];
  const name = formatStandbyName(node);
  try {
    const { isPaused } = await readNodeState(await openOtherNode(node, name, node.standby, ports));
    return [
      isPaused ? { state: 'silenced', text: `${name} is paused` } : { state: 'active', text: `${name} is not paused` },
    ];
  } catch (error) {
    if (isUnreachableError(error)) return [{ state: 'unknown', text: `${name} does not answer` }];
    throw error;
  }
}

/** Asks each peer if the old node is still connected. Discounts the new node, which may use the same address. */
async function queryPeersAboutOldNode(
  node: MultiChainNode,
  old: OldNode,
  newNodeHandshakes: Handshakes,
  ports: NodePorts,
): Promise<FenceObservation[]> {
  if (node.peers === undefined) {
    return [{ state: 'unknown', text: 'no `peers` in the config can say whether the old node is still connected' }];
  }
  return Promise.all(
    node.peers.map(async (peer): Promise<FenceObservation> => {
      const name = `the peer at ${peer.rpc}`;
      try {
        const handshakes = await readHandshakeAddresses(await openOtherNode(node, name, peer, ports));
        const newNodeConnectionCount =
          newNodeHandshakes.identity === old.identity
            ? newNodeHandshakes.peers.filter((each) => each === handshakes.identity).length
            : 0;
        return checkPeerListForOldNode(old, name, newNodeConnectionCount, handshakes);
      } catch (error) {
        if (isUnreachableError(error)) return { state: 'unknown', text: `${name} does not answer` };
        throw error;
      }
    }),
  );
}

/** The old node is connected if a peer has more connections from its address than the new node accounts for. */
function checkPeerListForOldNode(
  { identity }: OldNode,
  peerLabel: string,
  newNodeConnectionCount: number,
  { peers }: Handshakes,
): FenceObservation {
  if (peers.filter((each) => each === identity).length > newNodeConnectionCount) {
    return { state: 'active', text: `${peerLabel} is connected to the old node, ${identity}` };
  }
  return peers.includes(undefined)
    ? { state: 'unknown', text: `${peerLabel} cannot say who is connected to it: anyone can connect to this chain` }
    : { state: 'gone', text: `${peerLabel} is not connected to the old node, ${identity}` };
}

const isUnreachableError = (error: unknown): boolean =>
  error instanceof HostUnreachable || error instanceof RequestTimedOut;

/**
 * Inspects the node that received the keys in an earlier restore. That node has its own handshake address, so the peers
 * cannot tell whether it is gone.
 */
async function checkEarlierRestoreTargetIsFenced(
  node: MultiChainNode,
  old: OldNode,
  rpc: WalletRpc,
  ports: NodePorts,
): Promise<readonly FenceObservation[]> {
  const { heir } = old;
  if (heir === undefined || [old.at, node.rpc, node.standby?.rpc].includes(heir)) return [];
  const has = `the node at ${heir} received the same keys in an earlier restore`;
  const named = findConfiguredNode(node, heir);
  if (named === undefined) {
    return [await probeUnconfiguredNode(heir, `${has}, and \`replaces\` in the config does not name it`, ports)];
  }
  const observation = await checkReplacedNodeCanSend(node, named, old, rpc, ports);
  return [observation ?? { state: 'unknown', text: `${has}, and does not answer` }];
}

/** Checks whether a node in the config is running with the old node's key. */
async function checkNodeRunsWithOldKey(
  node: MultiChainNode,
  holder: OtherNodeConfig,
  old: OldNode,
  ports: NodePorts,
): Promise<FenceObservation> {
  const { rpc: at } = holder;
  if ((await catchLedgerholdError(ports.secret(holder.auth.password))) !== undefined)
    return probeUnconfiguredNode(at, `the password for ${at} is missing, and no node asks for one there`, ports);
  const otherRpc = await openOtherNode(node, `the node at ${at}`, holder, ports);
  const observation = await observeIfReachable(otherRpc, at, ports, async () => {
    const has = (await listWalletAddresses(otherRpc)).get(old.identity)?.ismine === true;
    if (!has) return { state: 'gone', text: `the node at ${at} does not have the old one’s key` };
    return at === node.standby?.rpc && (await readNodeState(otherRpc)).isPaused
      ? { state: 'silenced', text: `${formatStandbyName(node)} is paused` }
      : { state: 'active', text: `the node at ${at} runs, and has the key of ${old.identity}` };
  });
  return observation ?? { state: 'gone', text: `nothing answers at ${at}` };
}

/** Calls `observe` if a node of this chain answers at the URL. Undefined if nothing answers. */
async function observeIfReachable(
  rpc: WalletRpc,
  rpcUrl: string,
  ports: NodePorts,
  observe: () => Promise<FenceObservation>,
): Promise<FenceObservation | undefined> {
  try {
    // Probe once, without retries: the node is expected to be gone. If it is still running, its peers report it.
    await rpc.callOnce('getinfo', []);
    return await observe();
  } catch (error) {
    // A node that hangs may wake up. A tunnel to a lost one drops the connection, and the peers are asked too.
    if (error instanceof RequestTimedOut && !isNodeAbsent(error))
      return { state: 'unknown', text: `a node may run at ${rpcUrl}: ${error.message}` };
    if (isUnreachableError(error)) return undefined;
    // For example, a node of another chain has taken over the old node's port.
    if (error instanceof WrongChainName) return { state: 'gone', text: `the node at ${rpcUrl} runs another chain` };
    if (!(error instanceof RpcRefused)) throw error;
    // A rejected password also shows that a node is running, but the refusal may come from a web server instead.
    return (await isPasswordRequired(rpcUrl, ports))
      ? { state: 'active', text: `a node runs at ${rpcUrl}, and refuses the password of the config` }
      : { state: 'unknown', text: `${rpcUrl} answers, but not as a node` };
  }
}

/** Finds the node in the config that has this RPC URL, which comes from a backup set or a takeover record. */
const findConfiguredNode = (
  { replaces, standby, peers = [] }: MultiChainNode,
  rpcUrl: string,
): OtherNodeConfig | undefined => [replaces, standby, ...peers].find((each) => each?.rpc === rpcUrl);

/**
 * Probes a URL that is not in the config. Sends no password, because anyone who can write to the vault could have
 * planted the URL. A 401 response shows that a MultiChain node runs there; otherwise the result is `unknown`, with
 * `unknownText` as its text.
 */
async function probeUnconfiguredNode(rpcUrl: string, unknownText: string, ports: NodePorts): Promise<FenceObservation> {
  return (await isPasswordRequired(rpcUrl, ports))
    ? {
        state: 'active',
        text: `a node runs at ${rpcUrl}; name it in \`replaces\` to check whether it may send`,
      }
    : { state: 'unknown', text: unknownText };
}

async function isPasswordRequired(rpcUrl: string, { http, signal }: NodePorts): Promise<boolean> {
  try {
    const call = http([rpcUrl], { totalMs: RPC_TIMEOUT_MS });
    return (await call(rpcUrl, { method: 'POST', body: '{}', signal })).status === 401;
  } catch (error) {
    signal.throwIfAborted();
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- both callers then say that the node is unknown
    if (error instanceof LedgerholdError) return false;
    throw error;
  }
}

async function checkOldNodeIsFenced(
  node: MultiChainNode,
  old: OldNode,
  rpc: WalletRpc,
  own: Handshakes,
  ports: NodePorts,
): Promise<FenceObservation> {
  if (old.at === node.rpc) {
    return own.identity === old.identity
      ? { state: 'gone', text: `the node at ${old.at} is itself the one that was backed up` }
      : { state: 'gone', text: `the new node runs at the old node’s address, ${old.at}` };
  }
  const named = findConfiguredNode(node, old.at);
  if (named === undefined) {
    return probeUnconfiguredNode(old.at, `\`replaces\` in the config does not name the old node, ${old.at}`, ports);
  }
  const observation = await checkReplacedNodeCanSend(node, named, old, rpc, ports);
  return observation ?? { state: 'gone', text: `nothing answers at the old node’s address, ${old.at}` };
}

/** Returns undefined if the replaced node is unreachable. */
async function checkReplacedNodeCanSend(
  node: MultiChainNode,
  replaced: OtherNodeConfig,
  { identity }: OldNode,
  rpc: WalletRpc,
  ports: NodePorts,
): Promise<FenceObservation | undefined> {
  const otherRpc = await openOtherNode(node, 'the old node', replaced, ports);
  const old = { identity, at: replaced.rpc };
  return observeIfReachable(otherRpc, old.at, ports, () => checkOldNodeCanSend(node, old, otherRpc, rpc));
}

const Permission = z.looseObject({ address: z.string(), type: z.string(), startblock: z.int(), endblock: z.int() });
/** Any one of these permissions lets an address send transactions. */
const SEND_PERMISSIONS = new Set(['send', 'issue', 'create', 'admin', 'activate']);
const Parameters = z.looseObject({ 'anyone-can-send': z.boolean().default(false) });

/** Reads the permissions from the new node, because the old one may not have seen a revocation. */
async function checkOldNodeCanSend(
  node: MultiChainNode,
  old: OldNode,
  otherRpc: WalletRpc,
  rpc: WalletRpc,
): Promise<FenceObservation> {
  const { isPaused } = await readNodeState(otherRpc);
  const listed = await listWalletAddresses(otherRpc);
  if (listed.get(old.identity)?.ismine !== true) {
    return { state: 'gone', text: `the node at the old one’s address, ${old.at}, does not have its key` };
  }
  if (!isPaused) return { state: 'active', text: `the old node runs at ${old.at}, and is not paused` };
  const own = [...listed.values()].flatMap(({ address, ismine }) => (ismine ? [address] : []));
  const { height } = await readNodeState(rpc);
  const all = (await callRpcForAddressGroups(rpc, 'listpermissions', own, z.array(Permission))).flat();
  const sending = all.filter(
    ({ type, startblock, endblock }) => SEND_PERMISSIONS.has(type) && startblock <= height && height < endblock,
  );
  const { 'anyone-can-send': canAnyoneSend } = await rpc.call('getblockchainparams', [], Parameters);
  if (canAnyoneSend)
    return { state: 'active', text: `the old node runs at ${old.at}, and anyone may send in ${node.blockchain}` };
  const [first] = sending;
  return first === undefined
    ? {
        state: 'silenced',
        text: `the old node at ${old.at} is paused, and none of its ${own.length} addresses may send`,
      }
    : { state: 'active', text: `the old node runs at ${old.at}, and its address ${first.address} may send` };
}
