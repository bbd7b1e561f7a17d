import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { countMaxSets, countSetsAfterDays } from '#core/retention/retention-estimate.ts';
import { computeSnapshotBudgets, LIMITS, suggestRetention } from '#core/retention/snapshot-budget.ts';
import { formatRetention, keepsAll, parseRetention, type RetentionPolicy } from '#core/sets/retention-policy.ts';
import { createCalendar } from '#core/time/calendar.ts';
import { Retention } from '#protocols/schema/retention.ts';
import { decideRetention, type RetainableSet, type RetentionGuards } from '../../support/decision/policy.ts';

const HOUR = 3600;
const DAY = 24 * HOUR;
const START = Date.parse('2026-01-01T00:00:00Z');
const UTC = createCalendar('UTC');
const atHour = (hour: number) => new Date(START + hour * HOUR * 1000);
const sealed = (seq: number, hour: number, more: Partial<RetainableSet> = {}): RetainableSet => ({
  seq,
  sealedAt: atHour(hour).toISOString(),
  reason: 'schedule',
  verdict: 'proven',
  ...more,
});
const listEvery = (hours: number, count: number) => Array.from({ length: count }, (_, i) => sealed(i + 1, i * hours));

function listKept(sets: readonly RetainableSet[], policy: RetentionPolicy, guards: Partial<RetentionGuards> = {}) {
  const now = new Date(Math.max(...sets.map(({ sealedAt }) => Date.parse(sealedAt))));
  return decideRetention(sets, { ...policy, ...UTC }, now, { inUse: new Map(), ...guards })
    .filter(({ keep }) => keep)
    .map(({ set }) => set);
}
const listKeptSeqs = (...args: Parameters<typeof listKept>) => listKept(...args).map(({ seq }) => seq);

const optional = (max: number) => fc.option(fc.integer({ min: 1, max }), { nil: undefined, freq: 3 });
const rarely = fc.nat(7).map((n) => n === 0);
const basicPolicies = fc.record({ keepLast: optional(8), daily: optional(8), weekly: optional(6) });
const additions = fc.record({ within: optional(20 * DAY), monthly: optional(4), yearly: optional(2) });
const histories = fc
  .record({
    steps: fc.array(
      fc.record({
        hours: fc.constantFrom(1, 4, 4, 4, 24, 24, 100, 300, -30),
        isUnproven: rarely,
        isPinned: fc.nat(25).map((n) => n === 0),
        isExtra: rarely,
        isInUse: fc.nat(25).map((n) => n === 0),
        isFaulty: rarely,
        identities: fc.constantFrom('held', 'missing', undefined),
      }),
      { maxLength: 70, size: 'max' },
    ),
    hoursSince: fc.constantFrom(0, 3, 200, -50),
    maxGapHours: fc.constantFrom(undefined, 10, 48, 720),
  })
  .map(({ steps, hoursSince, maxGapHours }) => {
    let hour = 0;
    const sets = steps.map(({ hours, isUnproven, isPinned, isExtra, identities }, i) => {
      hour += hours;
      const reason = isPinned ? 'pre-upgrade' : 'schedule';
      return sealed(i + 1, hour, { verdict: isUnproven ? 'unknown' : 'proven', reason, isExtra, identities });
    });
    const inUse = new Map(
      steps.flatMap(({ isInUse }, i) => (isInUse ? [[i + 1, { code: 'in-use', by: 'a restore' }] as const] : [])),
    );
    const faulty = new Set(steps.flatMap(({ isFaulty }, i) => (isFaulty ? [i + 1] : [])));
    return { sets, now: atHour(hour + hoursSince), guards: { inUse, faulty, maxGapHours } };
  });

// The advice for an upgrade relies on these being the defaults of 0.12.0.
test.each([
  [2, { keepLast: 12, daily: 14, weekly: 4 }],
  [3, { keepLast: 12, daily: 7, weekly: 2 }],
  [4, { keepLast: 6, daily: 7 }],
  [7, { keepLast: 6, daily: 3 }],
  [12, { keepLast: 3, daily: 2 }],
  [20, { keepLast: 2 }],
  [40, { keepLast: 1 }],
])('the policy that is advised for %i instances is %j', (instance, policy) => {
  expect(suggestRetention([{ name: 'bank', everySeconds: 4 * HOUR, instance, cluster: 0 }], LIMITS)).toEqual(policy);
});

describe('within, monthly, yearly and added backups', () => {
  test('adding any of them to a policy keeps all that it kept, and closes no further gap', async () => {
    await fc.assert(
      fc.property(histories, basicPolicies, additions, fc.nat(70), ({ sets, now, guards }, rules, more, held) => {
        fc.pre(!keepsAll(rules));
        const before = decideRetention(sets, { ...rules, ...UTC }, now, guards);
        const after = decideRetention(sets, { ...rules, ...more, ...UTC }, now, {
          ...guards,
          held: [held],
        });
        const listClosers = (all: typeof after) =>
          all.map(({ reasons }) => reasons.some(({ code }) => code === 'closes-gap'));
        expect(after.filter(({ keep }, i) => !keep && before[i]?.keep)).toEqual([]);
        expect(listClosers(after)).toEqual(listClosers(before));
      }),
    );
  });

  test('7 days, 12 months and 4 years are 21 backups, although gaps of 30 days are closed', () => {
    const days = 5 * 365 + 1;
    expect(listKept(listEvery(24, days), { daily: 7, monthly: 12, yearly: 4 }, { maxGapHours: 720 })).toHaveLength(21);
  });

  test('`within` keeps the backup from before a mistake, however many are taken after it', () => {
    const sets = [...listEvery(4, 3), sealed(4, 9, { reason: 'manual' }), sealed(5, 10, { reason: 'manual' })];
    expect(listKeptSeqs(sets, { keepLast: 2, daily: 7 })).toEqual([5, 4]);
    expect(listKeptSeqs(sets, { keepLast: 2, daily: 7, within: 6 * HOUR })).toEqual([5, 4, 3, 2]);
  });

  test('a policy with only these rules does not keep everything', () => {
    expect(listKeptSeqs(listEvery(24, 70), { monthly: 2 })).toEqual([70, 59]);
  });

  test('a month keeps its last backup that a restore would take', () => {
    expect(listKeptSeqs(listEvery(24, 40), { monthly: 2 }, { faulty: new Set([31]) })).toEqual([40, 30]);
  });

  test('a clock that jumps ahead by years expires nothing that they keep', () => {
    const policy = { within: 2 * DAY, monthly: 2, yearly: 1 };
    const kept = listKept(listEvery(24, 70), policy);
    expect(listKept([...kept, sealed(71, 3 * 365 * 24)], policy).slice(1)).toEqual(kept);
  });
});

describe('estimates', () => {
  test.each([
    [{ within: 2 * DAY, daily: 14, weekly: 8, monthly: 12, yearly: 2 }, 720, false],
    [{ keepLast: 12, daily: 14, weekly: 4 }, 48, false],
    [{ keepLast: 12, daily: 7 }, 12, false],
    [{ keepLast: 12, daily: 14, weekly: 2 }, 168, true],
  ])('%j with gaps of %i h is within 10%% of a retention after every backup', (keep, maxGapHours, hasPin) => {
    let sets: RetainableSet[] = [];
    let most = 0;
    for (const set of listEvery(6, 4 * 400)) {
      sets = listKept([...sets, { ...set, pinned: hasPin && set.seq === 1 }], keep, { maxGapHours });
      most = Math.max(most, sets.length);
    }
    const estimate = countSetsAfterDays(400, { everySeconds: 6 * HOUR, keep, maxGapHours, hasPin });
    expect(Math.abs(estimate / most - 1)).toBeLessThanOrEqual(0.1);
  });

  test('a pin makes the number of backups grow without end', () => {
    expect(countMaxSets({ everySeconds: DAY, keep: { daily: 7 }, maxGapHours: 720, hasPin: true })).toBe(Infinity);
  });

  test('a node’s own policy counts against the quota, with the day on which it is reached', () => {
    const node = { name: 'bank', everySeconds: 4 * HOUR, instance: 2, cluster: 0 };
    const [budget] = computeSnapshotBudgets([node, { ...node, keep: { daily: 7, monthly: 84 } }], { keepLast: 3 });
    expect(budget).toMatchObject({ most: 2 * (3 + 1) + 2 * (7 + 83 + 1), limit: 100 });
    expect(Math.round((budget?.failsOnDay ?? 0) / 365)).toBe(3);
  });
});

describe('a policy in the config', () => {
  test('is printed as it was written', () => {
    const policy = Retention.parse({ within: '2 days', monthly: 12, yearly: 7, history: '7 years' });
    expect(formatRetention(policy)).toBe('within: 2 days, monthly: 12, yearly: 7, history: 7 years');
  });

  test.each([
    ['7 YRS', 7 * 366],
    ['1.5 years', 549],
    ['1y6mo', 366 + 6 * 31],
    ['1 week 36 hours', 8.5],
    ['1440 min', 1],
  ])('%s is %d days', (within, days) => {
    expect(Retention.parse({ within }).within).toBe(days * DAY);
  });

  test.each([
    [{}, /give at least one of keepLast, within/],
    [{ history: 'forever' }, /add at least one of/],
    [{ within: '0 months' }, /a number and a unit/],
    [{ within: '6m' }, /6 months/],
    [{ within: '101 years' }, /at most 100 years/],
    [{ yearly: 0 }, />=1/],
  ])('%j is refused', (policy, message) => {
    expect(Retention.safeParse(policy).error?.issues[0]?.message).toMatch(message);
  });
});

test.each<RetentionPolicy>([
  {},
  { keepLast: 10_000, daily: 7, history: 'forever' },
  { within: 2 * DAY + HOUR, history: 7 * 366 * DAY },
  { within: 90, history: 62 * DAY },
])('the policy %j is read back from an audit’s record', (policy) => {
  expect(parseRetention(formatRetention(policy))).toEqual(policy);
});
