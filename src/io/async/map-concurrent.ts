import pLimit from 'p-limit';

/** Enough to hide the latency of a bucket, and few enough for any server. */
export const DEFAULT_CONCURRENCY = 32;

/** Runs `work` for each item, at most `concurrency` at a time. Resolves in order, or rejects on the first error. */
export async function mapConcurrent<T, R>(
  items: Iterable<T>,
  work: (item: T) => Promise<R>,
  concurrency = DEFAULT_CONCURRENCY,
): Promise<R[]> {
  const limit = pLimit(concurrency);
  try {
    return await Promise.all(Array.from(items, (item) => limit(() => work(item))));
  } finally {
    // After a failure, start nothing new.
    limit.clearQueue();
  }
}
