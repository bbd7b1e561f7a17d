import pLimit from 'p-limit';

/** Enough to hide the latency of a bucket, and few enough for any server. */
export const DEFAULT_CONCURRENCY = 32;

/** Runs `work` for each item, at most `concurrency` at a time. Resolves in order, or rejects on the first error. */
export async function mapConcurrent<T, R>(
  items: Iterable<T>,
  work: (item: T) => Promise<R>,
  concurrency = DEFAULT_CONCURRENCY,
): Promise<R[]> {
  const all = [...items];
  // Most calls have few items, and a queue costs more than their work.
  if (all.length <= concurrency) return Promise.all(all.map((item) => Promise.resolve().then(() => work(item))));
  const limit = pLimit(concurrency);
  try {
    return await Promise.all(all.map((item) => limit(() => work(item))));
  } finally {
    // After a failure, start nothing new.
    limit.clearQueue();
  }
}

interface AbortOptions {
  readonly signal?: AbortSignal | undefined;
  /** Makes the reason with which the other jobs are aborted. Default: the error itself. */
  readonly toReason?: (error: unknown) => unknown;
}

/** Like `mapConcurrent`, but a failure also aborts the running jobs. Rejects with that failure once they have ended. */
export async function mapAbortable<T, R>(
  items: readonly T[],
  work: (item: T, index: number, signal: AbortSignal) => Promise<R>,
  concurrency: number,
  { signal, toReason = (error) => error }: AbortOptions = {},
): Promise<R[]> {
  const failed = new AbortController();
  const stop = signal === undefined ? failed.signal : AbortSignal.any([signal, failed.signal]);
  const failures: unknown[] = [];
  const results: R[] = [];
  const run = async ([index, item]: [number, T]) => {
    try {
      stop.throwIfAborted();
      results[index] = await work(item, index, stop);
    } catch (error) {
      failures.push(error);
      failed.abort(toReason(error));
    }
  };
  await mapConcurrent(items.entries(), run, concurrency);
  if (failures.length > 0) throw failures[0];
  return results;
}
