import { expect, test } from '@jest/globals';
import { keepsAtLeast } from '#core/retention/config-change.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';

const toSettings = (policy: RetentionPolicy) => ({
  policy,
  timeZone: 'UTC',
  role: 'first' as const,
  pruningWindows: {},
});

test.each<[RetentionPolicy, RetentionPolicy, boolean]>([
  [{ keepLast: 3 }, { keepLast: 3, daily: 7 }, true],
  [{ keepLast: 3 }, {}, true],
  [{}, { keepLast: 3 }, false],
  [{ keepLast: 3, daily: 7 }, { keepLast: 4, daily: 6 }, false],
  [{ history: 86_400 }, { history: 'forever' }, true],
  [{ history: 'forever' }, { history: 86_400 }, false],
])('%j changed to %j keeps every backup: %s', (earlier, today, isKept) => {
  expect(keepsAtLeast(toSettings(today), toSettings(earlier))).toBe(isKept);
});

test('the same rules may keep other backups in another time zone', () => {
  const earlier = toSettings({ daily: 7 });
  expect(keepsAtLeast({ ...earlier, timeZone: 'Asia/Tokyo' }, earlier)).toBe(false);
});
