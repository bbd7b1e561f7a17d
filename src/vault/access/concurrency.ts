import { DEFAULT_CONCURRENCY, mapAbortable, mapConcurrent } from '#io/async/map-concurrent.ts';

/** Bounds the documents in memory. With more, the processor is the limit even if the bucket is 30 ms away. */
export const NODE_CONCURRENCY = 16;

/**
 * Reads nodes side by side, and resolves in their order. After a failure it starts no further node, and rejects once
 * the running ones have ended. If `read` fans out too, give all nodes one vault from `withRequestLimit`.
 */
export const mapNodes = <Node, Result>(
  nodes: Iterable<Node>,
  read: (node: Node) => Promise<Result>,
): Promise<Result[]> => mapAbortable([...nodes], (node) => read(node), NODE_CONCURRENCY);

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
