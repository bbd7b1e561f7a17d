import { LedgerholdError } from '#core/errors.ts';
import { getPacer } from '#io/async/pacer.ts';
import type { Http } from '#io/http/http.ts';
import { createJsonRpcClient, type Endpoint, type RpcOutcome } from '#io/http/json-rpc.ts';
import { IMMEDIATE_RETRIES, type RetryTiming } from '../../shared/retry.ts';
import { createKeccak256 } from '../blocks/keccak.ts';
import {
  BLOCK_METHODS,
  type BlockMethod,
  type Client,
  detectClientFromVersionText,
  isPruned,
  isResponseTooLarge,
  parseClientVersion,
} from '../clients.ts';
import { createBlockResponseDecoder } from './block-response.ts';
import {
  callIfOffered,
  callOne,
  fetchBlockHashes,
  fetchFinalizedNumber,
  fetchHeadNumber,
  type NodeConnection,
} from './calls.ts';
import { type BlockSource, streamBlocksInOrder } from './raw-blocks.ts';

/**
 * The read access to a node of a chain. Block numbers are safe integers. Hashes are `0x` and 64 digits in lower case. A
 * failed call rejects with an error that contains this name, but no path or query of the URL. After an abort it rejects
 * with the reason of `signal`.
 */
export interface ChainNode {
  /** The name in the config. */
  readonly name: string;
  /** The client's version, such as 26.2.0. Known once a block was read, if the node tells it. */
  readonly getVersion?: () => string | undefined;
  /** The number of the node’s newest block. */
  fetchHead(signal?: AbortSignal): Promise<number>;
  /** The number of the newest final block. Undefined if the chain has no finality. */
  fetchFinalized(signal?: AbortSignal): Promise<number | undefined>;
  /** The hashes of these blocks, in the same order. Undefined for a block that the node does not have. */
  fetchHashes(numbers: readonly number[], signal?: AbortSignal): Promise<readonly (string | undefined)[]>;
  /**
   * The raw RLP of the blocks `first` to `last`, both included, in order, as in an export file. Each chunk is one block
   * with the requested number. The caller must verify that each block follows the one before it.
   */
  streamBlocks(first: number, last: number, signal?: AbortSignal): AsyncIterable<Uint8Array>;
  /** The result of a method that a node need not offer; undefined if it does not. Rejects if the node fails. */
  tryCall?(method: string, signal?: AbortSignal): Promise<unknown>;
}

export interface ChainNodeSettings extends Endpoint, RetryTiming {
  /** Only a hint: the node itself reports its client. */
  readonly client: Client;
  /** Must accept answers of `RPC_BODY_BYTES`. */
  readonly http: Http;
  /** Called once per warning, for example if the node runs a different client than the config says. */
  readonly warn?: (text: string) => void;
}

/** Enough for a usual batch. `createChainHttp` allows more for a single block. */
export const RPC_BODY_BYTES = 24 << 20;

type DetectedSource = BlockSource & { readonly version: string | undefined };

/** Makes no network call. The first request for blocks detects which RPC method returns them. */
export function openChainNode(settings: ChainNodeSettings): ChainNode {
  const retry = { timing: settings, pacer: getPacer(settings.url, settings.name) };
  const node: NodeConnection = { name: settings.name, rpc: createJsonRpcClient(settings), retry };
  let source: DetectedSource | undefined;
  return {
    name: settings.name,
    getVersion: () => source?.version,
    fetchHead: async (signal = AbortSignal.any([])) => await fetchHeadNumber(node, signal),
    fetchFinalized: async (signal = AbortSignal.any([])) => await fetchFinalizedNumber(node, signal),
    fetchHashes: async (numbers, signal = AbortSignal.any([])) => await fetchBlockHashes(node, numbers, signal),
    // A proxy may refuse the method with any status, so a retry is not worth a pause.
    tryCall: (method, signal = AbortSignal.any([])) =>
      callIfOffered({ ...node, retry: { ...retry, delays: IMMEDIATE_RETRIES } }, { method, params: [] }, signal),
    async *streamBlocks(first, last, signal = AbortSignal.any([])) {
      source ??= await openBlockSource(node, settings, first, signal);
      yield* streamBlocksInOrder(source, first, last, signal);
    },
  };
}

/** Detects the node's client, then tries each RPC method on the first block until one works. */
async function openBlockSource(
  node: NodeConnection,
  settings: ChainNodeSettings,
  firstBlockNumber: number,
  signal: AbortSignal,
): Promise<DetectedSource> {
  const version = await callOne(node, { method: 'web3_clientVersion', params: [] }, signal).catch(ignoreProxyRefusal);
  const versionText =
    version !== undefined && 'result' in version && typeof version.result === 'string' ? version.result : '';
  const reported = detectClientFromVersionText(versionText);
  const { client, name, warn } = settings;
  if (reported !== undefined && reported !== client) warn?.(`${name} is ${reported}, but the config says ${client}`);
  // The client that the node reports takes precedence over the configured one.
  const way = await detectBlockMethod(node, BLOCK_METHODS[reported ?? client], firstBlockNumber, signal);
  return {
    node,
    way,
    version: parseClientVersion(versionText),
    read: createBlockResponseDecoder(node, way, await createKeccak256()),
  };
}

/**
 * Returns the first method that yields the block, or an error that shows the method exists. Falls back to the last
 * method, which every node supports and no wallet proxy blocks.
 */
async function detectBlockMethod(
  node: NodeConnection,
  methods: readonly [BlockMethod, ...BlockMethod[]],
  firstBlockNumber: number,
  signal: AbortSignal,
): Promise<BlockMethod> {
  for (const way of methods.slice(0, -1)) {
    const outcome = await callOne(node, way.call(firstBlockNumber), signal).catch(ignoreProxyRefusal);
    if (outcome !== undefined && isMethodSupported(outcome)) return way;
  }
  return methods.at(-1) ?? methods[0];
}

const isMethodSupported = (outcome: RpcOutcome): boolean =>
  'error' in outcome
    ? isPruned(outcome.error) || isResponseTooLarge(outcome.error)
    : typeof outcome.result === 'string' && outcome.result.length > '0x'.length;

/** Returns undefined if a proxy in front of the node rejects the call with an HTTP status, a page or a redirect. */
function ignoreProxyRefusal(error: unknown): undefined {
  if (!(error instanceof LedgerholdError) || error.kind === 'external') throw error;
}
