import pLimit from 'p-limit';

export type Pause = (seconds: number, signal: AbortSignal) => Promise<void>;

/** Runs that start together. More would only share the same disk. */
const RUN_CONCURRENCY = 2;

/** The longest time for which one run makes others wait. */
const MAX_TURN_SECONDS = 300;

/** Lets the nodes take turns. A run that outlasts its turn goes on beside the next, so a stuck node holds up no other. */
export interface RunQueue {
  run<T>(work: () => Promise<T>): Promise<T>;
  /** Resolves when no run has a turn or waits for one, but after the length of one turn at the latest. */
  waitUntilIdle(): Promise<void>;
}

/** `intervals`: the seconds between the slots of each node. */
export function createRunQueue(intervals: readonly number[], pause: Pause): RunQueue {
  const turnSeconds = Math.min(MAX_TURN_SECONDS, ...intervals.map((seconds) => seconds / 4));
  const limit = pLimit(RUN_CONCURRENCY);
  const turns = new Set<Promise<unknown>>();
  return {
    run: <T>(work: () => Promise<T>) => {
      const result = Promise.withResolvers<T>();
      const turn = limit(() => waitAtMost(turnSeconds, work().then(result.resolve, result.reject), pause));
      turns.add(turn);
      void turn.then(() => turns.delete(turn));
      return result.promise;
    },
    waitUntilIdle: async () => void (await waitAtMost(turnSeconds, Promise.all(turns), pause)),
  };
}

/** Resolves to true when `event` has settled, or to false after `seconds` or when `signal` aborts. Never rejects. */
export async function waitAtMost(
  seconds: number,
  event: Promise<unknown>,
  pause: Pause,
  signal?: AbortSignal,
): Promise<boolean> {
  const timer = new AbortController();
  const elapsed = pause(seconds, signal === undefined ? timer.signal : AbortSignal.any([signal, timer.signal]));
  const hasSettled = await Promise.race([
    Promise.allSettled([event]).then(() => true),
    Promise.allSettled([elapsed]).then(() => false),
  ]);
  timer.abort();
  return hasSettled;
}
