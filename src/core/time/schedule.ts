import { Slot } from '../names.ts';
import { type Calendar, createCalendar } from './calendar.ts';

/** The times at which a node's runs are due. They depend only on `every` and the time zone. */
export interface Schedule {
  readonly everySeconds: number;
  /** The last due time that is not after `now`. */
  last(now: Date): Date;
  /** The first due time after `now`. */
  next(now: Date): Date;
}

/** Seconds of a day without a clock change. */
export const DAY_SECONDS = 86_400;

/**
 * Runs start at midnight in the time zone and repeat after every `everySeconds` of elapsed time until the next
 * midnight. If `everySeconds` is longer than a day, they restart only after that many days, counted from a Monday. A
 * run less than a quarter of `everySeconds` before midnight is left out. So a day of 23 or 25 hours neither repeats nor
 * loses a run, and two runs are at most 1.25 times `everySeconds` apart.
 */
export function createSchedule(everySeconds: number, timeZone: string): Schedule {
  const calendar = createCalendar(timeZone);
  const dayCount = Math.ceil(everySeconds / DAY_SECONDS);
  const getSchedulePeriodStartDay = (now: Date) => Math.floor(calendar.getDayNumber(now) / dayCount) * dayCount;
  return {
    everySeconds,
    last: (now) => {
      const { start, step, count } = computeDueTimeGridForPeriod(
        getSchedulePeriodStartDay(now),
        dayCount,
        everySeconds,
        calendar,
      );
      const passed = Math.floor((now.getTime() - start) / step);
      return new Date(start + Math.min(passed, count - 1) * step);
    },
    next: (now) => {
      const { start, step, count, end } = computeDueTimeGridForPeriod(
        getSchedulePeriodStartDay(now),
        dayCount,
        everySeconds,
        calendar,
      );
      const following = Math.floor((now.getTime() - start) / step) + 1;
      return new Date(following < count ? start + following * step : end);
    },
  };
}

/** Computes a period's due times: `count` of them, `step` ms apart from `start`. The next period begins at `end`. */
function computeDueTimeGridForPeriod(startDay: number, dayCount: number, everySeconds: number, calendar: Calendar) {
  const start = calendar.getDayStart(startDay).getTime();
  const end = calendar.getDayStart(startDay + dayCount).getTime();
  const step = everySeconds * 1000;
  return { start, end, step, count: countSlots(end - start, step) };
}

/** Counts the runs in a period, at least 1. A run less than a quarter interval before the period's end is dropped. */
const countSlots = (periodMs: number, intervalMs: number): number =>
  Math.max(1, Math.ceil((periodMs - intervalMs / 4) / intervalMs));

/** Due times in seconds after midnight, for a day without a clock change. `everySeconds` is at most a day. */
export const listDailyDueTimes = (everySeconds: number): readonly number[] =>
  Array.from({ length: countSlots(DAY_SECONDS, everySeconds) }, (_, n) => n * everySeconds);

/** The slot of a scheduled run is its due time. So restarts, retries and two servers all mean the same slot. */
export const toSlot = (instant: Date): Slot => Slot.parse(instant.toISOString().replace(/\.\d+Z$/, 'Z'));
