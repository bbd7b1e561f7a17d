/** Adapts the number of blocks per request to the response sizes and to rejected requests. */
export interface BatchSizer {
  getNextSize(): number;
  /** Records that `items` blocks arrived in a response of `bytes` bytes. */
  recordSuccess(items: number, bytes: number): void;
  /** Records that a request for `items` blocks was rejected as too large. */
  recordRejection(items: number): void;
  /** Records that a rate limit keeps refusing a request for `items` blocks. The size recovers as fast as it grew. */
  recordThrottling(items: number): void;
}

const INITIAL_ITEMS = 8;
/** Batches of more than 100 were no faster with any client. */
export const MAX_BATCH_ITEMS = 100;
/** With two responses of this size in flight, memory stays far below 200 MB. */
export const TARGET_RESPONSE_BYTES = 1 << 20;

export function createBatchSizer(): BatchSizer {
  let limit = INITIAL_ITEMS;
  let bytesPerBlock = 0;
  let everRefused = false;
  /** The last batch size that the node rejected. It is tried again only after `retryAfter` successful responses. */
  let lastRejectedBatchSize = Number.POSITIVE_INFINITY;
  let retryAfter = 1;
  let responses = 0;
  return {
    getNextSize: () =>
      Math.max(1, Math.min(limit, bytesPerBlock === 0 ? limit : Math.floor(TARGET_RESPONSE_BYTES / bytesPerBlock))),
    recordSuccess(items, bytes) {
      // The size estimate rises immediately but falls gradually, because the next blocks may be large again.
      bytesPerBlock = Math.max(bytes / items, bytesPerBlock * 0.75);
      responses += 1;
      if (items >= lastRejectedBatchSize) [lastRejectedBatchSize, retryAfter] = [Number.POSITIVE_INFINITY, 1];
      if (items < limit || (limit + 1 >= lastRejectedBatchSize && responses < retryAfter)) return;
      limit = Math.min(MAX_BATCH_ITEMS, everRefused ? limit + 1 : limit * 2);
    },
    recordThrottling(items) {
      limit = Math.max(1, Math.min(limit, items >> 1));
    },
    recordRejection(items) {
      everRefused = true;
      if (items > 1) [lastRejectedBatchSize, retryAfter, responses] = [items, retryAfter * 2, 0];
      limit = Math.max(1, Math.min(limit, items >> 1));
    },
  };
}
