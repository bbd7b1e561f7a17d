import * as z from 'zod';
import type { NodeName } from '../../../core/names.ts';
import type { WalletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import type { OtherNode } from './schema.ts';

/** Another node of the same blockchain. `name`: for messages. */
export const otherNode = (node: MultiChainNode, name: string, { rpc, auth }: OtherNode): MultiChainNode => ({
  ...node,
  ...{ name: name as NodeName, rpc, auth },
});

export const standbyName = ({ name }: MultiChainNode): string => `the standby of ${name}`;

const Info = z.looseObject({
  blocks: z.int().min(0),
  incomingpaused: z.boolean().default(false),
  miningpaused: z.boolean().default(false),
});

export interface NodeState {
  /** It makes no blocks. It still answers a call that sends. */
  readonly isPaused: boolean;
  /** `incoming` is paused: it takes neither transactions nor blocks. */
  readonly isFrozen: boolean;
  readonly height: number;
}

export async function stateOf(rpc: WalletRpc): Promise<NodeState> {
  const { blocks, incomingpaused, miningpaused } = await rpc.call('getinfo', [], Info);
  return { isPaused: miningpaused, isFrozen: incomingpaused, height: blocks };
}

const AutoCombine = z.looseObject({
  autocombinemininputs: z.int().default(50),
  autocombinemaxinputs: z.int().default(100),
});

/**
 * Whether a node merges the outputs of its addresses by transactions of its own, which no pause stops. `autocombinemaxtxs=0` ends
 * that too, but no call shows it.
 */
export async function combinesOutputs(rpc: WalletRpc): Promise<boolean> {
  const { autocombinemininputs: min, autocombinemaxinputs: max } = await rpc.call('getruntimeparams', [], AutoCombine);
  return max >= Math.max(2, min);
}

const Peer = z.looseObject({ handshake: z.string().nullish() });
const Runtime = z.looseObject({ handshakelocal: z.string().default('') });

/** The address that a node greets its peers with, and those that they greet it with. */
export interface Greeting {
  readonly identity: string;
  /** Undefined for a peer that greets with none, as all do where anyone can connect. */
  readonly peers: readonly (string | undefined)[];
}

export async function greetingOf(rpc: WalletRpc): Promise<Greeting> {
  const { handshakelocal: identity } = await rpc.call('getruntimeparams', [], Runtime);
  const peers = await rpc.call('getpeerinfo', [], z.array(Peer));
  return { identity, peers: peers.map(({ handshake }) => handshake ?? undefined) };
}
