import { DEFAULT_CONCURRENCY, mapConcurrent } from '../io/async/map-concurrent.ts';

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

/** Like `mapConcurrent`, but keeps the items that pass a test. */
export async function filterConcurrent<T>(items: readonly T[], test: (item: T) => Promise<boolean>): Promise<T[]> {
  const passed = await mapConcurrent(items, test);
  return items.filter((_, index) => passed[index]);
}

export const createSeqRange = (lastSeq: number): number[] => Array.from({ length: lastSeq }, (_, n) => n + 1);
