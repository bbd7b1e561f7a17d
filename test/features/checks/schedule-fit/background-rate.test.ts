import { expect, test } from '@jest/globals';
import { PLAIN_SETUP, renderRemedy } from '#core/checks/remedy.ts';
import { estimateDailyReads } from '#core/read-back/background-load.ts';
import type { ReadLoad } from '#core/read-back/forecast.ts';
import type { TrackedBackup } from '#core/read-back/register.ts';
import { judgeRate } from '#features/checks/schedule-fit/background-rate.ts';

const GB = 1e9;
const IDLE = { name: 'bank', everySeconds: 4 * 3600, copyBytes: 0, readBackBytesPerDay: 0, deliveryBytesPerDay: 0 };

test.each([
  ['a copy that ends too late', [{ ...IDLE, copyBytes: 200 * GB }], /^bank: the copy .* within 2 h/, 35],
  ['deliveries that need more than a day', [{ ...IDLE, deliveryBytesPerDay: 2000 * GB }], /fall behind/, 29],
  ['nodes that fit only one by one', Array(5).fill({ ...IDLE, copyBytes: 60 * GB }), /fall behind/, 27],
])('at 20 MB/s, `doctor` warns of %s, and the advised rate fits', (_, loads, text, advised) => {
  const [finding, ...others] = judgeRate(loads, 20e6);

  expect([finding, others]).toMatchObject([{ level: 'warn', text: expect.stringMatching(text) }, []]);
  expect(renderRemedy(finding?.remedy ?? '', PLAIN_SETUP).remedy).toContain(`backgroundRateLimit: ${advised} MB/s`);
  expect(judgeRate(loads, advised * 1e6)).toMatchObject([{ level: 'ok' }]);
});

test.each([
  [Infinity, 2 * 6 * 10 + (2 * 5 * 10) / 5],
  [25 * GB, 30],
  [0, 0],
])('with a budget of %d bytes, the read-back of two vaults takes %d GB a day', (budget, expected) => {
  const backup: TrackedBackup = {
    from: 1,
    to: 1,
    storage: 'vault',
    bytes: 10 * GB,
    createdMs: 0,
    sinceMs: 0,
    readMs: undefined,
  };
  const kept = Array.from({ length: 5 }, () => backup);
  const load: ReadLoad = {
    kind: 'sets',
    backups: { first: kept, second: kept },
    policies: { first: {}, second: {}, timeZone: 'UTC' },
    everySeconds: 4 * 3600,
    maxGapHours: Infinity,
  };

  expect(estimateDailyReads(load, budget)).toBe(expected * GB);
});
