import { withAbortSignal } from './blocks.ts';

const createTimeoutError = (seconds: number): Error =>
  Object.assign(new Error(`no answer within ${seconds} s`), { code: 'ETIMEDOUT' });

/** Limits the time for which a store is silent, not the length of a transfer. No SDK has such a limit. */
export function startStallTimer(seconds: number) {
  const stalled = new AbortController();
  const { signal } = stalled;
  let timer: NodeJS.Timeout | undefined;
  const stop = () => clearTimeout(timer);
  const start = () => {
    timer = setTimeout(() => stalled.abort(createTimeoutError(seconds)), seconds * 1000).unref();
  };
  start();
  return {
    signal,
    /** Settles like the store's answer, and ends the timer. */
    awaitAnswer: <T>(answer: Promise<T>): Promise<T> =>
      new Promise<T>((resolve, reject) => {
        signal.addEventListener('abort', () => reject(signal.reason));
        answer.then(resolve, reject);
      }).finally(stop),
    /** Yields what the store sends, and ends the timer. The time of the consumer does not count. */
    async *receive<T>(items: AsyncIterable<T>): AsyncGenerator<T> {
      try {
        for await (const item of withAbortSignal(items, signal)) {
          stop();
          yield item;
          start();
        }
      } finally {
        stop();
      }
    },
  };
}
