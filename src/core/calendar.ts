const DAY_MS = 86_400_000;

/** A day of a calendar, counted from Monday 1 January 2001. Day 7 is the Monday after it. */
type DayNumber = number;
const MONDAY = Date.UTC(2001, 0, 1);

/** Days and weeks in a time zone. */
export interface Calendar {
  dayNumber(instant: Date): DayNumber;
  /** The first instant of a day, which need not be 00:00, or of the next day if the zone skipped it. */
  startOf(day: DayNumber): Date;
  /** The first instant at which clocks show this second of the day. Undefined if the clocks skip it. */
  instantAt(day: DayNumber, seconds: number): Date | undefined;
  /** Every such instant: there are two in the hour that repeats when clocks are set back. */
  instantsAt(day: DayNumber, seconds: number): Date[];
  /** `2026-11-21`. */
  dayOf(instant: string): string;
  /** ISO 8601, such as `2026-W47`. The year is that of the week's Thursday. */
  weekOf(instant: string): string;
}

/** `timeZone`: a name from the IANA database. */
export function calendar(timeZone: string): Calendar {
  const date = new Intl.DateTimeFormat('en', {
    timeZone,
    calendar: 'gregory',
    numberingSystem: 'latn',
    year: 'numeric',
    month: 'numeric',
    day: 'numeric',
  });
  const dayNumber = (instant: Date): DayNumber => {
    const parts = new Map(date.formatToParts(instant).map(({ type, value }) => [type, Number(value)]));
    const [year, month, day] = [parts.get('year') ?? 0, parts.get('month') ?? 0, parts.get('day') ?? 0];
    return (Date.UTC(year, month - 1, day) - MONDAY) / DAY_MS;
  };
  // Created only when needed, because it is slow.
  let aheadAt: ReturnType<typeof clocks> | undefined;
  const dayAt = (instant: string) => dayNumber(new Date(instant));
  const instantsAt = (day: DayNumber, seconds: number) => {
    aheadAt ??= clocks(timeZone);
    return allShown(MONDAY + day * DAY_MS + seconds * 1000, aheadAt);
  };
  return {
    dayNumber,
    startOf: (day) => firstInstant(day, dayNumber),
    instantAt: (day, seconds) => instantsAt(day, seconds)[0],
    instantsAt,
    dayOf: (instant) => nameOf(dayAt(instant)),
    weekOf: (instant) => weekName(dayAt(instant)),
  };
}

/** Binary search. No zone is more than 26 hours away from UTC. Exact to a second. */
function firstInstant(day: DayNumber, dayNumber: (instant: Date) => DayNumber): Date {
  const utc = MONDAY + day * DAY_MS;
  let [before, from] = [utc - 26 * 3_600_000, utc + 26 * 3_600_000];
  while (from - before > 1000) {
    const middle = Math.floor((before + from) / 2000) * 1000;
    if (dayNumber(new Date(middle)) >= day) from = middle;
    else before = middle;
  }
  return new Date(from);
}

/** The instants at which clocks show `shown`. Assumes at most one change of the clocks in two days. */
function allShown(shown: number, aheadAt: ReturnType<typeof clocks>): Date[] {
  const around = new Set([shown - DAY_MS, shown + DAY_MS].map((at) => shown - aheadAt(at)));
  const found = [...around].filter((at) => at + aheadAt(at) === shown);
  return found.toSorted((a, b) => a - b).map((at) => new Date(at));
}

/** Returns a function that gives a zone's offset from UTC at an instant, in milliseconds, exact to a second. */
function clocks(timeZone: string): (instant: number) => number {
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

const nameOf = (day: DayNumber): string => new Date(MONDAY + day * DAY_MS).toISOString().slice(0, 10);

function weekName(day: DayNumber): string {
  const monday = Math.floor(day / 7) * 7;
  const year = nameOf(monday + 3).slice(0, 4);
  const firstThursday = firstThursdayOf(Number(year));
  return `${year}-W${String((monday + 3 - firstThursday) / 7 + 1).padStart(2, '0')}`;
}

function firstThursdayOf(year: number): DayNumber {
  const first = (Date.UTC(year, 0, 1) - MONDAY) / DAY_MS;
  const weekday = ((first % 7) + 7) % 7;
  return first + ((3 - weekday + 7) % 7);
}
