import type { Simulation } from './simulation.ts';
import type { Access } from './store.ts';

interface Timer {
  readonly at: number;
  readonly wake: () => void;
}

export const KILLED = Symbol('killed');

/** After this many rounds of the event loop, an unfinished command is assumed to be waiting for a timer. */
const IDLE_ROUNDS = 3;
const MAX_COMMAND_MS = 6 * 3_600_000;

/** One command of the product. Its timers run in virtual time, and it can be killed between any two changes. */
export class Process implements Access {
  readonly sim: Simulation;
  readonly #timers = new Set<Timer>();
  #changesLeft: number;

  constructor(sim: Simulation, killAfterChanges = Number.POSITIVE_INFINITY) {
    this.sim = sim;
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

  stopTimer = (timer: unknown): void => void this.#timers.delete(timer as Timer);

  /** Lets time pass until the command has ended or is killed. */
  async drive<T>(command: Promise<T>): Promise<T | typeof KILLED> {
    const { sim } = this;
    const deadline = sim.trueTime + MAX_COMMAND_MS;
    const state = { hasEnded: false };
    void Promise.allSettled([command]).then(() => Object.assign(state, { hasEnded: true }));
    for (;;) {
      for (let round = 0; round < IDLE_ROUNDS && !state.hasEnded; round++) await new Promise(setImmediate);
      if (this.#changesLeft < 0) return KILLED;
      if (state.hasEnded) return command;
      const [next] = [...this.#timers].sort((a, b) => a.at - b.at);
      if (next === undefined || next.at > deadline) return sim.fail('no wait without a limit', 'the command hangs');
      this.#timers.delete(next);
      sim.trueTime = Math.max(sim.trueTime, next.at);
      next.wake();
    }
  }
}
