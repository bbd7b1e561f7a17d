import { expect, test } from '@jest/globals';
import { countStoredSets, HIDDEN_VERSION_DAYS } from '#core/cost/stored-sets.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { decideRetention, type RetainableSet } from '../../support/decision/policy.ts';

const HOUR = 3600;
const DAY = 86_400;
const calendar = {
  formatDay: (instant: string) => instant.slice(0, 10),
  formatWeek: (instant: string) => String(Math.floor(Date.parse(instant) / (7 * DAY * 1000))),
};

/** Takes backups, applies the real retention each day, and counts the versions that the bucket's rules still keep. */
function simulateBucket(days: number, everySeconds: number, keep: RetentionPolicy, lockDays: number): number {
  let kept: RetainableSet[] = [];
  const hiddenUntil: number[] = [];
  for (let day = 1, seq = 0; day <= days; day++) {
    for (; seq * everySeconds < day * DAY; seq++)
      kept.push({
        seq,
        sealedAt: new Date(seq * everySeconds * 1000).toISOString(),
        reason: 'schedule',
        verdict: 'proven',
      });
    const decided = decideRetention(kept, { ...keep, ...calendar }, new Date(day * DAY * 1000), { inUse: new Map() });
    kept = decided.filter((each) => each.keep).map(({ set }) => set);
    for (const { set } of decided.filter((each) => !each.keep))
      hiddenUntil.push(Math.max(day + HIDDEN_VERSION_DAYS, (set.seq * everySeconds) / DAY + lockDays));
  }
  return kept.length + hiddenUntil.filter((day) => day > days).length;
}

test.each([
  [4 * HOUR, { keepLast: 12 }, 14],
  [4 * HOUR, { keepLast: 12, daily: 14, weekly: 4 }, 14],
  [4 * HOUR, { keepLast: 6, daily: 7 }, 180],
  [DAY, { daily: 90, weekly: 52 }, 14],
  [7 * DAY, { keepLast: 4 }, 14],
  [DAY, {}, 14],
])(
  'the estimate of stored backups is within 20% of a simulation (every %i s, retention %j)',
  (everySeconds, keep, lockDays) => {
    for (const days of [30, 365]) {
      const ratio =
        countStoredSets(days, { everySeconds, keep }, lockDays) / simulateBucket(days, everySeconds, keep, lockDays);
      expect([days, Math.abs(ratio - 1) <= 0.2]).toEqual([days, true]);
    }
  },
);
