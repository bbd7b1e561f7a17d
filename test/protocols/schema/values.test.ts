import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { parseAmountOfTime, parseDuration } from '#cli/options/durations.ts';
import { formatMicrosAsSeconds } from '#core/sets/positions.ts';
import { formatAge } from '#core/time/format-seconds.ts';
import { formatMilliseconds, formatSeconds } from '#features/shared/format.ts';
import { BytesPerSecond, parseSecondsOption, Seconds, SecondsOrZero } from '#protocols/schema/values.ts';
import { formatDuration } from '#web/page/format.ts';

test.each([
  ['4 hours', 14_400],
  ['4h', 14_400],
  ['4H', 14_400],
  ['90s', 90],
  ['30m', 1800],
  ['30 Min', 1800],
  ['1h30m', 5400],
  ['4h0m0s', 14_400],
  ['1 hour 30 minutes', 5400],
  ['2 DAYS', 172_800],
  ['1.5h', 5400],
  ['320 ms', 1],
  ['1w', 604_800],
])('the duration %s is %d seconds', (text, seconds) => {
  expect(Seconds.parse(text)).toBe(seconds);
});

test.each(['', '4', '1M', '1 month', '1.500s', '1,5h', '-4h', 'h'])('"%s" is rejected as a duration', (text) => {
  expect(Seconds.safeParse(text).error?.message).toContain('write a number and a unit');
});

test.each(['0 s', '0s', '0.0h'])('"%s" is zero, and is refused as such where zero has no meaning', (text) => {
  expect(SecondsOrZero.parse(text)).toBe(0);
  expect(Seconds.safeParse(text).error?.message).toContain('longer than 0 s');
  expect(() => parseDuration(text)).toThrow('longer than 0 s');
});

test.each([
  ['50 MB/s', 50e6],
  ['50mb/s', 50e6],
  ['5 KB/S', 5000],
  ['20 MiB/s', 20 * 2 ** 20],
  ['1 GIB/s', 2 ** 30],
  ['50 Mb/s', undefined],
])('the rate "%s" in a config is parsed as %s bytes per second', (text, bytes) => {
  expect(BytesPerSecond.safeParse(text).data).toBe(bytes);
});

test('every printed duration can be typed back in', async () => {
  await fc.assert(
    fc.property(fc.nat(), fc.nat(120_000), (seconds, milliseconds) => {
      expect(formatSeconds(SecondsOrZero.parse(formatSeconds(seconds)))).toBe(formatSeconds(seconds));
      expect(SecondsOrZero.parse(formatAge(seconds))).toBeLessThanOrEqual(seconds);
      const exact = formatMicrosAsSeconds(BigInt(milliseconds) * 1000n);
      for (const printed of [formatMilliseconds(milliseconds), formatDuration(milliseconds / 1000), exact])
        expect(Math.abs(SecondsOrZero.parse(printed) - milliseconds / 1000)).toBeLessThan(1);
    }),
    { examples: [[0, 0]] },
  );
});

test.each([
  ['0', 0],
  ['0 s', 0],
  ['90', 90],
  ['1 min 30 s', 90],
  ['2h', undefined],
  ['1.5', undefined],
  ['', undefined],
])('an option of at most 3600 seconds reads "%s" as %s', (text, seconds) => {
  expect(parseSecondsOption(text, 3600)).toBe(seconds);
});

test.each([
  ['36', 36],
  ['0.5', 0.5],
  ['1 day 12 h', 36],
  ['soon', Number.NaN],
])('an option in hours reads "%s" as %s', (text, hours) => {
  expect(parseAmountOfTime(text, 3600)).toBe(hours);
});
