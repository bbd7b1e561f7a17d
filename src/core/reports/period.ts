import { createCalendar } from '../time/calendar.ts';
import { disambiguateLocalTime } from '../time/parse-time.ts';

/** In milliseconds since 1970. Includes `from`, and ends before `to`. */
export interface Period {
  readonly from: number;
  readonly to: number;
}

export const PERIOD_UNITS = ['day', 'week', 'month', 'quarter'] as const;
export type PeriodUnit = (typeof PERIOD_UNITS)[number];

/** The last complete day, week (from Monday), month or quarter in a time zone. */
export function getLastCompletePeriod(unit: PeriodUnit, now: Date, timeZone: string): Period {
  const calendar = createCalendar(timeZone);
  const toPeriod = (from: number, to: number): Period => ({
    from: calendar.getDayStart(from).getTime(),
    to: calendar.getDayStart(to).getTime(),
  });
  const today = calendar.getDayNumber(now);
  if (unit === 'day') return toPeriod(today - 1, today);
  if (unit === 'week') return toPeriod(today - (today % 7) - 7, today - (today % 7));
  const [year = 0, month = 1] = calendar.formatDay(now.toISOString()).split('-').map(Number);
  const months = unit === 'month' ? 1 : 3;
  const end = month - 1 - ((month - 1) % months);
  const getFirstDay = (monthIndex: number) => createCalendar('UTC').getDayNumber(new Date(Date.UTC(year, monthIndex)));
  return toPeriod(getFirstDay(end - months), getFirstDay(end));
}

export type FormatTime = (time: number | string) => string;

/** Formats times as `2026-11-21 08:00`. */
export function createTimeFormatter(timeZone: string): FormatTime {
  const format = new Intl.DateTimeFormat('sv-SE', { timeZone, dateStyle: 'short', timeStyle: 'short' });
  return (time) => disambiguateLocalTime(format.format(new Date(time)), new Date(time), timeZone);
}
