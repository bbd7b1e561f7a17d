import { expect, test } from '@jest/globals';
import { BytesPerSecond, Seconds } from '../../src/protocols/values.ts';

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
  ['1w', 604_800],
])('the duration %s is %d seconds', (text, seconds) => {
  expect(Seconds.parse(text)).toBe(seconds);
});

test.each(['', '4', '0s', '1M', '1 month', '500ms', '1.5h', '-4h', 'h'])('"%s" is rejected as a duration', (text) => {
  expect(Seconds.safeParse(text).success).toBe(false);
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
