/** Adapts the number of blocks per request to the response sizes and to rejected requests. */
export interface BatchSize {
  next(): number;
  /** Records that `items` blocks arrived in a response of `bytes` bytes. */
  took(items: number, bytes: number): void;
  /** Records that a request for `items` blocks was rejected as too large. */
  refused(items: number): void;
}

const FIRST = 8;
/** Batches of more than 100 were no faster with any client. */
export const MOST_ITEMS = 100;
/** With two responses of this size in flight, memory stays far below 200 MB. */
export const ANSWER_BYTES = 1 << 20;

export function batchSize(budget = ANSWER_BYTES): BatchSize {
  let [most, perItem, everRefused] = [FIRST, 0, false];
  /** The last rejected size, and the number of responses before it is retried, which doubles on each rejection. */
  let [refusedAt, patience, answers] = [Number.POSITIVE_INFINITY, 1, 0];
  return {
    next: () => Math.max(1, Math.min(most, perItem === 0 ? most : Math.floor(budget / perItem))),
    took(items, bytes) {
      // The size estimate rises immediately but falls gradually, because the next blocks may be large again.
      perItem = Math.max(bytes / items, perItem * 0.75);
      answers += 1;
      if (items >= refusedAt) [refusedAt, patience] = [Number.POSITIVE_INFINITY, 1];
      if (items < most || (most + 1 >= refusedAt && answers < patience)) return;
      most = Math.min(MOST_ITEMS, everRefused ? most + 1 : most * 2);
    },
    refused(items) {
      everRefused = true;
      if (items > 1) [refusedAt, patience, answers] = [items, patience * 2, 0];
      most = Math.max(1, Math.min(most, items >> 1));
    },
  };
}
