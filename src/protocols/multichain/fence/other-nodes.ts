import * as z from 'zod';
import type { NodeName } from '#core/names.ts';
import type { WalletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import type { OtherNodeConfig } from './schema.ts';

/** Builds the config of another node on the same blockchain. `name` is used only in messages. */
export const copyNodeConfigWithEndpoint = (
  node: MultiChainNode,
  name: string,
  { rpc, auth }: OtherNodeConfig,
): MultiChainNode => ({
  ...node,
  name: name as NodeName,
  rpc,
  auth,
  folder: undefined,
  state: undefined,
});

export const formatStandbyName = ({ name }: MultiChainNode): string => `the standby of ${name}`;

export const formatReplacedName = ({ rpc }: OtherNodeConfig): string => `the node in \`replaces\` (${rpc})`;

const Info = z.looseObject({
  blocks: z.int().min(0),
  incomingpaused: z.boolean().default(false),
  miningpaused: z.boolean().default(false),
});

export interface NodeState {
  /** Mining is paused. The node makes no blocks, but still accepts calls that send transactions. */
  readonly isPaused: boolean;
  /** `incoming` is paused: the node accepts neither transactions nor blocks. */
  readonly isFrozen: boolean;
  readonly height: number;
}

export async function readNodeState(rpc: WalletRpc): Promise<NodeState> {
  const { blocks, incomingpaused, miningpaused } = await rpc.call('getinfo', [], Info);
  return { isPaused: miningpaused, isFrozen: incomingpaused, height: blocks };
}

const AutoCombine = z.looseObject({
  autocombinemininputs: z.int().default(50),
  autocombinemaxinputs: z.int().default(100),
});

/**
 * Whether the node sends transactions on its own to merge its outputs, which pausing does not stop.
 * `autocombinemaxtxs=0` also disables this, but no RPC call reports that setting.
 */
export async function isAutoCombineEnabled(rpc: WalletRpc): Promise<boolean> {
  const { autocombinemininputs: min, autocombinemaxinputs: max } = await rpc.call('getruntimeparams', [], AutoCombine);
  return max >= Math.max(2, min);
}

const Peer = z.looseObject({ handshake: z.string().nullish() });
const Runtime = z.looseObject({ handshakelocal: z.string().default('') });

/** The handshake addresses of a node and of its connected peers. */
export interface Handshakes {
  readonly identity: string;
  /** An entry is undefined if the peer sent no address, as on chains where anyone can connect. */
  readonly peers: readonly (string | undefined)[];
}

export async function readHandshakeAddresses(rpc: WalletRpc): Promise<Handshakes> {
  const { handshakelocal: identity } = await rpc.call('getruntimeparams', [], Runtime);
  const peers = await rpc.call('getpeerinfo', [], z.array(Peer));
  return { identity, peers: peers.map(({ handshake }) => handshake ?? undefined) };
}
