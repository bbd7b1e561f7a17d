import { setTimeout as sleep } from 'node:timers/promises';
import type pg from 'pg';

const WRITE_PAUSE_MS = 5;

/** Commits one statement after another until `work` ends. Resolves to the milliseconds of each. */
export async function timeWritesDuring(client: pg.Client, sql: string, work: Promise<unknown>): Promise<number[]> {
  const times: number[] = [];
  const ended = work.then(() => true);
  do {
    const startedAt = performance.now();
    await client.query(sql);
    times.push(performance.now() - startedAt);
  } while (!(await Promise.race([ended, sleep(WRITE_PAUSE_MS, false)])));

  return times;
}

export const computeP99 = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[Math.floor(0.99 * values.length)] ?? Number.NaN;
