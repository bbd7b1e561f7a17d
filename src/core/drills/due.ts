import type { CopyDrillRecord } from '../sets/drill.ts';
import { DAY_SECONDS } from '../time/schedule.ts';

/** The schedule fires once a day and a drill takes hours, so a drill is due half a day before its deadline. */
const EARLY_DAYS = 0.5;

/** Whether a node needs a drill. A drill that did not pass is repeated the next day. */
export function isDrillDue(lastDrill: CopyDrillRecord | undefined, everyDays: number, now: Date): boolean {
  if (lastDrill?.outcome !== 'passed') return true;
  const days = (now.getTime() - Date.parse(lastDrill.endedAt)) / 1000 / DAY_SECONDS;
  return days >= everyDays - EARLY_DAYS;
}
