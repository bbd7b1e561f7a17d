import pLimit from 'p-limit';
import type * as z from 'zod';
import { LedgerholdError } from '../../core/errors.ts';
import { jsonRpc, type RpcFailure, type RpcOutcome } from '../../io/json-rpc.ts';
import type { NodePorts } from '../fetched.ts';
import { patiently, realPatience } from '../patience.ts';
import { NodeStarting, NotMultiChain, WalletCallFailed, WalletLocked, WrongChainName } from './errors.ts';
import type { MultiChainNode } from './schema.ts';

/** A node's JSON-RPC. Rejects with an error of `errors.ts` or `src/io/json-rpc-errors.ts`, or what `http` fails with. */
export interface WalletRpc {
  /** Reads, and tries again where the node is busy or does not answer. */
  call<Form extends z.ZodType>(method: string, params: readonly unknown[], form: Form): Promise<z.infer<Form>>;
  /**
   * The same method with many parameters, in batches; the answers are in their order. `read`: called as they come.
   * `batch`: calls in one request; default: as many as are right for small ones.
   */
  each<Form extends z.ZodType, Value>(
    method: string,
    params: readonly (readonly unknown[])[],
    form: Form,
    read: (answer: z.infer<Form>, at: number) => Value,
    batch?: number,
  ): Promise<Value[]>;
  /** Changes the wallet, once. The answer says nothing, and success little: look at the wallet afterwards. */
  change(method: string, params: readonly unknown[]): Promise<void>;
}

/** For what a run can do without. Undefined if the node refuses the call, such as by `-rpcallowmethod`. */
export async function unlessRefused<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof WalletCallFailed) return undefined;
    throw error;
  }
}

/** Calls a node once, without retries. */
export async function isAnswering(rpc: WalletRpc): Promise<boolean> {
  try {
    await rpc.change('getblockcount', []);
    return true;
  } catch (error) {
    if (error instanceof LedgerholdError) return false;
    throw error;
  }
}

/** What the calls need of a node in the config. */
export type RpcNode = Pick<MultiChainNode, 'blockchain' | 'rpc' | 'auth'> & { readonly name: string };

/** A node has four threads for calls and room for 16 that wait; others call it too. */
const AT_ONCE = 3;
const BATCH = 100;

/** A node that is busy with blocks answers late, and a large wallet takes its time. */
const ANSWER_MS = 5 * 60_000;

/** Of one answer. Streams can have long descriptions. */
const MAX_BYTES = 64 << 20;

/** `totalMs`: how long a call may take. */
export async function walletRpc(
  { name, blockchain, rpc, auth }: RpcNode,
  { http, secret, signal }: Pick<NodePorts, 'http' | 'secret' | 'signal'>,
  totalMs = ANSWER_MS,
): Promise<WalletRpc> {
  const credentials = Buffer.from(`${auth.user}:${await secret(auth.password)}`).toString('base64');
  const endpoint = { name, url: rpc, authorization: `Basic ${credentials}`, errorsHaveStatus: true };
  const send = jsonRpc({ ...endpoint, http: http([rpc], { totalMs, maxBytes: MAX_BYTES }) });

  const callOf = (method: string, params: readonly unknown[]) => ({ method, params, chain_name: blockchain });

  /** What is too much at once is asked in halves; a single call then says what is wrong with each of them. */
  async function answersOf(method: string, params: readonly (readonly unknown[])[]): Promise<unknown[]> {
    const calls = params.map((each) => callOf(method, each));
    const batch = await patiently(realPatience, signal, () => send(calls, signal));
    if (batch.kind === 'answers') return batch.outcomes.map((outcome) => resultOf(method, outcome));
    const half = Math.ceil(params.length / 2);
    return [...(await answersOf(method, params.slice(0, half))), ...(await answersOf(method, params.slice(half)))];
  }

  function resultOf(method: string, outcome: RpcOutcome | undefined): unknown {
    if (outcome === undefined) throw new NotMultiChain(name, `it leaves ${method} unanswered`);
    if ('error' in outcome) throw failureOf(method, outcome.error);
    return outcome.result;
  }

  function failureOf(method: string, { code, message }: RpcFailure): Error {
    if (code === -28) return new NodeStarting(name, message);
    if (code === -13) return new WalletLocked(name);
    if (code === -32600 && message === 'Wrong chain name') return new WrongChainName(name, blockchain);
    return new WalletCallFailed(name, method, `${code} ${message}`);
  }

  function read<Form extends z.ZodType>(method: string, form: Form, answer: unknown): z.infer<Form> {
    const parsed = form.safeParse(answer);
    if (parsed.success) return parsed.data;
    const [issue] = parsed.error.issues;
    throw new NotMultiChain(
      name,
      `its answer to ${method} is not as specified: ${issue?.path.join('.') || 'as a whole'}`,
    );
  }

  return {
    call: async (method, params, form) => {
      const [answer] = await answersOf(method, [params]);
      return read(method, form, answer);
    },
    change: async (method, params) => {
      const batch = await send([callOf(method, params)], signal);
      if (batch.kind === 'answers') resultOf(method, batch.outcomes[0]);
    },
    each: async (method, params, form, take, batch = BATCH) => {
      const limit = pLimit(AT_ONCE);
      const starts = params.flatMap((_, at) => (at % batch === 0 ? [at] : []));
      const batches = starts.map((start) =>
        limit(async () => {
          const answers = await answersOf(method, params.slice(start, start + batch));
          return answers.map((answer, at) => take(read(method, form, answer), start + at));
        }),
      );
      try {
        return (await Promise.all(batches)).flat();
      } finally {
        // After a failure nothing more is asked.
        limit.clearQueue();
      }
    },
  };
}
