import { expect, test } from '@jest/globals';
import { toBudgetSetting } from '#core/read-back/advice.ts';
import { findSufficientBudget, type ReadLimits } from '#core/read-back/estimate.ts';
import { forecastBackups } from '#core/read-back/forecast.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { Bytes } from '#protocols/schema/values.ts';

const NOW = new Date('2027-01-01T01:00:00Z');
const SHORT = { keepLast: 6, daily: 7, weekly: 4 };
const LONG = { ...SHORT, monthly: 12 };

/** For a validator after its first dump of 200 GB, with one every 4 hours. */
function estimate(first: RetentionPolicy, second: RetentionPolicy, limits: Partial<ReadLimits> = {}) {
  const times = { createdMs: NOW.getTime(), sinceMs: NOW.getTime(), readMs: undefined };
  const kept = [{ from: 1, to: 1, storage: 'vault', bytes: 200e9, ...times } as const];
  const policies = { first, second, timeZone: 'Europe/Zurich' };

  return findSufficientBudget(
    { kind: 'sets', backups: { first: kept, second: kept }, policies, everySeconds: 4 * 3600, maxGapHours: 168 },
    { bytesPerDay: 100e9, capacityPerDay: Infinity, repositoryBytes: 0, ...limits },
    NOW,
  );
}

test('frequent backups are forecast in hourly batches with all their bytes', () => {
  const times = { createdMs: NOW.getTime(), sinceMs: NOW.getTime(), readMs: undefined };
  const backups = { first: [{ from: 1, to: 1, storage: 'vault', bytes: 10, ...times } as const], second: [] };
  const policies = { first: SHORT, timeZone: 'UTC' };

  const [, ...future] = forecastBackups(
    { kind: 'sets', backups, policies, everySeconds: 2, maxGapHours: 168 },
    [1],
    NOW,
  );
  expect(future.map(({ bytes }) => bytes)).toEqual(Array(24).fill(18_000));
});

test('the default budget suffices if every backup expires before it would be overdue', () => {
  expect(estimate(SHORT, SHORT)).toBe(100e9);
});

test.each<[string, RetentionPolicy, RetentionPolicy, number]>([
  ['monthly backups', LONG, LONG, 24],
  ['a history', { ...SHORT, history: 'forever' }, SHORT, 52],
  ['a second vault that keeps everything', SHORT, {}, 2190],
])('the budget for %s suffices, and is in proportion to the backups of a year', (_, first, second, backups) => {
  const bytesPerDay = estimate(first, second) ?? 0;
  const least = (backups * 200e9) / 35;

  expect(bytesPerDay).toBeGreaterThan(least);
  expect(bytesPerDay).toBeLessThan(6 * least);
  expect(estimate(first, second, { bytesPerDay })).toBe(bytesPerDay);
});

test('no budget is advised that the reader is too slow to use', () => {
  expect(estimate(SHORT, {}, { capacityPerDay: 720e9 })).toBeNull();
  expect(estimate(LONG, LONG, { capacityPerDay: 720e9 })).toBe(estimate(LONG, LONG));
});

test('a pgBackRest repository needs more than a 35th of its size', () => {
  expect(estimate(SHORT, SHORT, { repositoryBytes: 35e12 })).toBeGreaterThan(1e12);
});

test.each([1, 1234, 99.1e6, 312.5e9, 1.21e12, 40e12])('the config accepts the advice for %d bytes', (bytes) => {
  const parsed = Bytes.parse(toBudgetSetting(bytes).value);
  expect(parsed).toBeGreaterThanOrEqual(bytes);
  expect(parsed).toBeLessThanOrEqual(1.1 * bytes + 1000);
});
