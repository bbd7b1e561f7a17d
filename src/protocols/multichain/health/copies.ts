import * as z from 'zod';
import { LedgerholdError, readOrElse } from '#core/errors.ts';
import { isLoopbackHost } from '#core/parsing/loopback.ts';
import { keepIfMissing, type LedgerCopy, parseCopyNotes } from '#core/sets/ledger-copies.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { formatCount } from '#core/text/format-count.ts';
import { isThisMachine } from '#io/system/local-host.ts';
import type { NodePorts } from '../../contracts/fetched.ts';
import { checkBlockOnActiveChain, readTip } from '../chain.ts';
import { readHandshakeAddresses } from '../fence/other-nodes.ts';
import type { OtherNodeConfig } from '../fence/schema.ts';
import { createWalletRpc, type MultiChainRpcNode, type WalletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { joinFirstTenNames, listSubscribedStreamsAndAssets } from '../subscriptions.ts';
import { findOwnOffChainStreams } from './off-chain.ts';

export type CopiedNode = MultiChainRpcNode &
  Pick<MultiChainNode, 'peers' | 'standby' | 'state' | 'acceptLoss'> & {
    /** On AWS: the config names other nodes, but the function has no login for them. */
    readonly hasUnaskedPeers?: boolean;
  };

/** An entry of `getpeerinfo`. */
export const Connection = z.object({
  addr: z.string().default(''),
  addrlocal: z.string().optional(),
  inbound: z.boolean().default(false),
  handshake: z.string().nullish(),
  startingheight: z.int().default(-1),
  synced_headers: z.int().default(-1),
});
type Connection = z.infer<typeof Connection>;

/** Blocks that may be on their way. */
const MAX_LAG = 3;
const RPC_TIMEOUT_MS = 5000;

export const stripPort = (address: string): string => address.replace(/:\d+$/, '');

function isOnNodesMachine({ rpc }: CopiedNode, host: string): boolean {
  const own = new URL(rpc).hostname;
  return host === own || (isThisMachine(own) && isThisMachine(host));
}

function isRemote(node: CopiedNode, { addr, addrlocal = '?' }: Connection): boolean {
  const host = stripPort(addr);
  return !isLoopbackHost(host) && host !== stripPort(addrlocal) && !isOnNodesMachine(node, host);
}

const listOtherNodes = (node: CopiedNode): OtherNodeConfig[] =>
  [node.standby ?? [], node.peers ?? []].flat().filter((other) => other.rpc !== node.rpc);

/** Without the path, which may hold a secret. */
const getPeerAddress = ({ rpc }: OtherNodeConfig): string => new URL(rpc).host;

/** Calls the peer once without retries, so that a silent one fails fast. */
async function connectPeer({ blockchain }: CopiedNode, other: OtherNodeConfig, ports: NodePorts): Promise<WalletRpc> {
  const peer = await createWalletRpc({ name: 'the peer', blockchain, ...other }, ports, RPC_TIMEOUT_MS);
  await peer.callOnce('getblockcount', []);
  return peer;
}

/** One line for each of the config's other nodes that cannot be asked, with the reason. */
export async function describeSilentPeers(node: CopiedNode, ports: NodePorts): Promise<string[]> {
  const ask = async (other: OtherNodeConfig): Promise<string[]> => {
    try {
      await readHandshakeAddresses(await connectPeer(node, other, ports));
      return [];
    } catch (error) {
      if (!(error instanceof LedgerholdError)) throw error;
      return [`its peer ${getPeerAddress(other)} cannot be asked: ${error.message}`];
    }
  };
  return (await Promise.all(listOtherNodes(node).map(ask))).flat();
}

/** The node's connections, and those of the config's other nodes that answer from another machine. */
async function surveyPeers(node: CopiedNode, rpc: WalletRpc, ports: NodePorts) {
  const connections = await rpc.call('getpeerinfo', [], z.array(Connection));
  const others = listOtherNodes(node);
  const ask = async (other: OtherNodeConfig) => {
    const peer = await connectPeer(node, other, ports);
    const { identity } = await readHandshakeAddresses(peer);
    // Its RPC may be behind a tunnel, so its connection to the node says more.
    const host = new URL(other.rpc).hostname;
    const own = connections.filter(({ handshake, addr }) =>
      handshake ? handshake === identity : stripPort(addr) === host,
    );
    const isElsewhere = own.length > 0 ? own.some((each) => isRemote(node, each)) : !isOnNodesMachine(node, host);
    return isElsewhere ? [{ peer, own, address: getPeerAddress(other) }] : [];
  };
  const answers = await Promise.all(
    others.map((other) =>
      readOrElse(
        () => ask(other),
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the result lists it as silent, and it counts as no copy
        () => undefined,
      ),
    ),
  );
  const silent = others.filter((_, index) => answers[index] === undefined).map(getPeerAddress);
  return { connections, named: answers.flatMap((each) => each ?? []), silent };
}

/** Whether a node on another machine has the blocks. */
export async function readChainCopy(node: CopiedNode, rpc: WalletRpc, ports: NodePorts): Promise<LedgerCopy> {
  const answer = (state: LedgerCopy['state'], text: string) => ({ part: 'chain', state, text });
  const height = Math.max(0, (await readTip(rpc)).height - MAX_LAG);
  const { connections, named } = await surveyPeers(node, rpc, ports);
  const unnamed = connections.filter((each) => isRemote(node, each) && !named.some(({ own }) => own.includes(each)));
  let level = unnamed.filter((each) => Math.max(each.startingheight, each.synced_headers) >= height).length;
  for (const { peer } of named) {
    const hash = await rpc.call('getblockhash', [height], z.string());
    if (
      (await readOrElse(
        () => checkBlockOnActiveChain(peer, { height, hash }),
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a peer that fails counts as no copy
        () => undefined,
      )) === 'present'
    )
      level += 1;
  }
  if (level > 0) return answer('elsewhere', `${formatCount(level, 'peer')} can supply the chain after a restore`);
  // A peer does not announce a block to the node that it came from, so a miner sees even a sound peer as behind.
  if (unnamed.length > 0) return answer('unconfirmed', 'no peer has confirmed that it has the newest blocks');
  const alone = connections.length > 0 ? 'its peers are on the same machine' : 'it has no peer';
  return answer(
    'missing',
    `the chain is only on the node: ${named.length > 0 ? 'its peers are behind or on another branch' : alone}`,
  );
}

export interface PeerCopy extends LedgerCopy {
  /** The peers that have listed their subscriptions from another machine, now or at an earlier backup. */
  readonly knownPeers?: readonly string[];
}

const parseKnownPeers = (facts: Manifest['facts']): string[] => facts['keys.knownPeers']?.split(',') ?? [];

/** Lets the next backup tell an outage from a peer that has never answered. */
export function buildKnownPeersNote(copies: readonly PeerCopy[]): Record<string, string> {
  const addresses = copies.flatMap(({ knownPeers = [] }) => knownPeers);
  return addresses.length === 0 ? {} : { knownPeers: addresses.join() };
}

/** The streams whose items the config's nodes on other machines retrieve, and which of those nodes have answered. */
async function surveySubscriptions(node: CopiedNode, rpc: WalletRpc, ports: NodePorts) {
  const { named, silent } = await surveyPeers(node, rpc, ports);
  const lists = await Promise.all(
    named.map(({ peer }) =>
      readOrElse(
        () => listSubscribedStreamsAndAssets(peer),
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the result lists it as silent, and it counts as no copy
        () => undefined,
      ),
    ),
  );

  const streams = lists.flatMap((list) => list?.streams ?? []).filter((stream) => stream['retrieve'] !== false);
  const addresses = named.map(({ address }) => address);
  return {
    copied: new Set(streams.map(({ createtxid }) => createtxid)),
    answering: addresses.filter((_, index) => lists[index] !== undefined),
    silent: [...silent, ...addresses.filter((_, index) => lists[index] === undefined)],
  };
}

/**
 * Whether a node on another machine subscribes to each stream in which this one has published off-chain items.
 * `previous` has the facts of the newest backup.
 */
export async function readOffChainCopy(
  node: CopiedNode,
  rpc: WalletRpc,
  ports: NodePorts,
  previous: Manifest['facts'],
): Promise<PeerCopy> {
  const { copied, answering, silent } = await surveySubscriptions(node, rpc, ports);
  const inOutage = parseKnownPeers(previous).filter((address) => silent.includes(address));
  const knownPeers = [...answering, ...inOutage];
  const answer = (state: LedgerCopy['state'], text: string) => ({ part: 'off-chain-items', state, text, knownPeers });

  const { found, isComplete } = await findOwnOffChainStreams(rpc, copied);
  if (found.length > 0) {
    const unanswered = silent.length === 0 ? '' : ` (no answer from ${silent.join(', ')})`;
    const unasked = node.hasUnaskedPeers === true ? ' (backups on AWS cannot ask its peers)' : '';
    const text = `off-chain items are in streams that no node on another machine is known to subscribe to: ${joinFirstTenNames(found)}${unanswered}${unasked}`;
    const mayBeCopied = inOutage.length > 0;
    const copy = {
      ...answer(mayBeCopied ? 'unconfirmed' : 'missing', text),
      ...(node.hasUnaskedPeers === true && { cause: 'peers-not-asked' }),
    };
    return mayBeCopied ? keepIfMissing(copy, parseCopyNotes(previous).copies) : copy;
  }
  if (!isComplete) return answer('unconfirmed', 'not all of its streams could be searched for off-chain items');
  return answer('elsewhere', 'no off-chain item is only on the node');
}

/** For a backup, which a failure here must not cost. With `state`, the backup itself has everything. */
export async function readAllCopies(
  node: CopiedNode,
  rpc: WalletRpc,
  ports: NodePorts,
  previous: Manifest['facts'] = {},
): Promise<PeerCopy[]> {
  if (node.state !== undefined) return [];

  const toUnchecked = (part: string, failure: LedgerholdError): LedgerCopy =>
    keepIfMissing(
      { part, state: 'unconfirmed', text: `a copy of its ${part} could not be looked for: ${failure.message}` },
      parseCopyNotes(previous).copies,
    );
  const chain = await readOrElse(
    () => readChainCopy(node, rpc, ports),
    (failure) => toUnchecked('chain', failure),
  );
  const items = await readOrElse(
    () => readOffChainCopy(node, rpc, ports, previous),
    (failure) => ({ ...toUnchecked('off-chain-items', failure), knownPeers: parseKnownPeers(previous) }),
  );
  return [chain, items];
}

/** For `status`, which has no time to search the streams. */
export async function readCopies(
  node: MultiChainNode,
  ports: NodePorts,
  others: readonly MultiChainNode[],
): Promise<LedgerCopy[]> {
  if (node.state !== undefined) return [];
  const read = async () => {
    const rpc = await createWalletRpc(node, ports, RPC_TIMEOUT_MS);
    await rpc.callOnce('getblockcount', []);
    return readChainCopy(node, rpc, ports);
  };
  const stored = others.find(({ state, blockchain }) => state !== undefined && blockchain === node.blockchain);
  if (stored === undefined) return [await read()];
  // Also while the node restarts: its own backup does not know of the other node's.
  const copy = await readOrElse(
    read,
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the copy is then shown as unconfirmed
    () => undefined,
  );
  if (copy !== undefined && copy.state !== 'missing') return [copy];
  return [
    {
      part: 'chain',
      state: 'unconfirmed',
      text: `only the backups of ${stored.name} have the chain, as far as they go`,
    },
  ];
}
