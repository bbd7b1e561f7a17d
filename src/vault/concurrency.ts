import pLimit from 'p-limit';

/** Enough to hide the latency of a bucket, and few enough for any server. */
const DEFAULT_CONCURRENCY = 32;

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

/** Like `mapConcurrent`, but lazily, for callers that may stop early. Batch sizes double from `firstBatchSize`. */
export async function* mapLazilyInGrowingBatches<T, R>(
  items: readonly T[],
  work: (item: T) => Promise<R>,
  firstBatchSize = DEFAULT_CONCURRENCY,
): AsyncGenerator<R> {
  for (
    let at = 0, size = firstBatchSize;
    at < items.length;
    at += size, size = Math.min(2 * size, DEFAULT_CONCURRENCY)
  ) {
    yield* await Promise.all(items.slice(at, at + size).map(work));
  }
}

export const createSeqRange = (lastSeq: number): number[] => Array.from({ length: lastSeq }, (_, n) => n + 1);
