import { DAY_SECONDS } from '../schedule.ts';
import type { DrillRecord } from '../sets/drill.ts';

/** The schedule asks once a day, and a drill takes hours. So a drill begins half a day before the last one is too old. */
const EARLY_DAYS = 0.5;

/** Whether a node needs a drill. One that did not pass is repeated the next day. */
export function isDue(last: DrillRecord | undefined, everyDays: number, now: Date): boolean {
  if (last?.outcome !== 'passed') return true;
  const days = (now.getTime() - Date.parse(last.endedAt)) / 1000 / DAY_SECONDS;
  return days >= everyDays - EARLY_DAYS;
}
