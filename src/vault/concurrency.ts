import { DEFAULT_CONCURRENCY } from '../io/async/map-concurrent.ts';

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
