import { getPushback, type Pushback } from '#io/async/pushback.ts';
import type { RpcOutcome } from '#io/http/json-rpc.ts';
import { NotJsonRpc } from '#io/http/json-rpc-errors.ts';
import { withNetworkRetry } from '../../shared/retry.ts';
import { type BlockMethod, isResponseTooLarge } from '../clients.ts';
import { type BatchSizer, createBatchSizer } from './batch-size.ts';
import type { ReadBlock } from './block-response.ts';
import { assertNotRateLimited, fetchHeadNumber, isRateLimitOutcome, type NodeConnection } from './calls.ts';
import { BlockMissing, NodeRefused, NodeWentBackwards } from './errors.ts';

/** More concurrent requests were no faster, and each one needs memory. */
const MAX_IN_FLIGHT = 2;

export interface BlockSource {
  readonly node: NodeConnection;
  readonly way: BlockMethod;
  readonly read: ReadBlock;
}

/** The blocks `first` to `last` in order. The size of the batches adapts to the node. */
export async function* streamBlocksInOrder(
  source: BlockSource,
  first: number,
  last: number,
  signal: AbortSignal,
): AsyncIterable<Uint8Array> {
  const size = createBatchSizer();
  const controller = new AbortController();
  const combinedSignal = AbortSignal.any([signal, controller.signal]);
  const queue: Promise<readonly Uint8Array[]>[] = [];
  let next = first;
  const fillQueue = () => {
    while (queue.length < MAX_IN_FLIGHT && next <= last) {
      const count = Math.min(size.getNextSize(), last - next + 1);
      const range = fetchBlockRangeInBatches(source, next, count, size, combinedSignal);
      // The error surfaces when the range is awaited. Until then, an unhandled rejection would end the process.
      range.catch(() => {});
      queue.push(range);
      next += count;
    }
  };
  try {
    for (;;) {
      fillQueue();
      const range = queue.shift();
      if (range === undefined) return;
      yield* await range;
    }
  } finally {
    controller.abort(new Error('the reader has stopped'));
  }
}

async function fetchBlockRangeInBatches(
  source: BlockSource,
  first: number,
  count: number,
  size: BatchSizer,
  signal: AbortSignal,
): Promise<readonly Uint8Array[]> {
  const received = new Map<number, Uint8Array>();
  let wanted = Array.from({ length: count }, (_, at) => first + at);
  /** Most blocks per request for this range. Halves after each request that yields no block, so that the loop ends. */
  let limit = count;
  while (wanted.length > 0) {
    let requested = wanted.slice(0, Math.min(limit, size.getNextSize()));
    const before = received.size;
    await withNetworkRetry(
      source.node.retry,
      signal,
      () => fetchBlockBatchIntoMap(source, requested, received, size, signal),
      (error, isLast, failures) => {
        requested = requested.filter((number) => !received.has(number));
        shrinkBatchesAfterFailure(size, requested.length, getPushback(error), failures);
        // Some nodes answer every batch with status 500. The last attempt asks for a single block.
        requested = requested.slice(0, isLast ? 1 : size.getNextSize());
      },
    );
    if (received.size === before) limit = Math.max(1, requested.length >> 1);
    wanted = wanted.filter((number) => !received.has(number));
  }
  return Array.from({ length: count }, (_, at) => received.get(first + at) ?? new Uint8Array());
}

/**
 * Most rate limits count requests, so smaller batches would reach them sooner. But some count calls, and never let a
 * large batch pass. That shows when waiting does not help.
 */
function shrinkBatchesAfterFailure(
  size: BatchSizer,
  items: number,
  pushback: Pushback | undefined,
  failures: number,
): void {
  if (pushback === undefined) return size.recordRejection(items);

  const hasWaitedInVain = failures > (pushback.retryAfterSeconds === undefined ? 2 : 1);
  if (hasWaitedInVain) size.recordThrottling(items);
}

/** Makes one request and stores its blocks in `received`. The caller requests the missing ones again. */
async function fetchBlockBatchIntoMap(
  source: BlockSource,
  requested: readonly number[],
  received: Map<number, Uint8Array>,
  size: BatchSizer,
  signal: AbortSignal,
): Promise<void> {
  const { node, way } = source;
  const batch = await node.rpc(requested.map(way.call), signal);
  if (batch.kind === 'too much') {
    assertNotRateLimited(node, batch);
    return size.recordRejection(requested.length);
  }

  let receivedCount = 0;
  let tooLarge = false;
  for (const [at, number] of requested.entries()) {
    const outcome = batch.outcomes[at];
    if (isRateLimitOutcome(outcome)) continue;
    const over = outcome !== undefined && 'error' in outcome && isResponseTooLarge(outcome.error);
    tooLarge ||= over;
    if (outcome === undefined || over) {
      if (requested.length === 1) throw createSingleCallError(source, outcome);
      continue;
    }
    const bytes = await source.read(number, outcome, signal);
    if (bytes === undefined) throw await diagnoseMissingBlock(node, number, signal);
    received.set(number, bytes);
    receivedCount += 1;
  }

  assertNotRateLimited(node, batch);
  if (tooLarge) size.recordRejection(requested.length);
  else if (receivedCount > 0) size.recordSuccess(receivedCount, batch.bytes);
}

/** The error for a failed request of one block, which cannot be split any further. */
function createSingleCallError({ node, way }: BlockSource, outcome: RpcOutcome | undefined): Error {
  if (outcome === undefined || !('error' in outcome))
    return new NotJsonRpc(node.name, `it does not answer ${way.name}`);
  return new NodeRefused(node.name, way.name, outcome.error);
}

/** Queries the node's head to tell a node that has gone backwards from one with a gap in its blocks. */
async function diagnoseMissingBlock(node: NodeConnection, number: number, signal: AbortSignal): Promise<Error> {
  const head = await fetchHeadNumber(node, signal);
  return head < number ? new NodeWentBackwards(node.name, number, head) : new BlockMissing(node.name, number, head);
}
