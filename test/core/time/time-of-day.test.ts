import { describe, expect, test } from '@jest/globals';
import { createCalendar } from '#core/time/calendar.ts';
import { findLastCronStart, getCheckedTimeOfDay, toCron } from '#core/time/cron.ts';
import { createSchedule, DAY_SECONDS, type Schedule, TimeOfDay } from '#core/time/schedule.ts';

function listDueTimes(schedule: Schedule, from: string, to: string): Date[] {
  const times: Date[] = [];
  for (let due = schedule.next(new Date(from)); due < new Date(to); due = schedule.next(due)) times.push(due);
  return times;
}

describe.each([
  ['Europe/Zurich', '02:30'],
  ['America/Santiago', '00:30'],
  ['America/Santiago', '23:30'],
])('in %s at %s', (zone, at) => {
  test('a year has one due time on each day, under `serve` and on AWS', () => {
    const times = listDueTimes(createSchedule(DAY_SECONDS, zone, at), '2027-01-01T12:00Z', '2028-01-01T12:00Z');
    expect(times).toHaveLength(365);
    expect(new Set(times.map((due) => createCalendar(zone).getDayNumber(due))).size).toBe(365);
    for (const [index, due] of times.entries()) {
      expect(findLastCronStart(DAY_SECONDS, zone, due, at)).toEqual(due);
      if (index > 0) expect(findLastCronStart(DAY_SECONDS, zone, new Date(+due - 1), at)).toEqual(times[index - 1]);
    }
  });

  test('when the clocks change, two runs are at most a quarter of `every` further apart', () => {
    const schedule = createSchedule(2 * 3600, zone, at);
    for (const [from, to] of [
      ['2027-03-27', '2027-04-06'],
      ['2027-09-04', '2027-09-07'],
      ['2027-10-30', '2027-11-02'],
    ] as const)
      for (const due of listDueTimes(schedule, from, to))
        expect(+schedule.next(due) - +due).toBeLessThanOrEqual(2.5 * 3_600_000);
  });
});

test('a skipped time comes an hour later, and a repeated one counts the first time', () => {
  const schedule = createSchedule(DAY_SECONDS, 'Europe/Zurich', '02:30');
  expect(schedule.next(new Date('2027-03-27T12:00Z'))).toEqual(new Date('2027-03-28T03:30+02:00'));
  expect(schedule.next(new Date('2027-10-30T12:00Z'))).toEqual(new Date('2027-10-31T02:30+02:00'));
});

test.each([
  [DAY_SECONDS, { minute: '30', hour: '2', weekDay: '?' }],
  [7 * DAY_SECONDS, { minute: '30', hour: '2', weekDay: 'MON' }],
  [3 * DAY_SECONDS, { minute: '30', hour: '2', day: '*' }],
  [5 * 3600, { minute: '30', hour: '2,7,12,17,22' }],
  [20 * 60, { minute: '10,30,50', hour: '*' }],
])('EventBridge counts %d seconds from `at`', (everySeconds, cron) => {
  expect(toCron(everySeconds, '02:30')).toMatchObject(cron);
});

test('without `at`, a schedule of several days counts from midnight, and the others are not checked', () => {
  expect([1, 3, 7].map((days) => getCheckedTimeOfDay(days * DAY_SECONDS, undefined))).toEqual([
    undefined,
    '00:00',
    undefined,
  ]);
});

test.each(['24:00', '02:60', '2', '02:30:00', '2:30 pm', 150])('%s is not a time of day', (text) => {
  expect(TimeOfDay.safeParse(text).success).toBe(false);
});
