import { LedgerholdError } from '../../../core/errors.ts';
import type { Http } from '../../../io/http.ts';
import { jsonRpc, type RpcOutcome } from '../../../io/json-rpc.ts';
import type { Patience } from '../../patience.ts';
import { keccak256 } from '../blocks/keccak.ts';
import { type BlockWay, type Client, clientOf, isPruned, isTooLarge, waysOf } from '../clients.ts';
import { blockReader } from './block-answer.ts';
import { type AskedNode, callOne, finalizedOf, hashesOf, headOf } from './calls.ts';
import { type BlockSource, blocksInOrder } from './raw-blocks.ts';

/**
 * The read access to a node of a chain. Block numbers are safe integers. Hashes are `0x` and 64 digits in lower case. A
 * failed call rejects with an error that contains this name, but no path or query of the URL. After an abort it rejects
 * with the reason of `signal`.
 */
export interface ChainNode {
  /** The name in the config. */
  readonly name: string;
  /** The number of the node’s newest block. */
  head(signal?: AbortSignal): Promise<number>;
  /** The number of the newest final block. Undefined if the chain has no finality. */
  finalized(signal?: AbortSignal): Promise<number | undefined>;
  /** The hashes of these blocks, in the same order. Undefined for a block that the node does not have. */
  hashes(numbers: readonly number[], signal?: AbortSignal): Promise<readonly (string | undefined)[]>;
  /**
   * The raw RLP of the blocks `first` to `last`, both included, in order, as in an export file. Each piece is one block
   * with the requested number. The caller must verify that each block follows the one before it.
   */
  blocks(first: number, last: number, signal?: AbortSignal): AsyncIterable<Uint8Array>;
}

export interface ChainNodeSettings extends Patience {
  readonly name: string;
  /** May hold a secret in its path or query. */
  readonly url: string;
  readonly authorization?: string | undefined;
  /** Only a hint: the node itself reports its client. */
  readonly client: Client;
  /** Must accept answers of `RPC_BODY_BYTES`. */
  readonly http: Http;
  /** Receives each warning once: the node is a different client than the config says. */
  readonly warn?: (text: string) => void;
}

/** Enough for the largest block (`MOST_BLOCK_BYTES`) in hexadecimal, and for a usual batch. */
export const RPC_BODY_BYTES = 24 << 20;

/** Makes no call yet. The first request for blocks finds out how the node returns them. */
export function openChainNode(settings: ChainNodeSettings): ChainNode {
  const node: AskedNode = { name: settings.name, rpc: jsonRpc(settings), patience: settings };
  let source: BlockSource | undefined;
  return {
    name: settings.name,
    head: async (signal = never()) => await headOf(node, signal),
    finalized: async (signal = never()) => await finalizedOf(node, signal),
    hashes: async (numbers, signal = never()) => await hashesOf(node, numbers, signal),
    async *blocks(first, last, signal = never()) {
      source ??= await sourceOf(node, settings, first, signal);
      yield* blocksInOrder(source, first, last, signal);
    },
  };
}

const never = (): AbortSignal => new AbortController().signal;

/** Asks the node for its client, then tries each way to get the first block until one works. */
async function sourceOf(
  node: AskedNode,
  settings: ChainNodeSettings,
  first: number,
  signal: AbortSignal,
): Promise<BlockSource> {
  const version = await unlessRefused(() => callOne(node, { method: 'web3_clientVersion', params: [] }, signal));
  const said = version !== undefined && 'result' in version && typeof version.result === 'string' ? version.result : '';
  const told = clientOf(said);
  const { client, name, warn } = settings;
  if (told !== undefined && told !== client) warn?.(`${name} is ${told}, but the config says ${client}`);
  const way = await knownWay(node, waysOf(told, client), first, signal);
  return { node, way, read: blockReader(node, way, await keccak256()) };
}

/**
 * The first way in which the node returns the block, or an error that only this method can have. After any other answer
 * the next way is tried. Every node knows the last way, and no proxy for wallets refuses it.
 */
async function knownWay(
  node: AskedNode,
  ways: readonly [BlockWay, ...BlockWay[]],
  first: number,
  signal: AbortSignal,
): Promise<BlockWay> {
  for (const way of ways.slice(0, -1)) {
    const outcome = await unlessRefused(() => callOne(node, way.call(first), signal));
    if (outcome !== undefined && isKnown(outcome)) return way;
  }
  return ways.at(-1) ?? ways[0];
}

const isKnown = (outcome: RpcOutcome): boolean =>
  'error' in outcome
    ? isPruned(outcome.error) || isTooLarge(outcome.error)
    : typeof outcome.result === 'string' && outcome.result.length > '0x'.length;

/** Undefined if a proxy before the node refuses the call with a status, a page or a redirect. */
async function unlessRefused<T>(call: () => Promise<T>): Promise<T | undefined> {
  try {
    return await call();
  } catch (error) {
    if (error instanceof LedgerholdError && error.kind !== 'external') return undefined;
    throw error;
  }
}
