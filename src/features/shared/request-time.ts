import { parseUserTime } from '../../core/time/parse-time.ts';
import { UsageError } from './usage-error.ts';

/** Parses a time that a user typed. A time without an offset is in `timeZone`. Throws `UsageError`. */
export function parseRequestTime(text: string, timeZone: string): Date {
  const time = parseUserTime(text, timeZone);
  if ('instant' in time) return time.instant;
  const remedy = `Write it as 2026-11-21, 2026-11-21T08:00 (${timeZone}) or 2026-11-21T08:00:00Z.`;
  throw new UsageError(time.wrong, time.write ?? remedy);
}
