import { describe, expect, test } from '@jest/globals';
import { findLatestDueSlot } from '#core/chain/settings.ts';
import { isRetryDue, scheduleNextRetry } from '#core/members/members.ts';
import { findNextReadBackPosition, isReadBackDue, type ReadBack, toEpochDay } from '#core/members/read-back.ts';
import { verifyReadBackFollowsPrevious } from '#core/members/verify-receipts.ts';
import type { Lease } from '#core/sets/manifest.ts';
import { decideSlotClaim, needsRenewal } from '#core/sets/slot.ts';
import { createCalendar } from '#core/time/calendar.ts';
import { decideRetention } from '../../support/decision/policy.ts';

const NOW = new Date('2026-11-21T09:00:00Z');
const inDays = (days: number) => new Date(NOW.getTime() + days * 86_400_000);
const FUTURE = inDays(365);

describe('after the clock was a year ahead', () => {
  test('a backup’s lock does not get stuck if it was taken while the system clock was a year ahead', () => {
    const lease = {
      state: 'held',
      fence: 1,
      at: FUTURE.toISOString(),
      expiresAt: inDays(365.01).toISOString(),
    } as Lease;
    expect(decideSlotClaim(lease, NOW, () => false)).toEqual({ outcome: 'take', fence: 2, why: 'expired' });
    expect(needsRenewal(lease, NOW)).toBe(true);
  });

  test('a chain’s scheduled backups still run if they were enabled while the clock was a year ahead', () => {
    const settings = { enabled: true, timesADay: 4, since: FUTURE.toISOString() } as const;
    expect(findLatestDueSlot(settings, 'UTC', NOW)).toEqual(new Date('2026-11-21T06:00:00Z'));
  });

  test('daily integrity checks of backups continue after a clock that was a year ahead is corrected', () => {
    const newest = { day: toEpochDay(FUTURE), whole: true, at: FUTURE.toISOString() } as ReadBack;
    expect(isReadBackDue(newest, NOW)).toBe(true);
    expect(findNextReadBackPosition(newest, NOW)?.day).toBe(toEpochDay(NOW));
  });

  test('`verify` rejects a daily check dated before the previous one, unless that one is dated in the future', () => {
    const upTo = [0, 0, 0, 0, 0, 0, 0];
    const on = (date: Date) =>
      ({ day: toEpochDay(date), at: NOW.toISOString(), receipts: 0, proven: 0, upTo }) as ReadBack;
    expect(verifyReadBackFollowsPrevious('key', on(NOW), on(FUTURE))).toEqual([]);
    expect(verifyReadBackFollowsPrevious('key', on(inDays(-1)), on(NOW))).toMatchObject([{ code: 'READ_BACK_WRONG' }]);
  });

  test('a failed upload is retried within the normal backoff after the clock was a year ahead', () => {
    expect(isRetryDue(scheduleNextRetry(null, FUTURE), NOW)).toBe(true);
    const longest = scheduleNextRetry({ ...scheduleNextRetry(null, NOW), failures: 20 }, NOW);
    expect(isRetryDue(longest, NOW)).toBe(false);
  });
});

describe('retention with a wrong clock', () => {
  const listKeptDays = (days: readonly number[], now: Date) => {
    const sets = days.map(
      (day, n) =>
        ({ day, seq: n + 1, sealedAt: inDays(day).toISOString(), reason: 'schedule', verdict: 'proven' }) as const,
    );
    const policy = { keepLast: 1, daily: 3, ...createCalendar('UTC') };
    return decideRetention(sets, policy, now, { inUse: new Map() }).flatMap(({ set, keep }) => (keep ? [set.day] : []));
  };

  test('retention deletes no daily backup for a week after the clock jumps forward, and then resumes', () => {
    expect(listKeptDays([-3, -2, -1, 0, 365], FUTURE)).toEqual([365, 0, -1, -2]);
    expect(listKeptDays([-2, -1, 0, 365, 370, 371, 372], inDays(372))).toEqual([372, 371, 370, 365, 0, -1, -2]);
    expect(listKeptDays([-2, -1, 0, 365, 371, 372, 373], inDays(373))).toEqual([373, 372, 371]);
  });

  test('retention does not count backups that are dated in the future', () => {
    expect(listKeptDays([-3, -2, -1, 365, 366, 0], NOW)).toEqual([0, 366, 365, -1, -2]);
  });

  test('retention keeps all real backups while the clock is behind', () => {
    expect(listKeptDays([-3, -2, -1, 0, -900], inDays(-900))).toEqual([-900, 0, -1, -2, -3]);
  });
});
