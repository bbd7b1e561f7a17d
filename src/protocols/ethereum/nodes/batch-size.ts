/** Decides how many blocks to request at once, from the size of the answers and from refusals. */
export interface BatchSize {
  next(): number;
  /** `items` arrived, in an answer of `bytes`. */
  took(items: number, bytes: number): void;
  /** A request for `items` was too large. */
  refused(items: number): void;
}

const FIRST = 8;
/** With every client, more than a hundred at once was no faster. */
export const MOST_ITEMS = 100;
/** The wanted size of an answer. With two requests in flight, memory stays far below 200 MB. */
export const ANSWER_BYTES = 1 << 20;

export function batchSize(budget = ANSWER_BYTES): BatchSize {
  let [most, perItem, everRefused] = [FIRST, 0, false];
  /** The size that was refused last, and the number of answers before the next try. It doubles each time. */
  let [refusedAt, patience, answers] = [Number.POSITIVE_INFINITY, 1, 0];
  return {
    next: () => Math.max(1, Math.min(most, perItem === 0 ? most : Math.floor(budget / perItem))),
    took(items, bytes) {
      // Large blocks count at once, small ones gradually: the next blocks may be large again.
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
