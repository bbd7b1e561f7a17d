import { expect, test } from '@jest/globals';
import { listAwaited, mayAwaitCopy } from '#core/decision/awaited.ts';
import { compareWithEarlier, listLongTerm } from '#core/decision/long-term.ts';
import { findWantedCopies } from '#core/decision/losses.ts';
import { pickLongTermPolicy } from '#core/decision/settings.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import {
  DAMAGED,
  decide,
  keptFor,
  listKept,
  onDays,
  plain,
  type Sample,
  type Terms,
  toDate,
  toFacts,
} from '../../support/decision/facts.ts';

function compare(samples: readonly Sample[], before: RetentionPolicy, policy: RetentionPolicy, terms: Terms = {}) {
  const list = (each: RetentionPolicy) =>
    listLongTerm(toFacts(samples, { ...terms, policy: pickLongTermPolicy(each) }), each);
  return compareWithEarlier(
    { decision: decide(samples, { ...terms, policy }), longTerm: list(policy) },
    list(before),
    [],
  );
}

test('a month that a short rule keeps is endangered, and due only without it', () => {
  const samples = onDays(30, 31, 32, 33);
  expect(compare(samples, { monthly: 2 }, { keepLast: 3 })).toMatchObject({ endangered: [2, 4], due: [] });
  expect(compare(samples, { monthly: 2 }, { keepLast: 2 })).toMatchObject({ endangered: [2, 4], due: [2] });
});

test('a damaged copy that an earlier long rule would keep whole is due', () => {
  const samples = [{ day: 31, ...DAMAGED }, ...onDays(32, 33)];
  expect(compare(samples, { monthly: 2 }, { keepLast: 1 }, { place: 'second-vault' }).due).toEqual([1]);
});

test('a backup that closed a gap is not endangered if other backups close it now', () => {
  const samples = onDays(4, 4.9, 5.7, 5.9, 6.9);
  const terms = { maxGapHours: 30 };
  expect(keptFor('closes-gap', samples, { ...terms, policy: { weekly: 2 } })).toEqual([3]);
  expect(listKept(samples, { ...terms, policy: { weekly: 2, daily: 9 } })).toEqual([2, 4, 5]);
  expect(compare(samples, { weekly: 2 }, { weekly: 2, daily: 9 }, terms).due).toEqual([]);
});

test('a gap has the shortest window of its first backup and all later ones', () => {
  const closeGaps = (...windows: (number | undefined)[]) => {
    const samples = [1, 1.5, 2, 2.5, 3].map((day, index) => ({ day: day + 0.4, pruningWindowHours: windows[index] }));
    return keptFor('closes-gap', samples, { policy: { daily: 9 }, maxGapHours: 720 });
  };

  expect(closeGaps()).toEqual([]);
  expect(closeGaps(undefined, 18)).toEqual([3]);
  expect(closeGaps(18)).toEqual([]);
});

test('years wait for a copy before months, and months before the history', () => {
  const samples = [20, 31, 365, 366].map((day, index): Sample => ({ day, range: [10 * index, 10 * index + 10] }));
  const facts = toFacts(samples, {
    place: 'second-vault',
    policy: { keepLast: 1, monthly: 9, yearly: 9, history: 'forever' },
  });
  expect(listAwaited(facts, new Set([1, 2, 3]))).toEqual([3, 2, 1]);
});

test('only an undamaged backup whose data is all in the vault waits for a copy', () => {
  const samples: Sample[] = [
    { readers: ['vault'] },
    { readers: ['vault', 'nobody'] },
    { readers: ['repository'] },
    { readers: ['vault'], ...DAMAGED },
  ];
  expect(toFacts(samples).backups.map(mayAwaitCopy)).toEqual([true, false, false, false]);
});

test('a clock that has jumped ends no standstill', () => {
  const terms = { standstills: [{ component: 'db', seq: 2, since: 'bank/2' }], maxAgeHours: 720, now: toDate(400) };
  expect(keptFor('standstill', plain(3), terms)).toEqual([1, 2]);
});

test('a backup that was not checked is not the last good one', () => {
  const samples: Sample[] = [{ passedRestoreTest: true }, { passedRestoreTest: true, condition: 'not-checked' }, {}];
  expect(listKept(samples)).toContain(1);
});

test('two copies that have vanished do not vouch for each other', () => {
  const samples: Sample[] = [
    { range: [0, 10] },
    { range: [10, 20], ...DAMAGED },
    { range: [10, 20], ...DAMAGED },
    { range: [20, 30] },
  ];
  const facts = toFacts(samples, { place: 'second-vault', policy: { keepLast: 1, history: 'forever' } });
  expect(findWantedCopies(facts, new Set([2, 3]))).toEqual(new Set([3]));
});
