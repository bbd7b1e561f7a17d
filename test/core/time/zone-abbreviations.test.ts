import { expect, test } from '@jest/globals';
import { listTimeZoneWarnings } from '#core/time/zone-abbreviations.ts';

test('an ambiguous abbreviation is warned of, with the zone that it is taken as', () => {
  expect(listTimeZoneWarnings('BST')).toEqual([expect.stringContaining('Asia/Dhaka')]);
  expect(['IST', 'cst', 'EST'].flatMap(listTimeZoneWarnings)).toHaveLength(3);
  expect(['UTC', 'gmt', 'CET', 'Europe/London'].flatMap(listTimeZoneWarnings)).toEqual([]);
});
