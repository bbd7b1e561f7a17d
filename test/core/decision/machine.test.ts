import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { DAMAGED, keptFor, listKept, type Sample, toDate, toTime } from '../../support/decision/facts.ts';

/** A backup that the store received on `day`, of a node with `perDay` backups a day. */
const received = (day: number, claims: Sample = {}, perDay = 1): Sample => ({
  day,
  ...claims,
  receivedInSlot: toTime(Math.floor(day * perDay) / perDay),
  isOfMachine: true,
});
const receivedOn = (...days: number[]): Sample[] => days.map((day) => received(day));

test('keepByReceivedSlot: the backups of one slot count as one', () => {
  const backups = receivedOn(1, 2, 3, 3.1, 3.2);
  expect(listKept(backups, { policy: { keepLast: 2 } })).toEqual([2, 3, 4, 5]);
  expect(keptFor('machine-schedule', backups, { policy: { keepLast: 2 } })).toEqual([2, 3]);
});

test('honest backups expire as those of any other node', () => {
  const days = Array.from({ length: 200 }, (_, n) => 1 + n / 2);
  const policy = { keepLast: 3, within: 2 * 86_400, daily: 7, weekly: 4, monthly: 2 };
  const ofMachine = days.map((day) => received(day, {}, 2));
  const ofStack = days.map((day) => ({ day }));

  expect(listKept(ofMachine, { policy })).toEqual(listKept(ofStack, { policy }));
});

test('a backup from after the machine’s removal is not kept for it', () => {
  const later = [3, 3.1].map((day) => ({ ...received(day), isOfMachine: false }));
  expect(listKept([...receivedOn(1, 2), ...later], { policy: { keepLast: 2 } })).toEqual([2, 3, 4]);
});

test('a flood displaces no scheduled backup behind slots that have only extra ones', () => {
  const extras = [2.1, 3, 4].map((day) => received(day, { isExtra: true }));
  const backups = [...receivedOn(1, 2), ...extras, ...receivedOn(5, 5.1)];

  expect(listKept(backups, { policy: { keepLast: 2 } })).toContain(2);
});

test('false dates displace neither an imported dump nor the backups of a moved vault', () => {
  const old = [received(100, { dataTime: toTime(30) }), received(100, { day: 58 }), received(100)];
  const forged = [received(101, { dataTime: toTime(31) }), received(102, { day: 59 })];
  const kept = listKept([...old, ...forged, received(103)], { policy: { monthly: 4 } });

  expect(kept).toEqual(expect.arrayContaining([1, 2]));
});

test('false dates open no gap', () => {
  const real = [received(1, { reason: 'pre-upgrade' }), ...receivedOn(2, 3, 4, 5)];
  expect(listKept([...real, received(6, { day: 1.5 })], { maxGapHours: 48, now: toDate(6.5) })).toEqual([1, 3, 5, 6]);
});

test('a damaged backup closes no gap that false dates hide', () => {
  const real = [received(1, { reason: 'pre-upgrade' }), received(2), received(3, DAMAGED), ...receivedOn(4, 5)];
  const kept = listKept([...real, received(6, { day: 1.5 })], { maxGapHours: 48, now: toDate(6.5) });

  expect(kept).toEqual(expect.arrayContaining([2, 4]));
});

test('a false record of damage opens no gap', () => {
  const backups = [received(1, { reason: 'pre-upgrade', ...DAMAGED }), ...receivedOn(2, 3, 4, 5)];
  expect(listKept(backups, { maxGapHours: 48, now: toDate(5.5) })).toEqual([1, 3, 5]);
});

test('keepIdentitiesOfLater: a claim to have the identities does not replace those on which a backup relies', () => {
  const keepOf = (...states: ('held' | 'missing')[]) =>
    listKept(
      states.map((identities, n) => received(n + 1, { identities })),
      { policy: { keepLast: 2 } },
    );

  expect(keepOf('held', 'held', 'missing', 'held')).toEqual([2, 3, 4]);
  expect(keepOf('held', 'held', 'held')).toEqual([2, 3]);
});

test('false dates do not end the period of the history', () => {
  const real = [0, 10, 20].map((at, n) => received(n + 1, { range: [at, at + 10] }));
  const forged = [-100, -93, -86].map((day) => received(3.5, { day, range: [30, 40] }));

  expect(listKept([...real, ...forged], { policy: { history: 10 * 86_400 }, now: toDate(4) })).toEqual([
    1, 2, 3, 4, 5, 6,
  ]);
});

test('keepBeforeIdentityChange: a claim to an earlier identity replaces none of its backups', () => {
  const keepOf = (...ids: string[]) => listKept(ids.map((each, n) => received(n + 1, { identityIds: each.split('') })));

  expect(keepOf('a', 'a', 'b', 'b', 'a', 'b')).toEqual([2, 4, 5, 6]);
  expect(keepOf('a', 'b', 'ab', 'ab')).toEqual([1, 2, 4]);
  expect(keepOf('xa', 'x', 'xb', 'xa')).toEqual(expect.arrayContaining([1, 3]));
  expect(keepOf('a', '', 'a', 'ab', 'ab')).toEqual([5]);
});

test('the backup before a change of identity is still kept after the machine’s removal', () => {
  const ofMachine = ['a', 'b', 'a'].map((id, n) => received(n + 1, { identityIds: [id] }));
  expect(listKept([...ofMachine, { ...received(4, { identityIds: ['a'] }), isOfMachine: false }])).toContain(1);
});

const count = fc.option(fc.integer({ min: 1, max: 5 }), { nil: undefined });
const policies = fc.record({
  keepLast: fc.integer({ min: 1, max: 5 }),
  within: count.map((days) => days && days * 86_400),
  daily: count,
  weekly: count,
  monthly: count,
});
const forgeries = fc.array(
  fc.record({
    hoursLater: fc.integer({ min: 0, max: 12 }),
    day: fc.integer({ min: -400, max: 100 }),
    isExtra: fc.boolean(),
    verdict: fc.constantFrom('proven', 'unknown'),
  }),
  { minLength: 1, maxLength: 25, size: 'max' },
);

/** Adds each backup in turn, and deletes what the decision drops. */
function live(first: readonly Sample[], later: readonly (readonly [Sample, number])[], policy: RetentionPolicy) {
  let backups = first.map((sample, n) => ({ ...sample, seq: n + 1 }));

  for (const [n, [sample, day]] of later.entries()) {
    backups.push({ ...sample, seq: first.length + n + 1 });
    const kept = listKept(backups, { policy, now: toDate(day) });
    backups = backups.filter(({ seq }) => kept.includes(seq));
  }
  return backups.map(({ seq }) => seq).filter((seq) => seq <= first.length);
}

test('whatever a machine forges, a real backup stays as long as it would under its schedule', async () => {
  const real = Array.from({ length: 80 }, (_, n) => received(20 + n / 2, {}, 2));
  const start = 59.5;

  await fc.assert(
    fc.property(policies, forgeries, (policy, claims) => {
      let now = start;
      const forged = claims.map(({ hoursLater, ...claim }) => {
        now += hoursLater / 24;
        return [received(now, claim, 2), now] as const;
      });

      const dueDays = Array.from({ length: Math.floor((now - start) * 2) }, (_, n) => start + (n + 1) / 2);
      const honest = dueDays.map((day) => [received(day, {}, 2), day] as const);
      const wanted = honest.length > 0 ? live(real, honest, policy) : listKept(real, { policy });

      expect(live(real, forged, policy)).toEqual(expect.arrayContaining(wanted));
    }),
    { numRuns: 40 },
  );
});
