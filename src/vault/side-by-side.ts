import pLimit from 'p-limit';

/** Enough to hide the latency of a bucket, and few enough for any server. */
const AT_ONCE = 32;

/** Runs `work` for each item, at most `atOnce` at a time. Resolves in order, or rejects with the first failure. */
export async function sideBySide<T, R>(
  items: Iterable<T>,
  work: (item: T) => Promise<R>,
  atOnce = AT_ONCE,
): Promise<R[]> {
  const limit = pLimit(atOnce);
  try {
    return await Promise.all(Array.from(items, (item) => limit(() => work(item))));
  } finally {
    // After a failure, start nothing new.
    limit.clearQueue();
  }
}

/** Like `sideBySide`, but page by page, for callers that may stop early. `first`: size of the first page; each next one doubles. */
export async function* pageByPage<T, R>(
  items: readonly T[],
  work: (item: T) => Promise<R>,
  first = AT_ONCE,
): AsyncGenerator<R> {
  for (let [at, size] = [0, first]; at < items.length; at += size, size = Math.min(2 * size, AT_ONCE)) {
    yield* await Promise.all(items.slice(at, at + size).map(work));
  }
}

export const upTo = (last: number): number[] => Array.from({ length: last }, (_, n) => n + 1);
