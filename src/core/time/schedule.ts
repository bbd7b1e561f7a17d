import * as z from 'zod';
import { Slot } from '../names.ts';
import { createCalendar } from './calendar.ts';

/** The times at which a node's runs are due. They depend only on `every`, `at` and the time zone. */
export interface Schedule {
  readonly everySeconds: number;
  /** The last due time that is not after `now`. */
  last(now: Date): Date;
  /** The first due time after `now`. */
  next(now: Date): Date;
}

/** Seconds of a day without a clock change. */
export const DAY_SECONDS = 86_400;

/** A time on the clocks of the config's time zone, such as `02:30`. */
export const TimeOfDay = z
  .string({ error: "write a time of day in quotes, such as '02:30'" })
  .regex(/^(?:[01]?\d|2[0-3]):[0-5]\d$/, { error: "write a time of day from 00:00 to 23:59, such as '02:30'" });

export function getSecondOfDay(at: string): number {
  const [hours = 0, minutes = 0] = at.split(':').map(Number);
  return hours * 3600 + minutes * 60;
}

/**
 * Runs start at the time of day `at`, by default midnight, and repeat after every `everySeconds` of elapsed time until
 * that time on the next day. If `everySeconds` is longer than a day, they restart only after that many days, counted
 * from a Monday. A run less than a quarter of `everySeconds` before the restart is left out. So a day of 23 or 25 hours
 * neither repeats nor loses a run, and two runs are at most 1.25 times `everySeconds` apart.
 */
export function createSchedule(everySeconds: number, timeZone: string, at?: string): Schedule {
  const calendar = createCalendar(timeZone);
  const dayCount = Math.ceil(everySeconds / DAY_SECONDS);
  const step = everySeconds * 1000;
  const getStart = (day: number) =>
    (at === undefined ? calendar.getDayStart(day) : calendar.resolveInstant(day, getSecondOfDay(at))).getTime();
  /** The period that contains `now`: `count` due times from `start`, of which `passed` lie between it and `now`. */
  const findPeriod = (now: Date, day = Math.floor(calendar.getDayNumber(now) / dayCount) * dayCount): Period => {
    const start = getStart(day);
    if (start > now.getTime()) return findPeriod(now, day - dayCount);
    const end = getStart(day + dayCount);
    return { start, end, count: countSlots(end - start, step), passed: Math.floor((now.getTime() - start) / step) };
  };
  return {
    everySeconds,
    last: (now) => {
      const { start, count, passed } = findPeriod(now);
      return new Date(start + Math.min(passed, count - 1) * step);
    },
    next: (now) => {
      const { start, end, count, passed } = findPeriod(now);
      return new Date(passed + 1 < count ? start + (passed + 1) * step : end);
    },
  };
}

type Period = Readonly<Record<'start' | 'end' | 'count' | 'passed', number>>;

/** Counts the runs in a period, at least 1. A run less than a quarter interval before the period's end is dropped. */
const countSlots = (periodMs: number, intervalMs: number): number =>
  Math.max(1, Math.ceil((periodMs - intervalMs / 4) / intervalMs));

/** Due times in seconds after midnight, for a day without a clock change. `everySeconds` is at most a day. */
export const listDailyDueTimes = (everySeconds: number): readonly number[] =>
  Array.from({ length: countSlots(DAY_SECONDS, everySeconds) }, (_, n) => n * everySeconds);

/** The slot of a scheduled run is its due time. So restarts, retries and two servers all mean the same slot. */
export const toSlot = (instant: Date): Slot => Slot.parse(instant.toISOString().replace(/\.\d+Z$/, 'Z'));
