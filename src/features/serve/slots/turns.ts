import pLimit from 'p-limit';
import type { Clock } from '#core/ports.ts';
import { getTurnSeconds, RUN_CONCURRENCY } from '#core/time/schedule-fit.ts';
import { type Pause, settlesWithin } from '#io/async/time-limit.ts';
import type { ServedNode } from './node-schedule.ts';

/** The least time for which a source waits for its readers. */
const MIN_READER_WAIT_SECONDS = 30;

/** Lets the nodes take turns. A run that outlasts its turn goes on beside the next, so a stuck node holds up no other. */
export interface RunQueue {
  /**
   * Runs `work` in its turn, but first waits for the due runs of the node's readers, so that the backups of a round fit together. A
   * reader that takes more than a quarter of the node's interval is not waited for: its earlier backup fits too.
   */
  runAfterReaders<T>(node: ServedNode, signal: AbortSignal, work: () => Promise<T>): Promise<T>;
  /** Resolves when no run has a turn or waits for one, but after the length of one turn at the latest. */
  waitUntilIdle(): Promise<void>;
}

export function createRunQueue(nodes: readonly ServedNode[], clock: Clock, pause: Pause): RunQueue {
  const turnSeconds = getTurnSeconds(nodes.map(({ schedule }) => schedule.everySeconds));
  const limit = pLimit(RUN_CONCURRENCY);
  const turns = new Set<Promise<unknown>>();
  /** By node: until when it has no run to do, and the end of its next run. */
  const states = new Map(nodes.map(({ name }) => [name, { idleUntil: 0, ended: Promise.withResolvers<void>() }]));
  const run = <T>(work: () => Promise<T>) => {
    const result = Promise.withResolvers<T>();
    const turn = limit(() => settlesWithin(turnSeconds, work().then(result.resolve, result.reject), pause));
    turns.add(turn);
    void turn.then(() => turns.delete(turn));
    return result.promise;
  };
  const runAfterReaders: RunQueue['runAfterReaders'] = async ({ name, schedule, readers = [] }, signal, work) => {
    const now = clock.now();
    const { ended = Promise.withResolvers<void>() } = states.get(name) ?? {};
    states.set(name, { idleUntil: 0, ended });
    const busy = readers
      .flatMap((each) => states.get(each) ?? [])
      .filter(({ idleUntil }) => idleUntil <= now.getTime());
    const seconds = Math.max(MIN_READER_WAIT_SECONDS, schedule.everySeconds / 4);
    if (busy.length > 0)
      await settlesWithin(seconds, Promise.all(busy.map((each) => each.ended.promise)), pause, signal);
    try {
      return await run(work);
    } finally {
      states.set(name, { idleUntil: schedule.next(now).getTime(), ended: Promise.withResolvers() });
      ended.resolve();
    }
  };
  return {
    runAfterReaders,
    waitUntilIdle: async () => void (await settlesWithin(turnSeconds, Promise.all(turns), pause)),
  };
}
