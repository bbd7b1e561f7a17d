import type { CopyDrillRecord } from '../sets/drill.ts';
import { DAY_SECONDS } from '../time/schedule.ts';

/** The schedule fires once a day and a drill takes hours, so a drill is due half a day before its deadline. */
const EARLY_DAYS = 0.5;

/** Whether a node needs a drill. A drill that did not pass is repeated the next day. */
export function isDrillDue(lastDrill: CopyDrillRecord | undefined, everyDays: number, now: Date): boolean {
  return lastDrill?.outcome !== 'passed' || hasIntervalEnded(lastDrill, everyDays, now);
}

/** The same for the oldest backup. A failed test is not repeated early, because that backup does not change. */
export const isOldestTestDue = (last: CopyDrillRecord, everyDays: number, now: Date): boolean =>
  last.outcome === 'unknown' || hasIntervalEnded(last, everyDays, now);

function hasIntervalEnded({ endedAt }: CopyDrillRecord, everyDays: number, now: Date): boolean {
  const days = (now.getTime() - Date.parse(endedAt)) / 1000 / DAY_SECONDS;
  return days >= everyDays - EARLY_DAYS;
}
