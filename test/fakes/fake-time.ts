import type { Clock } from '#core/ports.ts';

interface Sleeper {
  wakesAt: number;
  readonly wake: () => void;
}

/** A fake clock that advances only in `pass`, waking paused callers in order. */
export class FakeTime implements Clock {
  #now: number;
  readonly #sleepers = new Set<Sleeper>();

  constructor(start: string) {
    this.#now = Date.parse(start);
  }

  readonly now = (): Date => new Date(this.#now);

  readonly pause = async (seconds: number, signal?: AbortSignal): Promise<void> => {
    signal?.throwIfAborted();
    const done = Promise.withResolvers<void>();
    const sleeper = { wakesAt: this.#now + seconds * 1000, wake: done.resolve };
    this.#sleepers.add(sleeper);
    const onAbort = () => done.reject(signal?.reason);
    signal?.addEventListener('abort', onAbort, { once: true });
    await done.promise.finally(() => {
      this.#sleepers.delete(sleeper);
      signal?.removeEventListener('abort', onAbort);
    });
  };

  /** Sets the clock, as an operator would. Pauses keep their length. */
  step(to: string): void {
    const by = Date.parse(to) - this.#now;
    this.#now += by;
    for (const sleeper of this.#sleepers) sleeper.wakesAt += by;
  }

  /** Advances the clock to `until`, and wakes every caller whose pause ends by then. */
  async pass(until: string): Promise<void> {
    const end = Date.parse(until);
    for (;;) {
      await settle();
      const next = [...this.#sleepers].sort((a, b) => a.wakesAt - b.wakesAt)[0];
      if (next === undefined || next.wakesAt > end) break;
      this.#now = Math.max(this.#now, next.wakesAt);
      this.#sleepers.delete(next);
      next.wake();
    }
    this.#now = end;
  }
}

/** Yields to the event loop so that pending callbacks run. */
async function settle(): Promise<void> {
  for (let turn = 0; turn < 4; turn += 1) await new Promise((resolve) => setImmediate(resolve));
}
