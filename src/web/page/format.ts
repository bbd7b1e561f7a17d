import { formatAge, formatSeconds } from '#core/time/format-seconds.ts';

/** Like `formatSeconds`, with tenths below ten seconds: `1.4 s`. */
export const formatDuration = (seconds: number): string =>
  seconds >= 0.9995 && seconds < 10 ? `${Number(seconds.toFixed(1))} s` : formatSeconds(seconds);

export function formatRelativeTime(instant: string, now: number): string {
  const seconds = (now - Date.parse(instant)) / 1000;
  if (Math.abs(seconds) < 10) return 'just now';
  return seconds < 0 ? `in ${formatAge(-seconds)}` : `${formatAge(seconds)} ago`;
}

const UNIT_SECONDS: Readonly<Record<string, number>> = { days: 86_400, day: 86_400, h: 3600, min: 60, s: 1, ms: 0 };
const AGE = /\b((?:\d+ (?:days?|h|min|m?s) )+)ago\b/g;

/** Adds the seconds since a text was written to the ages in it, such as `3 min 20 s ago`. */
export const advanceAges = (text: string, seconds: number): string =>
  text.replace(AGE, (_, age: string) => {
    const parts = Array.from(
      age.matchAll(/(\d+) (\w+)/g),
      ([, count, unit = '']) => Number(count) * (UNIT_SECONDS[unit] ?? 0),
    );
    return `${formatAge(parts.reduce((sum, part) => sum + part, Math.max(0, seconds)))} ago`;
  });

/** `2026-11-21 09:00 UTC`. The vault and the commands use UTC too. */
export const formatTime = (instant: string): string => `${instant.slice(0, 10)} ${instant.slice(11, 16)} UTC`;

export const formatNumber = (value: number | bigint): string => value.toLocaleString('en-US');

export const formatNumberRange = (first: number, last: number): string =>
  `${formatNumber(first)} to ${formatNumber(last)}`;

/** A ledger's counter. It may exceed 2^53, and one in microseconds is a time. */
export function formatPosition(value: string, unit: string): string {
  if (!/^-?\d+$/.test(value)) return value;
  const date = new Date(Number(BigInt(value) / 1000n));
  if (unit !== 'microseconds' || value.startsWith('-') || Number.isNaN(date.getTime()))
    return formatNumber(BigInt(value));
  return `${date.toISOString().slice(0, -1).replace('T', ' ')}${value.padStart(3, '0').slice(-3)} UTC`;
}

export const formatFrequency = (timesADay: number): string =>
  `${['Once', 'Twice'][timesADay - 1] ?? `${timesADay} times`} a day`;

export const formatPercent = (fraction: number): string => `${100 * Math.min(1, Math.max(0, fraction || 0))}%`;

const MAX_BRIEF_LENGTH = 120;

/** The beginning of a message that is shown in full elsewhere. */
export const abbreviate = (text: string): string =>
  text.length <= MAX_BRIEF_LENGTH ? text : `${text.slice(0, MAX_BRIEF_LENGTH).replace(/\s+\S*$/, '')} …`;
