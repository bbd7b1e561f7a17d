import type { Calendar } from './calendar.ts';

type Names = Pick<Calendar, 'formatDay' | 'formatWeek'>;

/** For a caller that names the same instants many times: outside UTC, each name is a slow call to `Intl`. */
export const withCachedNames = ({ formatDay, formatWeek }: Names): Names => ({
  formatDay: cacheByInstant(formatDay),
  formatWeek: cacheByInstant(formatWeek),
});

function cacheByInstant(format: (instant: string) => string): (instant: string) => string {
  const names = new Map<string, string>();

  return (instant) => names.getOrInsertComputed(instant, () => format(instant));
}
