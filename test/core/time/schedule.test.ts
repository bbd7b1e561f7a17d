import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { createCalendar } from '#core/time/calendar.ts';
import { createSchedule } from '#core/time/schedule.ts';

const HOUR = 3600;

/** Every instant from `from` until before `to`, in UTC. */
function instants(every: number, zone: string, from: string, to: string): string[] {
  const { last, next } = createSchedule(every, zone);
  const found: string[] = [];
  for (let at = last(new Date(from)); at < new Date(to); at = next(at)) found.push(at.toISOString().slice(0, 16));
  return found;
}

describe('a schedule', () => {
  test('a backup schedule counts its intervals from midnight in the configured time zone', () => {
    const summer = instants(4 * HOUR, 'Europe/Zurich', '2026-06-30T22:00Z', '2026-07-01T22:00Z');
    expect(summer.map((at) => at.slice(11))).toEqual(['22:00', '02:00', '06:00', '10:00', '14:00', '18:00']);
    const winter = instants(4 * HOUR, 'Europe/Zurich', '2026-01-01T23:00Z', '2026-01-02T23:00Z');
    expect(winter.map((at) => at.slice(11))).toEqual(['23:00', '03:00', '07:00', '11:00', '15:00', '19:00']);
  });

  test('a backup every 7 hours runs at 00:00, 07:00, 14:00 and 21:00, and then at midnight again', () => {
    const day = instants(7 * HOUR, 'UTC', '2026-06-01T00:00Z', '2026-06-02T08:00Z');
    expect(day.map((at) => at.slice(8))).toEqual([
      '01T00:00',
      '01T07:00',
      '01T14:00',
      '01T21:00',
      '02T00:00',
      '02T07:00',
    ]);
  });

  test('a schedule of “every 23 hours” runs once a day at midnight, and not again at 23:00', () => {
    const day = instants(23 * HOUR, 'UTC', '2026-06-01T00:00Z', '2026-06-03T00:00Z');
    expect(day.map((at) => at.slice(8))).toEqual(['01T00:00', '02T00:00']);
  });

  test('on the 25-hour day when daylight saving ends, a daily backup runs once and an hourly one 25 times', () => {
    // In Zurich, 25 October 2026 ends an hour later.
    const daily = instants(24 * HOUR, 'Europe/Zurich', '2026-10-23T22:00Z', '2026-10-27T00:00Z');
    expect(daily).toEqual(['2026-10-23T22:00', '2026-10-24T22:00', '2026-10-25T23:00', '2026-10-26T23:00']);
    expect(instants(HOUR, 'Europe/Zurich', '2026-10-24T22:00Z', '2026-10-25T23:00Z')).toHaveLength(25);
    expect(instants(HOUR, 'Europe/Zurich', '2026-03-28T23:00Z', '2026-03-29T22:00Z')).toHaveLength(23);
  });

  test('a weekly schedule runs on Mondays, and a two-day one every other day', () => {
    expect(instants(168 * HOUR, 'UTC', '2026-11-21T08:00Z', '2026-12-01T00:00Z')).toEqual([
      '2026-11-16T00:00',
      '2026-11-23T00:00',
      '2026-11-30T00:00',
    ]);
    const gaps = instants(48 * HOUR, 'UTC', '2026-12-20T00:00Z', '2027-01-10T00:00Z');
    expect(new Set(gaps.map((at, n) => Date.parse(`${at}Z`) - Date.parse(`${gaps[n - 1]}Z`)).slice(1)).size).toBe(1);
  });

  test('if daylight saving skips midnight, the day’s first backup is scheduled for 01:00', () => {
    // In Beirut, 27 March 2022 began at 01:00.
    const { last } = createSchedule(6 * HOUR, 'Asia/Beirut');
    expect(last(new Date('2022-03-27T01:00Z')).toISOString()).toBe('2022-03-26T22:00:00.000Z');
  });

  test('no scheduled backup falls between the computed previous and next backup times, in any time zone', async () => {
    const zone = fc.constantFrom(
      'UTC',
      'Europe/Zurich',
      'America/New_York',
      'Australia/Lord_Howe',
      'Pacific/Apia',
      'Asia/Kathmandu',
    );
    const every = fc.integer({ min: 1, max: 21 * 24 * 60 }).map((minutes) => minutes * 60);
    const at = fc.integer({ min: Date.UTC(2012, 0), max: Date.UTC(2040, 0) });
    await fc.assert(
      fc.property(zone, every, at, (timeZone, seconds, time) => {
        const { last, next } = createSchedule(seconds, timeZone);
        const now = new Date(time);
        const before = last(now);
        const after = next(now);
        expect(before.getTime()).toBeLessThanOrEqual(time);
        expect(after.getTime()).toBeGreaterThan(time);
        expect(next(before)).toEqual(after);
        expect(last(after)).toEqual(after);
        expect(last(new Date(after.getTime() - 1))).toEqual(before);
        const step = (after.getTime() - before.getTime()) / 1000;
        // A day may be an hour longer or shorter than 24.
        expect(step).toBeLessThanOrEqual(Math.max(seconds * 1.25, seconds + HOUR));
        expect(step).toBeGreaterThanOrEqual(Math.min(seconds / 4, seconds - HOUR));
        expect(before.getTime() % 1000).toBe(0);
      }),
      { numRuns: 300 },
    );
  });
});

describe('a calendar', () => {
  test('a timestamp’s day and week are computed in the schedule’s time zone', () => {
    const zurich = createCalendar('Europe/Zurich');
    expect(zurich.formatDay('2026-11-21T22:59:59.999Z')).toBe('2026-11-21');
    expect(zurich.formatDay('2026-11-21T23:00:00.000Z')).toBe('2026-11-22');
    expect(zurich.formatWeek('2026-11-21T12:00:00Z')).toBe('2026-W47');
  });

  test.each([
    ['2027-01-01', '2026-W53'],
    ['2024-12-30', '2025-W01'],
    ['2023-01-01', '2022-W52'],
    ['2000-12-31', '2000-W52'],
    ['2021-01-04', '2021-W01'],
  ])('the calendar puts %s into week %s, as ISO 8601 has it', (day, week) => {
    expect(createCalendar('UTC').formatWeek(`${day}T12:00:00Z`)).toBe(week);
  });
});
