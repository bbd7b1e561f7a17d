import type { Access } from './store.ts';

interface Timer {
  at: number;
  /** For an interval. */
  readonly everyMs?: number;
  readonly wake: () => void;
}

/** The part of the simulation that a process uses. */
interface World {
  trueTime: number;
  readonly clockTime: number;
  readonly logLines: readonly string[];
  recordPut: Access['onPut'];
  fail(oracle: string, message: string): never;
}

export const KILLED = Symbol('killed');

/** After this many rounds of the event loop, an unfinished command is assumed to be waiting for a timer. */
const IDLE_ROUNDS = 3;
const MAX_COMMAND_MS = 6 * 3_600_000;

/** One command of the product. Its timers run in virtual time, and it can be killed between any two changes. */
export class Process<Sim extends World = World> implements Access {
  readonly sim: Sim;
  /** As the holder of a lease. */
  readonly id: string;
  readonly #timers = new Set<Timer>();
  #changesLeft: number;

  constructor(sim: Sim, killAfterChanges = Number.POSITIVE_INFINITY) {
    this.sim = sim;
    this.id = `process-${sim.logLines.length}`;
    this.#changesLeft = killAfterChanges;
  }

  now = (): Date => new Date(this.sim.clockTime);
  onPut: Access['onPut'] = (store, key) => this.sim.recordPut(store, key);

  async change<T>(work: () => T): Promise<T> {
    this.#changesLeft -= 1;
    return this.#changesLeft < 0 ? new Promise(() => {}) : work();
  }

  startTimer(wake: () => void, ms = 0): Timer {
    const timer = { at: this.sim.trueTime + Math.ceil(ms), wake };
    this.#timers.add(timer);
    return timer;
  }

  startInterval(wake: () => void, everyMs: number, firstMs = everyMs): Timer & { unref(): Timer } {
    const timer = { at: this.sim.trueTime + firstMs, everyMs, wake, unref: (): Timer => timer };
    this.#timers.add(timer);
    return timer;
  }

  /** Lets time pass for whatever runs in the background. */
  async pass(ms: number): Promise<void> {
    await this.drive(new Promise<void>((resolve) => this.startTimer(resolve, ms)), ms);
  }

  /** Leaves out a quiet time. Other timers stand still meanwhile, and an interval that was due wakes once. */
  skip(ms: number): void {
    this.sim.trueTime += ms;
    for (const timer of [...this.#timers]) {
      if (timer.everyMs === undefined) timer.at += ms;
      else if (timer.at <= this.sim.trueTime) {
        timer.at += (Math.floor((this.sim.trueTime - timer.at) / timer.everyMs) + 1) * timer.everyMs;
        timer.wake();
      }
    }
  }

  stopTimer = (timer: unknown): void => void this.#timers.delete(timer as Timer);

  /** Lets time pass until the command has ended or is killed. */
  async drive<T>(command: Promise<T>, maxMs = MAX_COMMAND_MS): Promise<T | typeof KILLED> {
    const { sim } = this;
    const deadline = sim.trueTime + maxMs;
    const state = { hasEnded: false };
    void Promise.allSettled([command]).then(() => Object.assign(state, { hasEnded: true }));
    for (;;) {
      for (let round = 0; round < IDLE_ROUNDS && !state.hasEnded; round++) await new Promise(setImmediate);
      if (this.#changesLeft < 0) return KILLED;
      if (state.hasEnded) return command;
      const [next] = [...this.#timers].sort((a, b) => a.at - b.at);
      if (next === undefined || next.at > deadline) return sim.fail('no wait without a limit', 'the command hangs');
      sim.trueTime = Math.max(sim.trueTime, next.at);
      if (next.everyMs === undefined) this.#timers.delete(next);
      else next.at += next.everyMs;
      next.wake();
    }
  }
}
