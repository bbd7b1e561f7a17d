import { expect, test } from '@jest/globals';
import { classifySetAge, describeAgeAndLimit, getAgeWarning } from '#core/restore/set-age.ts';

const now = new Date('2026-12-01T00:00:00Z');
const at = (days: number) => new Date(now.getTime() - days * 86_400_000).toISOString();

test.each([
  [1, 30, 'young'],
  [23.9, 30, 'young'],
  [24, 30, 'aging'],
  [30, 30, 'aging'],
  [30.1, 30, 'old'],
  [8, 10, 'aging'],
])('a backup %d days old, with an age limit of %d days, is classified as "%s"', (days, maxAgeDays, state) => {
  const age = classifySetAge(at(days), now, { maxAgeDays });
  expect(age).toMatchObject({ state, limitDays: maxAgeDays });
  expect(getAgeWarning(age) === undefined).toBe(state === 'young');
});

test('a backup with an unreadable date counts as too old', () => {
  expect(classifySetAge('never', now, { maxAgeDays: 30 }).state).toBe('old');
});

test.each([
  [31, 30, 'it is 31.0 days old; the limit is 30'],
  [0.95, 0.5, 'it is 22.8 hours old; the limit is 12'],
  [1.5, 1.5, 'it is 36.0 hours old; the limit is 36'],
  [1 / 24, 2 / 1440, 'it is 60.0 minutes old; the limit is 2'],
])('an error shows a backup’s age (%d days) and the maximum age (%d days) in the same unit', (days, limit, text) => {
  expect(describeAgeAndLimit(days, limit)).toBe(text);
});
