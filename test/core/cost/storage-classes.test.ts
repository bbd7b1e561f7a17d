import { expect, test } from '@jest/globals';
import { estimateColdStorageCosts, estimateMovedSets } from '#core/cost/cold-storage-cost.ts';
import { getRegionPrices } from '#core/cost/prices.ts';
import { estimateRetrievalCost } from '#core/cost/retrieval-cost.ts';

const DAILY = { kind: 'sets', everySeconds: 86_400, bytesPerDay: 100e9 } as const;
const STORED = { bytes: { GLACIER_IR: 280e9 }, readableBytes: 280e9 };

test('retrieval fees count each round, each new backup that has a fee, and no more than the budget', () => {
  const newest = { chargedClass: 'GLACIER_IR', bytes: 10e9 } as const;
  expect(estimateRetrievalCost(STORED, DAILY)).toMatchObject({
    dollars: expect.closeTo(9),
    savedDollars: expect.closeTo(5.32),
  });
  expect(estimateRetrievalCost({ ...STORED, newest }, DAILY).dollars).toBeCloseTo(18);
  expect(estimateRetrievalCost(STORED, { ...DAILY, bytesPerDay: 1e9 }).dollars).toBeCloseTo(0.9);
});

test.each([
  [100e9, 28],
  [60e9, 24],
  [10e9, 22],
])('with a budget of %d, a chain’s round starts after %i days', (bytesPerDay, days) => {
  expect(estimateRetrievalCost(STORED, { ...DAILY, kind: 'chain', bytesPerDay }).everyDays).toBe(days);
});

test.each([
  ['an archive class saves money', 'GLACIER', {}, 334 * (0.0036 - 0.023)],
  ['an early deletion is billed for the minimum duration', 'GLACIER', { daily: 35 }, 90 * 0.0036 - 4 * 0.023],
  ['a readable class pays for its reads', 'GLACIER_IR', {}, 334 * (0.004 + (0.03 * 30) / 28 - 0.023)],
] as const)('%s', (_, storageClass, keep, dollars) => {
  const moved = estimateMovedSets({ storageClass, afterDays: 30 }, { ...DAILY, keep }, 1e9, 365);
  expect(estimateColdStorageCosts([moved], true, getRegionPrices('us-east-1').prices)[0]?.dollars).toBeCloseTo(dollars);
});
