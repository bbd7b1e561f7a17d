import { DAY_MS } from './day.ts';

// This file uses `Intl`, because `Temporal` is an option of Node.js 26's build. Those of Homebrew and conda-forge lack it.

/** A day of a calendar, counted from Monday 1 January 2001. Day 7 is the Monday after it. */
type DayNumber = number;
const MONDAY = Date.UTC(2001, 0, 1);

/** Days and weeks in a time zone. */
export interface Calendar {
  getDayNumber(instant: Date): DayNumber;
  /** The first instant of a day, which need not be 00:00, or of the next day if the zone skipped it. */
  getDayStart(day: DayNumber): Date;
  /** The first instant at which clocks show this second of the day. Undefined if the clocks skip it. */
  findInstant(day: DayNumber, seconds: number): Date | undefined;
  /** All instants at which clocks show this second of the day: two in the hour that repeats when DST ends. */
  findInstants(day: DayNumber, secondOfDay: number): Date[];
  /** Like `findInstant`. A time that the clocks skip comes as much later as they jump: 02:30 becomes 03:30. */
  resolveInstant(day: DayNumber, secondOfDay: number): Date;
  /** Formats the instant's local date, such as `2026-11-21`. */
  formatDay(instant: string): string;
  /** Formats the instant's ISO 8601 week, such as `2026-W47`. The year is that of the week's Thursday. */
  formatWeek(instant: string): string;
}

/** By time zone, because constructing an `Intl.DateTimeFormat` is slow. */
const calendars = new Map<string, Calendar>();

/** `timeZone`: a name from the IANA database. */
export function createCalendar(timeZone: string): Calendar {
  const calendar = calendars.get(timeZone) ?? buildCalendar(timeZone);
  calendars.set(timeZone, calendar);
  return calendar;
}

const getUtcDayNumber = (instant: Date): DayNumber => Math.floor((instant.getTime() - MONDAY) / DAY_MS);

function createDayNumberLookup(timeZone: string): (instant: Date) => DayNumber {
  const date = new Intl.DateTimeFormat('en', {
    timeZone,
    calendar: 'gregory',
    numberingSystem: 'latn',
    year: 'numeric',
    month: 'numeric',
    day: 'numeric',
  });
  return (instant) => {
    const parts = new Map(date.formatToParts(instant).map(({ type, value }) => [type, Number(value)]));
    const year = parts.get('year') ?? 0;
    const month = parts.get('month') ?? 0;
    const day = parts.get('day') ?? 0;
    return (Date.UTC(year, month - 1, day) - MONDAY) / DAY_MS;
  };
}

function buildCalendar(timeZone: string): Calendar {
  const getDayNumber = timeZone === 'UTC' ? getUtcDayNumber : createDayNumberLookup(timeZone);
  let getUtcOffset: ReturnType<typeof createUtcOffsetLookup> | undefined;
  const parseDayNumber = (instant: string) => getDayNumber(new Date(instant));
  const findInstants = (day: DayNumber, secondOfDay: number) => {
    getUtcOffset ??= createUtcOffsetLookup(timeZone);
    return listInstantsAtWallClockTime(MONDAY + day * DAY_MS + secondOfDay * 1000, getUtcOffset);
  };
  return {
    getDayNumber,
    getDayStart: (day) => findDayStart(day, getDayNumber),
    findInstant: (day, seconds) => findInstants(day, seconds)[0],
    findInstants,
    resolveInstant: (day, secondOfDay) => {
      getUtcOffset ??= createUtcOffsetLookup(timeZone);
      const wallClockTime = MONDAY + day * DAY_MS + secondOfDay * 1000;
      return findInstants(day, secondOfDay)[0] ?? new Date(wallClockTime - getUtcOffset(wallClockTime - DAY_MS));
    },
    formatDay: (instant) => formatDayNumber(parseDayNumber(instant)),
    formatWeek: (instant) => formatIsoWeek(parseDayNumber(instant)),
  };
}

/** Finds the day's first second by binary search. No time zone is more than 26 hours away from UTC. */
function findDayStart(day: DayNumber, getDayNumber: (instant: Date) => DayNumber): Date {
  const utc = MONDAY + day * DAY_MS;
  let before = utc - 26 * 3_600_000;
  let from = utc + 26 * 3_600_000;
  while (from - before > 1000) {
    const middle = Math.floor((before + from) / 2000) * 1000;
    if (getDayNumber(new Date(middle)) >= day) from = middle;
    else before = middle;
  }
  return new Date(from);
}

/** Returns all instants with this local time. Assumes at most one change of the UTC offset in two days. */
function listInstantsAtWallClockTime(
  wallClockTime: number,
  getUtcOffset: ReturnType<typeof createUtcOffsetLookup>,
): Date[] {
  const around = new Set(
    [wallClockTime - DAY_MS, wallClockTime + DAY_MS].map((at) => wallClockTime - getUtcOffset(at)),
  );
  const found = [...around].filter((at) => at + getUtcOffset(at) === wallClockTime);
  return found.toSorted((a, b) => a - b).map((at) => new Date(at));
}

/** Returns a function that gives a zone's offset from UTC at an instant, in milliseconds, exact to a second. */
function createUtcOffsetLookup(timeZone: string): (instant: number) => number {
  const format = new Intl.DateTimeFormat('en', {
    timeZone,
    calendar: 'gregory',
    numberingSystem: 'latn',
    hourCycle: 'h23',
    year: 'numeric',
    month: 'numeric',
    day: 'numeric',
    hour: 'numeric',
    minute: 'numeric',
    second: 'numeric',
  });
  return (instant) => {
    const parts = new Map(format.formatToParts(new Date(instant)).map(({ type, value }) => [type, Number(value)]));
    const [year = 0, month = 0, day = 0, ...time] = ['year', 'month', 'day', 'hour', 'minute', 'second'].map(
      (type) => parts.get(type as Intl.DateTimeFormatPartTypes) ?? 0,
    );
    return Date.UTC(year, month - 1, day, ...time) - Math.floor(instant / 1000) * 1000;
  };
}

const formatDayNumber = (day: DayNumber): string => new Date(MONDAY + day * DAY_MS).toISOString().slice(0, 10);

function formatIsoWeek(day: DayNumber): string {
  const monday = Math.floor(day / 7) * 7;
  const year = formatDayNumber(monday + 3).slice(0, 4);
  const firstThursday = getFirstThursday(Number(year));
  return `${year}-W${String((monday + 3 - firstThursday) / 7 + 1).padStart(2, '0')}`;
}

function getFirstThursday(year: number): DayNumber {
  const first = (Date.UTC(year, 0, 1) - MONDAY) / DAY_MS;
  const weekday = ((first % 7) + 7) % 7;
  return first + ((3 - weekday + 7) % 7);
}

export function isTimeZone(name: string): boolean {
  // The first `Intl.DateTimeFormat` loads the time zone data, which would slow down the start of most commands.
  if (name === 'UTC') return true;
  try {
    return new Intl.DateTimeFormat('en', { timeZone: name }).resolvedOptions().timeZone !== '';
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}
