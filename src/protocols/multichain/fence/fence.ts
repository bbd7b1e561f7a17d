import * as z from 'zod';
import { LedgerholdError } from '../../../core/errors.ts';
import type { FenceEvidence, OldNode } from '../../../core/restore/takeover.ts';
import { HostUnreachable, RequestTimedOut } from '../../../io/http-errors.ts';
import { RpcRefused } from '../../../io/json-rpc-errors.ts';
import type { Fence } from '../../fence.ts';
import type { NodePorts } from '../../fetched.ts';
import { WrongChainName } from '../errors.ts';
import { type WalletRpc, walletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { aboutAddresses, listAddresses } from '../wallet.ts';
import { holdersOf } from './holders.ts';
import { type Greeting, greetingOf, otherNode, standbyName, stateOf } from './other-nodes.ts';
import type { OtherNode } from './schema.ts';

/** What one witness says of a node that has the keys. `silenced`: it runs, but is paused and must not send. */
interface Witness {
  readonly says: 'gone' | 'silenced' | 'active' | 'unknown';
  readonly text: string;
}

/** A node that does not answer for so long is taken for gone, if its peers say so too. */
const ANSWER_MS = 10_000;

/**
 * Proved is: the old node does not answer, and no peer is connected to it; or it is paused, and none of its addresses may
 * send. A node drops the connection to one that has gone after a minute.
 */
export const multichainFence: Fence<MultiChainNode> = {
  holders: holdersOf,
  look: async (node, old, ports) => {
    const rpc = await walletRpc(node, ports, ANSWER_MS);
    const own = await greetingOf(rpc);
    const itself = await askOldNode(node, old, { rpc, own }, ports);
    const others = [...(await askHeir(node, old, rpc, ports)), ...(await askStandby(node, ports))];
    // Its peers may well be connected to it.
    if (itself.says === 'silenced') return judged([itself, ...others]);
    const peers = await askPeers(node, old, own, ports);
    return judged([itself, connectedTo(old, 'the new node', 0, own), ...peers, ...others]);
  },
  lookAhead: async (node, old, ports) => {
    const named = [node, node.replaces, node.standby].filter((each) => each !== undefined);
    const holders = new Map(named.map((each) => [each.rpc, each]));
    const unnamed = [old.at, old.heir].filter((at) => at !== undefined).filter((at) => !holders.has(at));
    return judged([
      ...(await Promise.all([...holders.values()].map((each) => askHolder(node, each, old, ports)))),
      ...(await Promise.all(
        unnamed.map((at) => askUnnamed(at, `${at} may have the keys, and the config does not name it`, ports)),
      )),
      ...(await askPeers(node, old, { identity: '', peers: [] }, ports)),
    ]);
  },
  hold: async (node, old, ports) => {
    const rpc = await walletRpc(node, ports, ANSWER_MS);
    // At the old address it may be the old node itself, which goes on working.
    if (old.at === node.rpc || (await greetingOf(rpc)).identity !== old.identity) return undefined;
    await rpc.change('pause', ['mining']);
    if (!(await stateOf(rpc)).isPaused) return undefined;
    return `the new node has the old one’s key already, so its mining is paused until the restore is done`;
  },
};

function judged(witnesses: readonly Witness[]): FenceEvidence {
  const texts = (...says: Witness['says'][]) =>
    witnesses.flatMap((each) => (says.includes(each.says) ? [each.text] : []));
  const active = texts('active');
  if (active.length > 0) return { state: 'active', seen: active, missing: [] };
  const missing = texts('unknown');
  return { state: missing.length === 0 ? 'fenced' : 'unproved', seen: texts('gone', 'silenced'), missing };
}

/** It has the same keys, and may have taken over. */
async function askStandby(node: MultiChainNode, ports: NodePorts): Promise<Witness[]> {
  if (node.standby === undefined || node.standby.rpc === node.rpc) return [];
  const name = standbyName(node);
  try {
    const { isPaused } = await stateOf(await walletRpc(otherNode(node, name, node.standby), ports, ANSWER_MS));
    return [
      isPaused ? { says: 'silenced', text: `${name} is paused` } : { says: 'active', text: `${name} is not paused` },
    ];
  } catch (error) {
    if (isSilence(error)) return [{ says: 'unknown', text: `${name} does not answer` }];
    throw error;
  }
}

/** `own`: the new node, which may greet with the same address. */
async function askPeers(node: MultiChainNode, old: OldNode, own: Greeting, ports: NodePorts): Promise<Witness[]> {
  if (node.peers === undefined) {
    return [{ says: 'unknown', text: 'no `peers` in the config can say whether the old node is still connected' }];
  }
  return Promise.all(
    node.peers.map(async (peer): Promise<Witness> => {
      const name = `the peer at ${peer.rpc}`;
      try {
        const greeting = await greetingOf(await walletRpc(otherNode(node, name, peer), ports, ANSWER_MS));
        const links = own.identity === old.identity ? own.peers.filter((each) => each === greeting.identity).length : 0;
        return connectedTo(old, name, links, greeting);
      } catch (error) {
        if (isSilence(error)) return { says: 'unknown', text: `${name} does not answer` };
        throw error;
      }
    }),
  );
}

/** `links`: so many connections of this address are the new node’s. */
function connectedTo({ identity }: OldNode, who: string, links: number, { peers }: Greeting): Witness {
  if (peers.filter((each) => each === identity).length > links) {
    return { says: 'active', text: `${who} is connected to the old node, ${identity}` };
  }
  return peers.includes(undefined)
    ? { says: 'unknown', text: `${who} cannot say who is connected to it: anyone can connect to this chain` }
    : { says: 'gone', text: `${who} is not connected to the old node, ${identity}` };
}

/** Such as where another node got the port of the old one. */
const ofAnotherChain = (at: string): Witness => ({ says: 'gone', text: `the node at ${at} runs another chain` });

const isSilence = (error: unknown): boolean => error instanceof HostUnreachable || error instanceof RequestTimedOut;

/**
 * An earlier restore has given it the keys. It greets its peers with an address of its own, so they cannot say whether it is
 * gone.
 */
async function askHeir(
  node: MultiChainNode,
  old: OldNode,
  rpc: WalletRpc,
  ports: NodePorts,
): Promise<readonly Witness[]> {
  const { heir } = old;
  if (heir === undefined || [old.at, node.rpc, node.standby?.rpc].includes(heir)) return [];
  const has = `the node at ${heir} has got the same keys by an earlier restore`;
  const named = namedAt(node, heir);
  if (named === undefined) {
    return [await askUnnamed(heir, `${has}, and \`replaces\` in the config does not name it`, ports)];
  }
  const witness = await askReplaced(node, named, old, rpc, ports);
  return [witness ?? { says: 'unknown', text: `${has}, and does not answer` }];
}

/** A node of the config that may have the keys. */
async function askHolder(node: MultiChainNode, holder: OtherNode, old: OldNode, ports: NodePorts): Promise<Witness> {
  const { rpc: at } = holder;
  const there = await walletRpc(otherNode(node, `the node at ${at}`, holder), ports, ANSWER_MS);
  try {
    // Asked once, without patience: it should be gone.
    await there.change('getinfo', []);
    const has = (await listAddresses(there)).get(old.identity)?.ismine === true;
    if (!has) return { says: 'gone', text: `the node at ${at} does not have the old one’s key` };
    return at === node.standby?.rpc && (await stateOf(there)).isPaused
      ? { says: 'silenced', text: `${standbyName(node)} is paused` }
      : { says: 'active', text: `the node at ${at} runs, and has the key of ${old.identity}` };
  } catch (error) {
    if (isSilence(error)) return { says: 'gone', text: `nothing answers at ${at}` };
    if (error instanceof WrongChainName) return ofAnotherChain(at);
    if (error instanceof RpcRefused) return refusing(at, ports);
    throw error;
  }
}

interface NewNode {
  readonly rpc: WalletRpc;
  readonly own: Greeting;
}

/** The node of the config at an address that a set or a takeover has. */
const namedAt = ({ replaces, standby, peers = [] }: MultiChainNode, at: string): OtherNode | undefined =>
  [replaces, standby, ...peers].find((each) => each?.rpc === at);

/**
 * A node that the config does not name. It gets no password: whoever can write to the vault could have written its address. A
 * MultiChain node answers 401 then, and so proves that it runs. `otherwise`: what is unknown if it does not.
 */
async function askUnnamed(at: string, otherwise: string, ports: NodePorts): Promise<Witness> {
  return (await demandsPassword(at, ports))
    ? {
        says: 'active',
        text: `a node runs at ${at}; only if \`replaces\` names it, it can be asked whether it may send`,
      }
    : { says: 'unknown', text: otherwise };
}

async function demandsPassword(at: string, { http, signal }: NodePorts): Promise<boolean> {
  try {
    const call = http([at], { totalMs: ANSWER_MS });
    return (await call(at, { method: 'POST', body: '{}', signal })).status === 401;
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof LedgerholdError) return false;
    throw error;
  }
}

async function askOldNode(
  node: MultiChainNode,
  old: OldNode,
  { rpc, own }: NewNode,
  ports: NodePorts,
): Promise<Witness> {
  if (old.at === node.rpc) {
    return own.identity === old.identity
      ? { says: 'gone', text: `the node at ${old.at} is itself the one that was captured` }
      : { says: 'gone', text: `at the old node’s address, ${old.at}, is the new node` };
  }
  const named = namedAt(node, old.at);
  if (named === undefined) {
    return askUnnamed(old.at, `\`replaces\` in the config does not name the old node, ${old.at}`, ports);
  }
  const witness = await askReplaced(node, named, old, rpc, ports);
  return witness ?? { says: 'gone', text: `nothing answers at the old node’s address, ${old.at}` };
}

/** A wrong password proves as well that a node runs there. Something else may answer, such as a web server. */
const refusing = async (at: string, ports: NodePorts): Promise<Witness> =>
  (await demandsPassword(at, ports))
    ? { says: 'active', text: `a node runs at ${at}, and refuses the password of the config` }
    : { says: 'unknown', text: `${at} answers, but not as a node` };

/** Undefined if nothing answers there. */
async function askReplaced(
  node: MultiChainNode,
  replaced: OtherNode,
  { identity }: OldNode,
  rpc: WalletRpc,
  ports: NodePorts,
): Promise<Witness | undefined> {
  const there = await walletRpc(otherNode(node, 'the old node', replaced), ports, ANSWER_MS);
  try {
    // Asked once, without patience: its peers would still see it.
    await there.change('getinfo', []);
    return await sendingOf(node, { identity, at: replaced.rpc }, there, rpc);
  } catch (error) {
    if (isSilence(error)) return undefined;
    if (error instanceof WrongChainName) return ofAnotherChain(replaced.rpc);
    if (error instanceof RpcRefused) return refusing(replaced.rpc, ports);
    throw error;
  }
}

const Permission = z.looseObject({ address: z.string(), type: z.string(), startblock: z.int(), endblock: z.int() });
/** Each of these lets an address send. */
const SENDING = new Set(['send', 'issue', 'create', 'admin', 'activate']);
const Parameters = z.looseObject({ 'anyone-can-send': z.boolean().default(false) });

/** The new node says who may send: the old one may not have heard of it. */
async function sendingOf(node: MultiChainNode, old: OldNode, there: WalletRpc, rpc: WalletRpc): Promise<Witness> {
  const { isPaused } = await stateOf(there);
  const listed = await listAddresses(there);
  if (listed.get(old.identity)?.ismine !== true) {
    return { says: 'gone', text: `the node at the old one’s address, ${old.at}, does not have its key` };
  }
  if (!isPaused) return { says: 'active', text: `the old node runs at ${old.at}, and is not paused` };
  const own = [...listed.values()].flatMap(({ address, ismine }) => (ismine ? [address] : []));
  const { height } = await stateOf(rpc);
  const all = (await aboutAddresses(rpc, 'listpermissions', own, z.array(Permission))).flat();
  const sending = all.filter(
    ({ type, startblock, endblock }) => SENDING.has(type) && startblock <= height && height < endblock,
  );
  const { 'anyone-can-send': isOpen } = await rpc.call('getblockchainparams', [], Parameters);
  if (isOpen)
    return { says: 'active', text: `the old node runs at ${old.at}, and anyone may send in ${node.blockchain}` };
  const [first] = sending;
  return first === undefined
    ? {
        says: 'silenced',
        text: `the old node at ${old.at} is paused, and none of its ${own.length} addresses may send`,
      }
    : { says: 'active', text: `the old node runs at ${old.at}, and its address ${first.address} may send` };
}
