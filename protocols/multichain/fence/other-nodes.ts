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

/** `isPaused`: it neither takes transactions nor makes blocks. It still answers a call that sends. */
export async function stateOf(rpc: WalletRpc): Promise<{ readonly isPaused: boolean; readonly height: number }> {
  const { blocks, incomingpaused, miningpaused } = await rpc.call('getinfo', [], Info);
  return { isPaused: incomingpaused && miningpaused, height: blocks };
}

/** What a node and its standby have read of the chain. */
export interface Heights {
  readonly node: number;
  readonly standby: number;
}

/** The node is asked first: a standby that follows it has at least as many blocks then. */
export async function heightsOf(node: WalletRpc, standby: WalletRpc): Promise<Heights> {
  const { height } = await stateOf(node);
  return { node: height, standby: (await stateOf(standby)).height };
}

export const heightsText = (node: string, standby: string, heights: Heights): string =>
  heights.standby < heights.node
    ? `${standby} is behind, at block ${heights.standby}, and ${node} at ${heights.node}`
    : `${standby} is at block ${heights.standby}, and ${node} at ${heights.node}`;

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
