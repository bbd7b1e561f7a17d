import { parseUserTime } from '#core/time/parse-time.ts';
import { UsageError } from '../usage-error.ts';

/** Like `parseUserTime`, but throws `UsageError`. */
export function parseRequestTime(text: string, timeZone: string, after?: Date): Date {
  const time = parseUserTime(text, timeZone, after);
  if ('instant' in time) return time.instant;
  const remedy = `Write it as 2026-11-21, 2026-11-21T08:00 (${timeZone}) or 2026-11-21T08:00:00Z.`;
  throw new UsageError(time.wrong, time.write ?? remedy);
}
