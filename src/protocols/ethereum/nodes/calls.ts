import { markPushback } from '#io/async/pushback.ts';
import type { JsonRpc, RpcBatch, RpcCall, RpcFailure, RpcOutcome } from '#io/http/json-rpc.ts';
import { NotJsonRpc, RpcRefused, RpcUnavailable } from '#io/http/json-rpc-errors.ts';
import { type NodeRetry, withNetworkRetry } from '../../shared/retry.ts';
import {
  isBlockNotFound,
  isFinalityUnsupported,
  isMethodUnavailable,
  isRateLimited,
  isStateMissing,
  namesRateLimit,
  toHexQuantity,
} from '../clients.ts';
import { AnswerUnreadable, NodeRefused, OtherBlock } from './errors.ts';

/** A node to call. `name` is its name in the config. */
export interface NodeConnection {
  readonly name: string;
  readonly rpc: JsonRpc;
  readonly retry: NodeRetry;
}

/** Sends the calls as a batch, and halves it if the node cannot answer it in full. Retries transient failures. */
export async function callBatchSplittingIfIncomplete(
  node: NodeConnection,
  calls: readonly RpcCall[],
  signal: AbortSignal,
): Promise<readonly RpcOutcome[]> {
  if (calls.length === 0) return [];

  const answered = new Map<RpcCall, RpcOutcome>();
  await withNetworkRetry(node.retry, signal, async () => {
    const open = calls.filter((call) => !answered.has(call));
    const batch = await node.rpc(open, signal);
    for (const [at, call] of open.entries()) {
      const outcome = batch.kind === 'answers' ? batch.outcomes[at] : undefined;
      if (outcome !== undefined && !isRateLimitOutcome(outcome)) answered.set(call, outcome);
    }
    assertNotRateLimited(node, batch);
  });

  const outcomes = calls.flatMap((call) => answered.get(call) ?? []);
  if (outcomes.length === calls.length) return outcomes;

  const [only] = calls;
  if (calls.length === 1) throw new NotJsonRpc(node.name, `it does not answer ${only?.method}`);
  const half = calls.length >> 1;
  const first = await callBatchSplittingIfIncomplete(node, calls.slice(0, half), signal);
  return [...first, ...(await callBatchSplittingIfIncomplete(node, calls.slice(half), signal))];
}

export const isRateLimitOutcome = (outcome: RpcOutcome | undefined): boolean =>
  outcome !== undefined && 'error' in outcome && isRateLimited(outcome.error);

/** Throws `RpcUnavailable` if the node says that there were too many calls. The caller keeps the other outcomes. */
export function assertNotRateLimited({ name, retry }: NodeConnection, batch: RpcBatch): void {
  const refusal = findRateLimitRefusal(batch);
  if (refusal === undefined) return;

  const isPartlyServed = batch.kind === 'answers' && batch.outcomes.some((each) => each && 'result' in each);
  if (isPartlyServed) retry.pacer.recordAnswer();
  throw markPushback(new RpcUnavailable(name, refusal.message, true), { kind: 'slow-down' });
}

function findRateLimitRefusal(batch: RpcBatch): RpcFailure | undefined {
  if (batch.kind === 'answers')
    return batch.outcomes.flatMap((each) => (each && 'error' in each ? each.error : [])).find(isRateLimited);
  return batch.error !== undefined && namesRateLimit(batch.error) ? batch.error : undefined;
}

export async function callOne(node: NodeConnection, call: RpcCall, signal: AbortSignal): Promise<RpcOutcome> {
  const [outcome] = await callBatchSplittingIfIncomplete(node, [call], signal);
  if (outcome === undefined) throw new NotJsonRpc(node.name, `it does not answer ${call.method}`);
  return outcome;
}

/** The result of a call, or undefined if the node or its proxy does not offer the method. Rejects if the node fails. */
export async function callIfOffered(node: NodeConnection, call: RpcCall, signal: AbortSignal): Promise<unknown> {
  try {
    const outcome = await callOne(node, call, signal);
    return 'error' in outcome ? undefined : outcome.result;
  } catch (error) {
    if (!(error instanceof RpcRefused || error instanceof NotJsonRpc)) throw error;
    // A refused login looks the same, but also fails for a method that every node offers.
    await fetchHeadNumber(node, signal);
    return undefined;
  }
}

export async function fetchHeadNumber(node: NodeConnection, signal: AbortSignal): Promise<number> {
  const method = 'eth_blockNumber';
  const outcome = await callOne(node, { method, params: [] }, signal);
  if ('error' in outcome) throw new NodeRefused(node.name, method, outcome.error);
  return parseBlockNumber(node, method, outcome.result);
}

/** Asks for an account's balance, which needs the block's state. Undefined if the node does not offer that method. */
export async function fetchHasState(
  node: NodeConnection,
  number: number,
  signal: AbortSignal,
): Promise<boolean | undefined> {
  const method = 'eth_getBalance';
  const outcome = await callOne(node, { method, params: [`0x${'0'.repeat(40)}`, toHexQuantity(number)] }, signal);

  // Without the state, Besu answers with null.
  if ('result' in outcome) return outcome.result !== null;
  if (isStateMissing(outcome.error)) return false;
  if (isMethodUnavailable(outcome.error)) return undefined;
  throw new NodeRefused(node.name, method, outcome.error);
}

const BY_NUMBER = 'eth_getBlockByNumber';

const INTERNAL_ERROR = -32603;

/** Returns undefined if the chain or the client has no finalized blocks. */
export async function fetchFinalizedNumber(node: NodeConnection, signal: AbortSignal): Promise<number | undefined> {
  const queryTag = (tag: string) => callOne(node, { method: BY_NUMBER, params: [tag, false] }, signal);
  let outcome = await queryTag('finalized');
  const isUnclear =
    'error' in outcome && outcome.error.code === INTERNAL_ERROR && !isFinalityUnsupported(outcome.error);
  // An internal error is either transient or means that the node does not know the block tag `finalized`. Assume the
  // latter if a query for `latest` works and the one for `finalized` fails again.
  if (isUnclear && 'result' in (await queryTag('latest'))) {
    outcome = await queryTag('finalized');
    if ('error' in outcome && outcome.error.code === INTERNAL_ERROR) return undefined;
  }
  if ('result' in outcome) return outcome.result === null ? undefined : parseBlockRef(node, outcome.result).number;
  if (isFinalityUnsupported(outcome.error)) return undefined;
  throw new NodeRefused(node.name, BY_NUMBER, outcome.error);
}

export async function fetchBlockHashes(
  node: NodeConnection,
  numbers: readonly number[],
  signal: AbortSignal,
): Promise<readonly (string | undefined)[]> {
  const calls = numbers.map((number) => ({ method: BY_NUMBER, params: [toHexQuantity(number), false] }));
  const outcomes = await callBatchSplittingIfIncomplete(node, calls, signal);
  return outcomes.map((outcome, at) => {
    const requested = numbers[at] ?? 0;
    if ('error' in outcome) {
      if (isBlockNotFound(outcome.error)) return undefined;
      throw new NodeRefused(node.name, BY_NUMBER, outcome.error);
    }
    if (outcome.result === null) return undefined;
    const { number, hash } = parseBlockRef(node, outcome.result);
    if (number !== requested) throw new OtherBlock(node.name, requested, number);
    return hash;
  });
}

function parseBlockRef(node: NodeConnection, value: unknown): { readonly number: number; readonly hash: string } {
  const { number, hash } = (typeof value === 'object' && value !== null ? value : {}) as Record<string, unknown>;
  if (typeof hash !== 'string' || !/^0x[0-9a-f]{64}$/i.test(hash)) {
    throw new AnswerUnreadable(node.name, BY_NUMBER, 'a block without a hash');
  }
  return { number: parseBlockNumber(node, BY_NUMBER, number), hash: hash.toLowerCase() };
}

function parseBlockNumber({ name }: NodeConnection, method: string, value: unknown): number {
  const number = typeof value === 'string' && /^0x[0-9a-f]{1,14}$/i.test(value) ? Number(value) : Number.NaN;
  if (!Number.isSafeInteger(number)) throw new AnswerUnreadable(name, method, 'something that is not a block number');
  return number;
}
