import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { createTimeFormatter } from '#core/reports/period.ts';
import { parseExactTime, parseUserTime } from '#core/time/parse-time.ts';
import { parseSlot } from '#features/shared/nodes.ts';
import { formatPosition, formatTime } from '#web/page/format.ts';

describe('a time that somebody typed', () => {
  test.each([
    ['2026-11-21T08:00:00Z', '2026-11-21T08:00:00.000Z'],
    ['2026-11-21T08:00:00.25Z', '2026-11-21T08:00:00.250Z'],
    ['2026-11-21T08:00+05:30', '2026-11-21T02:30:00.000Z'],
    ['2026-11-21T08:00:00-03', '2026-11-21T11:00:00.000Z'],
    ['2026-12-25 23:00', '2026-12-25T22:00:00.000Z'],
    ['2026-12-25 23:00:05 UTC', '2026-12-25T23:00:05.000Z'],
    ['2026-12-25 23:00:05.5 +0530', '2026-12-25T17:30:05.500Z'],
    ['2026-12-25t23:00z', '2026-12-25T23:00:00.000Z'],
    // Without a zone it is meant where the config is.
    ['2026-11-21T08:00', '2026-11-21T07:00:00.000Z'],
    ['2026-07-21T08:00:30', '2026-07-21T06:00:30.000Z'],
    ['2026-11-21', '2026-11-20T23:00:00.000Z'],
  ])('the typed time %s is parsed as %s in Zurich', (text, instant) => {
    expect(parseUserTime(text, 'Europe/Zurich')).toEqual({ instant: new Date(instant) });
  });

  test.each([
    '05/01/2027 10:00',
    '2',
    '',
    'noon',
    'validator-1/1',
    '2026-1-2',
    '21-11-2026',
    '2026-11-21T8:00',
    '2026-02-30',
    '2026-13-01',
    '2026-11-21T24:30',
    '2026-11-21T08:60',
    '0001-01-01x',
  ])('"%s" is not a valid time', (text) => {
    expect(parseUserTime(text, 'UTC')).toEqual({ wrong: expect.stringContaining(text) });
  });

  test('a typed time that daylight saving skips or repeats is refused unless it has a UTC offset', () => {
    expect(parseUserTime('2026-03-29T02:30', 'Europe/Zurich')).toMatchObject({
      wrong: expect.stringContaining('skip'),
    });
    expect(parseUserTime('2026-10-25T02:30', 'Europe/Zurich')).toEqual({
      wrong: 'the clocks of Europe/Zurich show 2026-10-25T02:30 twice',
      write: 'Write 2026-10-25T02:30+02:00, or for the second one 2026-10-25T02:30+01:00.',
    });
    expect(parseUserTime('2026-11-01T01:30:05', 'America/New_York')).toMatchObject({
      write: 'Write 2026-11-01T01:30:05-04:00, or for the second one 2026-11-01T01:30:05-05:00.',
    });
    expect(parseUserTime('2026-10-25T02:30+01:00', 'Europe/Zurich')).toEqual({
      instant: new Date('2026-10-25T01:30:00Z'),
    });
  });
});

test('every printed time can be typed back in, also when the clocks go back', async () => {
  const zones = fc.constantFrom('UTC', 'Europe/Zurich', 'America/St_Johns', 'Australia/Lord_Howe', 'Etc/GMT+5');
  const times = fc.date({ min: new Date('2000-01-01'), max: new Date('2100-01-01'), noInvalidDate: true });
  await fc.assert(
    fc.property(times, zones, (time, zone) => {
      const printed = createTimeFormatter(zone)(time.getTime());
      const instant = new Date(Math.floor(time.getTime() / 60_000) * 60_000);
      expect(parseUserTime(printed, zone)).toEqual({ instant });
      expect(parseUserTime(`${printed} (${zone})`, 'Asia/Tokyo')).toEqual({ instant });
      expect(parseUserTime(time.toISOString(), zone)).toEqual({ instant: time });
      expect(new Date(parseSlot(printed, zone))).toEqual(instant);
      expect(parseUserTime(formatTime(time.toISOString()), zone)).toEqual({ instant });
      expect(parseUserTime(formatPosition(`${time.getTime()}123`, 'microseconds'), zone)).toEqual({ instant: time });
      const utc = time.toISOString().replace('Z', '123Z');
      for (const exact of [utc, formatPosition(`${time.getTime()}123`, 'microseconds')])
        expect(parseExactTime(exact)).toEqual({ utc });
      for (const zoned of [`${printed} (${zone})`, formatTime(time.toISOString())])
        expect(parseExactTime(zoned)).toEqual({ utc: instant.toISOString().replace('.000', '') });
    }),
    {
      examples: [
        [new Date('2026-10-25T00:30:45Z'), 'Europe/Zurich'],
        [new Date('2026-10-25T01:30:45Z'), 'Europe/Zurich'],
      ],
    },
  );
});

test.each([
  ['18:00', '2026-12-31T17:00Z'],
  ['1:30', '2027-01-01T00:30Z'],
  ['16:30 UTC', '2026-12-31T16:30Z'],
])('the time of day %s means its next occurrence, and is refused where no day is implied', (text, instant) => {
  expect(parseUserTime(text, 'Europe/Zurich', new Date('2026-12-31T16:00Z'))).toEqual({ instant: new Date(instant) });
  expect(parseUserTime(text, 'Europe/Zurich')).toHaveProperty('wrong');
});

test.each(['(IST)', 'Europe/Zurik'])('the time zone %s is refused', (zone) => {
  expect(parseUserTime(`2026-11-21 08:00 ${zone}`, 'UTC')).toEqual({ wrong: expect.stringContaining('time zone') });
});
