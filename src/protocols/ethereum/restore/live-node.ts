import { getPacer } from '#io/async/pacer.ts';
import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { createJsonRpcClient } from '#io/http/json-rpc.ts';
import { type RpcAddress, toRpcEndpoint } from '../../schema/rpc-address.ts';
import { ignoreAbsentNode } from '../../shared/answers.ts';
import { IMMEDIATE_RETRIES, systemRetryTiming } from '../../shared/retry.ts';
import {
  callIfOffered,
  fetchBlockHashes,
  fetchHasState,
  fetchHeadNumber,
  type NodeConnection,
} from '../nodes/calls.ts';
import { openChainNode, RPC_BODY_BYTES } from '../nodes/chain-node.ts';
import { normalizeRules } from './rules.ts';

/** A node that may or may not have survived. A call that fails rejects with a `LedgerholdError`. */
export interface LiveNode {
  readHead(): Promise<number>;
  /** Undefined if the node does not have the block. */
  readHash(number: number): Promise<string | undefined>;
  /** The raw blocks `first` to `last`, both included. The caller must verify them. */
  streamBlocks(first: number, last: number): AsyncIterable<Uint8Array>;
  /** The node's active chain config. Undefined if the node is unreachable or does not offer `admin_nodeInfo`. */
  readConfig(): Promise<unknown>;
  /** Whether the node has the state of a block. Undefined if it has no method that tells. A file has no such method. */
  hasState?(number: number): Promise<boolean | undefined>;
  /** The result of any call. Undefined if the node is absent, or does not offer the method. A file has no such method. */
  ask?(method: string, ...params: readonly unknown[]): Promise<unknown>;
}

/** Short, because during a restore most nodes are unreachable. Three attempts take at most 9 s. */
const TIMEOUT_MS = 3_000;

/** Makes no network call. Throws `NodeAddressInvalid`. */
export function openLiveNode(address: RpcAddress, signal: AbortSignal): LiveNode {
  const endpoint = toRpcEndpoint(address);
  const allowlist = createOriginAllowlist([endpoint.url]);
  const http = createGuardedHttp(allowlist, { connectMs: TIMEOUT_MS, totalMs: TIMEOUT_MS });
  const rpc = createJsonRpcClient({ ...endpoint, http });
  const retry = { timing: systemRetryTiming, pacer: getPacer(endpoint.url, endpoint.name), delays: IMMEDIATE_RETRIES };
  const node: NodeConnection = { name: endpoint.name, rpc, retry };
  const ask = (method: string, ...params: readonly unknown[]) =>
    ignoreAbsentNode(callIfOffered(node, { method, params }, signal));
  return {
    ask,
    hasState: (number) => fetchHasState(node, number, signal),
    readHead: () => fetchHeadNumber(node, signal),
    readHash: async (number) => (await fetchBlockHashes(node, [number], signal))[0],
    streamBlocks(first, last) {
      const patient = createGuardedHttp(allowlist, { maxBytes: RPC_BODY_BYTES });
      // The node itself says which client it is.
      const source = openChainNode({ ...endpoint, ...systemRetryTiming, client: 'geth', http: patient });
      return source.streamBlocks(first, last, signal);
    },
    async readConfig() {
      // With IBFT and QBFT, GoQuorum may report the config under `istanbul` instead of `eth`.
      const protocols = Object.values(normalizeRules(normalizeRules(await ask('admin_nodeInfo'))['protocols']));
      return protocols.map((each) => normalizeRules(each)['config']).find((config) => config !== undefined);
    },
  };
}
