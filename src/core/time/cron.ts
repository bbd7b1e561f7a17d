import { defineError } from '../errors.ts';
import { createCalendar } from './calendar.ts';
import { createSchedule, DAY_SECONDS, getSecondOfDay, listDailyDueTimes } from './schedule.ts';

/** The period cannot be written as one cron expression. */
export const NotACron = defineError('NotACron', 'usage');

/** Fields of a cron expression for EventBridge, in the schedule's time zone. */
export interface Cron {
  readonly minute: string;
  readonly hour: string;
  /** EventBridge wants `?` in one of `day` and `weekDay`. */
  readonly day: '*' | '?';
  readonly weekDay: '?' | 'MON';
}

const WEEK_SECONDS = 7 * DAY_SECONDS;

/** Cron cannot count days, so EventBridge starts such a schedule daily. */
const isSeveralDays = (everySeconds: number): boolean =>
  everySeconds > DAY_SECONDS && everySeconds % DAY_SECONDS === 0 && everySeconds !== WEEK_SECONDS;

/** The `at` by which `claim-slot` drops the starts that are not due. Undefined if every start of EventBridge counts. */
export const getCheckedTimeOfDay = (everySeconds: number, at: string | undefined): string | undefined =>
  at ?? (isSeveralDays(everySeconds) ? '00:00' : undefined);

/**
 * Converts a `createSchedule` interval to cron. On days of 24 hours, both give the same times. When clocks change, they
 * differ for up to a day: cron follows the wall clock, a `Schedule` the elapsed time. Throws `NotACron`.
 */
export function toCron(everySeconds: number, at = '00:00'): Cron {
  if (everySeconds === WEEK_SECONDS) return { ...toCron(DAY_SECONDS, at), day: '?', weekDay: 'MON' };
  if (isSeveralDays(everySeconds)) return toCron(DAY_SECONDS, at);
  if (everySeconds > DAY_SECONDS) throw createNotACronError(everySeconds);
  const times = listDailyDueTimes(everySeconds)
    .map((time) => (time + getSecondOfDay(at)) % DAY_SECONDS)
    .toSorted((a, b) => a - b);
  const hours = [...new Set(times.map((time) => Math.floor(time / 3600)))];
  const minutes = [...new Set(times.map((time) => (time % 3600) / 60))];
  // Cron combines every hour with every minute, and has no seconds.
  if (hours.length * minutes.length !== times.length || !minutes.every(Number.isInteger))
    throw createNotACronError(everySeconds);
  return { minute: minutes.join(','), hour: hours.length === 24 ? '*' : hours.join(','), day: '*', weekDay: '?' };
}

/**
 * The newest start of `toCron(everySeconds)` that is not after `now`. EventBridge follows the clocks: a time that they
 * skip is skipped, and a time that they show twice counts once, the first time (User Guide of EventBridge Scheduler,
 * "Daylight savings time on EventBridge Scheduler"). Throws `NotACron`.
 *
 * With `at`, the times are those of `createSchedule`: when clocks change, the step `claim-slot` drops EventBridge's other
 * starts, and `start-missing-backups` adds those that it lacks.
 */
export function findLastCronStart(everySeconds: number, timeZone: string, now: Date, at?: string): Date {
  const checked = getCheckedTimeOfDay(everySeconds, at);
  if (checked !== undefined) return createSchedule(everySeconds, timeZone, checked).last(now);
  toCron(everySeconds);
  const days = createCalendar(timeZone);
  const weekly = everySeconds === WEEK_SECONDS;
  const times = weekly ? [0] : listDailyDueTimes(everySeconds).toReversed();
  // Day numbers count from a Monday, so rounding down to a multiple of 7 gives the start of the week.
  const today = days.getDayNumber(now);
  const newest = weekly ? Math.floor(today / 7) * 7 : today;
  for (let day = newest; ; day -= weekly ? 7 : 1) {
    const started = times.map((time) => days.findInstant(day, time)).find((each) => each !== undefined && each <= now);
    if (started !== undefined) return started;
  }
}

function createNotACronError(everySeconds: number) {
  return new NotACron(
    `a run every ${everySeconds} seconds cannot be written as one schedule of EventBridge`,
    'Write minutes that divide an hour, whole hours up to 24, or whole days. Or run this node with `ledgerhold serve`.',
  );
}
