interface Timer {
  readonly at: number;
  readonly wake: () => void;
}

/** Virtual time for many executions at once. It replaces the timers of its thread. */
export class FleetTime {
  #now = Date.parse('2027-01-04T00:00:00Z');
  readonly #timers = new Set<Timer>();

  constructor() {
    Object.assign(globalThis, { setTimeout: this.#start, clearTimeout: (timer: Timer) => this.#timers.delete(timer) });
  }

  readonly now = (): Date => new Date(this.#now);

  /** Whole seconds let many timers share one round of the event loop. */
  readonly #start = (wake: () => void, ms = 0): Timer => {
    const timer = { at: this.#now + Math.ceil(ms / 1000) * 1000, wake };
    this.#timers.add(timer);
    return timer;
  };

  readonly sleep = (seconds: number): Promise<void> => new Promise((resolve) => this.#start(resolve, seconds * 1000));

  /** Like a schedule, it does not wait for the previous call. A rejection ends the thread. */
  repeat(firstSeconds: number, everySeconds: number, work: () => Promise<unknown>): void {
    this.#start(() => {
      this.repeat(everySeconds, everySeconds, work);
      void work();
    }, firstSeconds * 1000);
  }

  async pass(seconds: number): Promise<void> {
    const end = this.#now + seconds * 1000;
    while (this.#now < end) {
      const timers = [...this.#timers];
      this.#now = timers.reduce((earliest, { at }) => Math.min(earliest, at), end);
      for (const timer of timers) if (timer.at <= this.#now && this.#timers.delete(timer)) timer.wake();

      await new Promise(setImmediate);
    }
  }
}
