import { createCalendar, isTimeZone } from './calendar.ts';

/** A full date, or a date and a time, in ISO 8601. The zone is optional. A space may stand for the T. */
const ISO_TIME =
  /^(\d{4})-(\d\d)-(\d\d)(?:[T ](\d\d):(\d\d)(?::(\d\d)(?:[.,](\d{1,3})\d*)?)?(?: ?(Z|UTC|[+-]\d\d(?::?\d\d)?))?)?$/;

/** A time zone's name after a time, as in `2026-11-21 08:00 (Europe/Zurich)`. Abbreviations such as IST are ambiguous. */
const NAMED_ZONE = /^(?<time>.*\S) (?:\((?<enclosed>[\w/+:-]+)\)|(?<bare>[a-z]+\/[\w/+-]+|UTC))$/i;

const UTC_OFFSET = /^(?:Z|UTC|[+-](?:0\d|1[0-4])(?::?[0-5]\d)?)$/;

const TIME_OF_DAY = /^\d\d?:\d\d(?::\d\d)?$/;

/** The result of parsing a user's time: an instant, or an error message (`wrong`) with an optional hint (`write`). */
type ParsedTime = { readonly instant: Date } | { readonly wrong: string; readonly write?: string };

/**
 * Reads only ISO 8601, because other formats swap day and month. A time without a zone is in `timeZone`. A date alone
 * means the first instant of that day there. If `after` is given, a time of day alone means its next occurrence.
 */
export function parseUserTime(text: string, timeZone: string, after?: Date): ParsedTime {
  const { time = text.trim(), enclosed, bare } = NAMED_ZONE.exec(text.trim())?.groups ?? {};
  const zone = enclosed ?? bare ?? timeZone;
  if (zone !== timeZone && !(/\/|^UTC$/i.test(zone) && isTimeZone(zone)))
    return { wrong: `${zone} is not the name of a time zone, such as UTC or Europe/Zurich` };
  if (after === undefined || !TIME_OF_DAY.test(time)) return parseIsoTime(time, zone);

  const timeOfDay = time.replace(/^\d:/, '0$&');
  const [today = '', now = ''] = after.toLocaleString('sv-SE', { timeZone: zone }).split(' ');
  const tomorrow = new Date(Date.parse(today) + 86_400_000).toISOString().slice(0, 10);
  return parseIsoTime(`${timeOfDay > now ? today : tomorrow} ${timeOfDay}`, zone);
}

/** Like `parseUserTime`, for a time that must have a time of day and a zone. Returns UTC, with every decimal as typed. */
export function parseExactTime(text: string): { readonly utc: string } | { readonly wrong: string } {
  const time = parseUserTime(text, 'UTC');
  if ('wrong' in time) return time;
  if (!/\d[T ]\d\d:/i.test(text)) return { wrong: 'it has no time of day' };
  const elsewhere = parseUserTime(text, 'Etc/GMT-1');
  if ('wrong' in elsewhere || elsewhere.instant.getTime() !== time.instant.getTime())
    return { wrong: 'it has no time zone, such as Z or +01:00' };
  const decimals = /[.,](\d+)/.exec(text)?.[1];
  return { utc: `${time.instant.toISOString().slice(0, 19)}${decimals === undefined ? '' : `.${decimals}`}Z` };
}

/** Adds the UTC offset to a local time that occurs twice, so that `parseUserTime` accepts it. */
export function disambiguateLocalTime(local: string, instant: Date, timeZone: string): string {
  if ('instant' in parseIsoTime(local, timeZone)) return local;
  const minute = new Date(Math.floor(instant.getTime() / 60_000) * 60_000);
  return local + formatUtcOffset(Date.parse(`${local}Z`), minute);
}

function parseIsoTime(text: string, timeZone: string): ParsedTime {
  const match = ISO_TIME.exec(text.toUpperCase());
  if (match === null) return { wrong: `"${text}" is not a date or time in ISO 8601` };
  const [, year = '', month = '', day = '', hour, minute = '0', second = '0', fraction = '', zone] = match;
  const midnight = Date.UTC(Number(year), Number(month) - 1, Number(day));
  const exists = new Date(midnight).toISOString().startsWith(`${year}-${month}-${day}`);
  if (!exists || Number(hour ?? 0) > 23 || Number(minute) > 59 || Number(second) > 59) {
    return { wrong: `there is no ${text}` };
  }
  const seconds = Number(hour ?? 0) * 3600 + Number(minute) * 60 + Number(second);
  const milliseconds = Number(fraction.padEnd(3, '0'));
  if (zone !== undefined && !UTC_OFFSET.test(zone)) return { wrong: `no time zone has the offset ${zone}` };
  if (zone !== undefined)
    return { instant: new Date(midnight + (seconds - parseUtcOffset(zone)) * 1000 + milliseconds) };
  const dayNumber = createCalendar('UTC').getDayNumber(new Date(midnight));
  const { getDayStart, findInstants } = createCalendar(timeZone);
  if (hour === undefined) return { instant: getDayStart(dayNumber) };
  const [instant, another] = findInstants(dayNumber, seconds);
  if (instant === undefined) return { wrong: `the clocks of ${timeZone} skip ${text}` };
  if (another !== undefined) {
    const [first, second] = [instant, another].map((each) => text + formatUtcOffset(midnight + seconds * 1000, each));
    const write = `Write ${first}, or for the second one ${second}.`;
    return { wrong: `the clocks of ${timeZone} show ${text} twice`, write };
  }
  return { instant: new Date(instant.getTime() + milliseconds) };
}

/** Formats the UTC offset, such as `+05:30`, given an instant and its local time in milliseconds as if it were UTC. */
function formatUtcOffset(wallClockTime: number, instant: Date): string {
  const minutes = Math.round((wallClockTime - instant.getTime()) / 60_000);
  const hours = Math.trunc(Math.abs(minutes) / 60);
  const rest = Math.abs(minutes) % 60;
  return `${minutes < 0 ? '-' : '+'}${String(hours).padStart(2, '0')}:${String(rest).padStart(2, '0')}`;
}

/** Converts a UTC offset such as `+05:30` to seconds. */
function parseUtcOffset(zone: string): number {
  if (zone === 'Z' || zone === 'UTC') return 0;
  const digits = zone.replace(':', '');
  const seconds = Number(digits.slice(1, 3)) * 3600 + Number(digits.slice(3) || 0) * 60;
  return zone.startsWith('-') ? -seconds : seconds;
}
