import { setTimeout as sleep } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { createSeededRandom, type SeededRandom } from '../../support/seeded-random.ts';

/** One piece of load, which is repeated while a backup runs. */
export type Activity = () => Promise<void>;

/** Several of an orderer's epochs pass in this time, so a backup may meet any place in one. */
const MAX_DELAY_MS = 4000;

/** The run's seed decides the moments. Each series has its own numbers, so one can be repeated without the others. */
export function createSeriesRandom(series: string): SeededRandom {
  const seed = Buffer.from(series).reduce((sum, byte) => Math.imul(sum, 31) + byte, jest.getSeed());
  return createSeededRandom(seed);
}

/** Repeats `activity` until `work` has ended. */
export async function runDuring<T>(activity: Activity, work: () => Promise<T>): Promise<T> {
  const state = { isOver: false };
  const repeat = async () => {
    while (!state.isOver) await activity();
  };
  const working = work().finally(() => Object.assign(state, { isOver: true }));

  // A failed activity must not leave the work running.
  const repeating = repeat();
  await Promise.allSettled([working, repeating]);
  await repeating;
  return working;
}

/** The activity continues after the backup, so that a restore loses something. */
export async function backUpAtRandomMoment<T>(
  backUp: () => Promise<T>,
  activity: Activity,
  random: SeededRandom,
): Promise<T> {
  const backup = await runDuring(activity, async () => {
    await sleep(random.below(MAX_DELAY_MS));
    return backUp();
  });
  await activity();
  return backup;
}
