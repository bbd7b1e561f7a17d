import { setImmediate } from 'node:timers/promises';
import type { Clock } from '#core/ports.ts';
import { prepareServe } from '#features/serve/ports.ts';
import { runScheduler } from '#features/serve/scheduler/scheduler.ts';
import type { Context } from '#features/shared/context.ts';

/** Runs the real scheduler against real servers. Its clock stands while any work is under way, and then jumps. */
export class VirtualServe implements AsyncDisposable {
  #now: number;
  readonly #busy = new Set<Promise<unknown>>();
  #ended: Promise<unknown> = Promise.resolve();
  readonly #abort = new AbortController();
  readonly #sleepers = new Set<{ readonly at: number; readonly wake: () => void }>();
  /** When the clock jumped, in real time, and to which time. */
  readonly #jumps: (readonly [real: number, virtual: number])[] = [];

  readonly clock: Clock = { now: () => new Date(this.#now) };
  readonly signal: AbortSignal = this.#abort.signal;

  constructor(start: number) {
    this.#now = start;
    this.#jumps.push([0, start]);
  }

  readonly convertFileTime = (time: Date): Date =>
    new Date(this.#jumps.findLast(([real]) => real <= time.getTime())?.[1] ?? this.#now);

  async start(ctx: Context): Promise<void> {
    const { nodes, ports } = await prepareServe(ctx);
    const { steps, alarms, outages, retired, deliveryWatch } = ports;
    const tracked = {
      ...this.#track(ports),
      steps: this.#track(steps),
      alarms: this.#track(alarms),
      ...(outages && { outages: this.#track(outages) }),
      ...(retired && { retired: this.#track(retired) }),
      deliveryWatch: deliveryWatch && this.#track(deliveryWatch),
      pause: this.#pause,
    };
    this.#ended = runScheduler(
      nodes.map((node) => this.#track(node)),
      tracked,
      this.signal,
    ).catch(() => {});
  }

  /** `beforeJump` lets the nodes catch up with the time that follows. */
  async pass(seconds: number, beforeJump: (to: Date) => Promise<void>): Promise<void> {
    const end = this.#now + seconds * 1000;
    for (;;) {
      await this.#waitUntilIdle();
      const [next] = [...this.#sleepers].toSorted((a, b) => a.at - b.at);
      const to = Math.min(next?.at ?? end, end);
      if (to > this.#now) {
        await beforeJump(new Date(to));
        this.#now = to;
        this.#jumps.push([Date.now(), to]);
      }
      if (next === undefined || next.at > end) return;
      next.wake();
    }
  }

  async #waitUntilIdle(): Promise<void> {
    for (let quietTurns = 0; quietTurns < 3;) {
      await Promise.allSettled(this.#busy);
      await setImmediate();
      quietTurns = this.#busy.size > 0 ? 0 : quietTurns + 1;
    }
  }

  readonly #pause = async (seconds: number, signal: AbortSignal = this.signal): Promise<void> => {
    signal.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const sleeper = { at: this.#now + seconds * 1000, wake: resolve };
    const onAbort = () => reject(signal.reason);
    this.#sleepers.add(sleeper);
    signal.addEventListener('abort', onAbort);

    await promise.finally(() => {
      this.#sleepers.delete(sleeper);
      signal.removeEventListener('abort', onAbort);
    });
  };

  /** Counts the calls of an object's functions that have not ended. */
  #track<T extends object>(target: T): T {
    const wrap =
      (call: (...args: unknown[]) => unknown) =>
      (...args: unknown[]) => {
        const result = call(...args);
        if (!(result instanceof Promise)) return result;
        this.#busy.add(result);
        return result.finally(() => this.#busy.delete(result));
      };
    const entries = Object.entries(target).map(([name, value]) => [
      name,
      typeof value === 'function' ? wrap(value) : value,
    ]);
    return Object.fromEntries(entries) as T;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#abort.abort(new Error('the test has ended'));
    await this.#ended;
  }
}
