import type { Clock } from '#core/ports.ts';
import type { Timer } from '#vault/members/idle-timeout.ts';

/** A virtual clock. `drive` jumps to the next timer whenever nothing else is left to run. */
export class VirtualTime implements Timer {
  #now = 0;
  readonly #waiting = new Set<{ readonly at: number; readonly wake: () => void }>();
  readonly clock: Clock = { now: () => new Date(Date.parse('2026-11-01T00:00:00Z') + this.#now) };

  now(): number {
    return this.#now;
  }

  /** Advances the clock without waking timers. Use it only while none is pending. */
  pass(seconds: number): void {
    this.#now += seconds * 1000;
  }

  after(ms: number, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const onAbort = () => {
      this.#waiting.delete(waiter);
      reject(signal.reason);
    };
    const wake = () => {
      signal.removeEventListener('abort', onAbort);
      resolve();
    };
    const waiter = { at: this.#now + ms, wake };
    signal.addEventListener('abort', onAbort, { once: true });
    this.#waiting.add(waiter);
    return promise;
  }

  /** Fires timers until `work` settles. Rejects if it is stuck with no timer pending. */
  async drive<T>(work: Promise<T>): Promise<T> {
    let isPending = true;
    const markSettled = () => {
      isPending = false;
    };
    work.then(markSettled, markSettled);
    for (let idle = 0; isPending;) {
      await new Promise((resolve) => setImmediate(resolve));
      if (!isPending) break;
      const next = [...this.#waiting].reduce<{ at: number; wake: () => void } | undefined>(
        (first, each) => (first === undefined || each.at < first.at ? each : first),
        undefined,
      );
      idle = next === undefined ? idle + 1 : 0;
      if (idle > 100) throw new Error('the work is stuck: it has not ended, and no timer is pending');
      if (next === undefined) continue;
      this.#waiting.delete(next);
      this.#now = Math.max(this.#now, next.at);
      next.wake();
    }
    return work;
  }
}
