import type * as z from 'zod';
import { dropFailure } from '#core/errors.ts';
import { MAX_NODE_RESPONSE_BYTES } from '#core/parsing/input-limits.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getPacer } from '#io/async/pacer.ts';
import { createJsonRpcClient, type RpcFailure, type RpcOutcome } from '#io/http/json-rpc.ts';
import type { NodePorts } from '../contracts/fetched.ts';
import { readNodeFiles } from '../shared/node-files.ts';
import { systemRetryTiming, withNetworkRetry, withRateLimitWaits } from '../shared/retry.ts';
import { CONF_FILES, readOption } from './conf.ts';
import { NodeStarting, NotMultiChain, WalletCallFailed, WalletLocked, WrongChainName } from './errors.ts';
import type { MultiChainNode } from './schema.ts';

/** A node's JSON-RPC. Rejects with an error of `errors.ts` or `src/io/http/json-rpc-errors.ts`, or what `http` fails with. */
export interface WalletRpc {
  /** Makes a read-only call, and retries while the node is busy or unreachable. */
  call<Schema extends z.ZodType>(method: string, params: readonly unknown[], schema: Schema): Promise<z.infer<Schema>>;
  /**
   * Calls one method once per parameter list, in batches, and returns the results in order. `read` maps each result as
   * it arrives. `batch` is the number of calls per request; the default suits small calls.
   */
  callBatched<Schema extends z.ZodType, Value>(
    method: string,
    params: readonly (readonly unknown[])[],
    schema: Schema,
    parseResultOrThrow: (result: z.infer<Schema>, at: number) => Value,
    batch?: number,
  ): Promise<Value[]>;
  /** Makes a call, repeated only if a rate limit refuses it, and ignores its result. Success does not guarantee a change, so check afterwards. */
  callOnce(method: string, params: readonly unknown[]): Promise<void>;
}

/** For optional calls: resolves to undefined if the node rejects the call, for example because of `-rpcallowmethod`. */
export async function ignoreRefusedCall<T>(call: Promise<T>): Promise<T | undefined> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the call is optional
  return call.catch(dropFailure(WalletCallFailed));
}

/** The part of a node's config that RPC calls need. */
export type MultiChainRpcNode = Pick<MultiChainNode, 'blockchain' | 'rpc' | 'auth' | 'folder' | 'state'> & {
  readonly name: string;
};

/** A node has four RPC threads and a queue of 16, which it shares with other clients. */
const RPC_CONCURRENCY = 3;
const DEFAULT_BATCH_SIZE = 100;

/** Long, because a node responds slowly while it processes blocks or when its wallet is large. */
const RPC_TIMEOUT_MS = 5 * 60_000;

/** MultiChain answers 403 before it reads the password. */
const FORBIDDEN_REMEDY =
  'The node refuses this machine’s address, and has not checked the password. Add `rpcallowip=ADDRESS` to its multichain.conf, and restart it. For a node in a container, that is the gateway of the container’s network.';

/** `totalMs` is the timeout of each call. */
export async function createWalletRpc(
  { name, blockchain, rpc, auth, folder, state }: MultiChainRpcNode,
  { http, secret, signal }: Pick<NodePorts, 'http' | 'secret' | 'signal'>,
  totalMs = RPC_TIMEOUT_MS,
): Promise<WalletRpc> {
  // After a lost machine, only the restored data folder has the password.
  const password = await secret(auth.password).catch(async (error: unknown) => {
    const own = state?.folder ?? folder;
    const found = own && readOption((await readNodeFiles(own, CONF_FILES)).files, 'rpcpassword');
    if (found === undefined) throw error;
    return found;
  });
  const credentials = Buffer.from(`${auth.user}:${password}`).toString('base64');
  const endpoint = { name, url: rpc, authorization: `Basic ${credentials}`, errorsHaveStatus: true };
  const send = createJsonRpcClient({
    ...endpoint,
    forbiddenRemedy: FORBIDDEN_REMEDY,
    http: http([rpc], { totalMs, maxBytes: MAX_NODE_RESPONSE_BYTES }),
  });
  const retry = { timing: systemRetryTiming, pacer: getPacer(rpc, name) };

  const buildCall = (method: string, params: readonly unknown[]) => ({ method, params, chain_name: blockchain });

  /** A batch that is rejected as too large is split in halves, down to single calls, which report their own errors. */
  async function sendBatchSplittingIfTooLarge(
    method: string,
    params: readonly (readonly unknown[])[],
  ): Promise<unknown[]> {
    const calls = params.map((each) => buildCall(method, each));
    const batch = await withNetworkRetry(retry, signal, () => send(calls, signal));
    if (batch.kind === 'answers') return batch.outcomes.map((outcome) => unwrapResult(method, outcome));
    const half = Math.ceil(params.length / 2);
    return [
      ...(await sendBatchSplittingIfTooLarge(method, params.slice(0, half))),
      ...(await sendBatchSplittingIfTooLarge(method, params.slice(half))),
    ];
  }

  function unwrapResult(method: string, outcome: RpcOutcome | undefined): unknown {
    if (outcome === undefined) throw new NotMultiChain(name, `it leaves ${method} unanswered`);
    if ('error' in outcome) throw toRpcError(method, outcome.error);
    return outcome.result;
  }

  function toRpcError(method: string, { code, message }: RpcFailure): Error {
    if (code === -28) return new NodeStarting(name, message);
    if (code === -13) return new WalletLocked(name);
    if (code === -32600 && message === 'Wrong chain name') return new WrongChainName(name, blockchain);
    return new WalletCallFailed(name, method, `${code} ${message}`);
  }

  function parseResultOrThrow<Schema extends z.ZodType>(
    method: string,
    schema: Schema,
    result: unknown,
  ): z.infer<Schema> {
    const parsed = schema.safeParse(result);
    if (parsed.success) return parsed.data;
    const [issue] = parsed.error.issues;
    throw new NotMultiChain(
      name,
      `its answer to ${method} has an unexpected format: ${issue?.path.join('.') || 'at the top level'}`,
    );
  }

  return {
    call: async (method, params, schema) => {
      const [result] = await sendBatchSplittingIfTooLarge(method, [params]);
      return parseResultOrThrow(method, schema, result);
    },
    callOnce: async (method, params) => {
      const batch = await withRateLimitWaits(retry, signal, () => send([buildCall(method, params)], signal));
      if (batch.kind === 'answers') unwrapResult(method, batch.outcomes[0]);
    },
    callBatched: async (method, params, schema, mapResult, batch = DEFAULT_BATCH_SIZE) => {
      const starts = params.flatMap((_, at) => (at % batch === 0 ? [at] : []));
      const sendFrom = async (start: number) => {
        const results = await sendBatchSplittingIfTooLarge(method, params.slice(start, start + batch));
        return results.map((result, at) => mapResult(parseResultOrThrow(method, schema, result), start + at));
      };
      return (await mapConcurrent(starts, sendFrom, RPC_CONCURRENCY)).flat();
    },
  };
}
