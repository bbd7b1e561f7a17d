/**
 * RDS takes no automated backup of an instance while one of its snapshots is copied in the same Region (RDS User Guide,
 * "Introduction to backups").
 */

import { DAY_MS } from '../time/day.ts';

const MINUTE_MS = 60_000;
/** What estimates assume for one copy. */
const COPY_MS = 30 * MINUTE_MS;
/** The shortest window that RDS allows. Of a longer one, only this much is kept free. */
const WINDOW_MS = 30 * MINUTE_MS;

/**
 * Until when a copy should wait, so that it does not run into the start of the backup window, `hh:mm-hh:mm` in UTC.
 * Undefined if it can begin now.
 */
export function findBackupWindowEnd(window: string, now: Date): Date | undefined {
  const [, hours, minutes] = /^(\d\d):(\d\d)-/.exec(window) ?? [];
  if (hours === undefined) return undefined;

  const endOfDayMs = (Number(hours) * 60 + Number(minutes)) * MINUTE_MS + WINDOW_MS;
  const untilEndMs = (endOfDayMs - (now.getTime() % DAY_MS) + DAY_MS) % DAY_MS;
  const isNear = untilEndMs > 0 && untilEndMs <= COPY_MS + WINDOW_MS;

  return isNear ? new Date(now.getTime() + untilEndMs) : undefined;
}
