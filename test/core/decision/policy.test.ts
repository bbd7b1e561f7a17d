import { expect, test } from '@jest/globals';
import { findTimeForHolds } from '#core/decision/clock.ts';
import {
  decide,
  keptFor,
  listKept,
  onDays,
  plain,
  type Sample,
  toDate,
  toFacts,
  toTime,
  UNORDERED,
} from '../../support/decision/facts.ts';

const EXTRA = { isExtra: true };

test('a backup that no rule keeps goes', () => {
  expect(decide(plain(2)).sets[1]).toMatchObject({ keep: false, reasons: [{ code: 'no-rule' }] });
  expect(listKept([], { policy: { within: 1 } })).toEqual([]);
});

test('keepAllWithoutPolicy: nothing expires without a policy', () => {
  expect(keptFor('no-policy', plain(3), { policy: {} })).toEqual([1, 2, 3]);
  expect(keptFor('no-policy', [UNORDERED, {}], { policy: {}, place: 'second-account' })).toEqual([1, 2]);
});

test('keepAllWithoutOwnPolicy: the network’s policy does not replace a node’s own unnoticed', () => {
  expect(keptFor('policy-left-config', plain(2), { hasLostOwnPolicy: true })).toEqual([1, 2]);
});

test('keepNewestExtra: an extra backup replaces no other, and stays only among the last', () => {
  expect(listKept([{}, {}, EXTRA, EXTRA])).toEqual([2, 4]);
  expect(keptFor('newest-extra', [{}, EXTRA, {}], { policy: { keepLast: 2 } })).toEqual([2]);
  expect(listKept([{}, EXTRA, {}])).toEqual([3]);
});

test('keepRecent: the last backups stay, and the last one of each day and week that has any', () => {
  expect(keptFor('last', plain(4), { policy: { keepLast: 2 } })).toEqual([3, 4]);
  expect(keptFor('period', onDays(1, 2, 2.5, 5, 5.5), { policy: { daily: 2 } })).toEqual([3, 5]);
  expect(listKept(plain(6), { policy: { weekly: 2 } })).toEqual([4, 6]);
});

test('a day prefers a backup that is in order, and else takes its last', () => {
  const terms = { policy: { daily: 2 } };
  expect(listKept([{}, { day: 1.5, ...UNORDERED }, {}], terms)).toEqual([1, 3]);
  expect(listKept([UNORDERED, { day: 1.5, ...UNORDERED }, {}], terms)).toEqual([2, 3]);
});

test.each<Sample>([{ hasNoKey: true }, { condition: 'not-checked' }])(
  'a backup with %j does not stand for a period alone',
  (doubt) => {
    expect(listKept([{}, { day: 1.5, ...doubt }, {}], { policy: { daily: 2 } })).toEqual([1, 2, 3]);
  },
);

test('a cold backup stays, goes and replaces others as a whole one does', () => {
  const cold = { condition: 'cold' } as const;
  expect(listKept([{}, { day: 1.2, ...cold }, { day: 1.5, ...cold }, {}], { policy: { daily: 2 } })).toEqual([3, 4]);
});

test('keepLongTerm: `within` ends at the newest backup, and a month prefers a sound one', () => {
  expect(keptFor('within', [{}, EXTRA, {}, {}], { policy: { within: 2 * 86_400 }, now: toDate(99) })).toEqual([
    2, 3, 4,
  ]);

  const january = [{ day: 29 }, { day: 30, hasFailedTest: true }, { day: 31, ...UNORDERED }];
  expect(listKept([...january, { day: 32 }], { policy: { monthly: 2 } })).toEqual([1, 4]);
});

test('keepRecentBeforePause: the days before a jump of the clock stay for a week', () => {
  const policy = { keepLast: 3, daily: 2 };
  const jumped = onDays(1, 2, 3, 100, 101, 102);
  expect(keptFor('after-pause', jumped, { policy, now: toDate(107) })).toEqual([2, 3, 4]);
  expect(listKept(jumped, { policy, now: toDate(107.1) })).toEqual([4, 5, 6]);
  expect(listKept(jumped, { policy, place: 'second-account' })).toEqual([4, 5, 6]);
});

test('neither eight days nor the place of expired backups is a pause', () => {
  expect(listKept(onDays(1, 9))).toEqual([2]);
  expect(listKept([{}, { seq: 3, day: 100 }])).toEqual([3]);
});

test('keepLongTermBeforePause: so do the months', () => {
  expect(keptFor('after-pause', onDays(30, 31, 32, 400), { policy: { monthly: 2 } })).toEqual([2, 3, 4]);
});

test('holds do not end during a long pause, or in the week after it', () => {
  const find = (now: number, ...days: number[]) => findTimeForHolds(toFacts(onDays(...days)).backups, toDate(now));
  expect([find(10, 1, 2), find(11, 1, 2, 99), find(51, 1, 50), find(5)]).toEqual([10, 2, 1, 5].map(toDate));
});

test('a year whose only backup no key opens does not push out the year of an imported dump', () => {
  const list = (newest: Sample) =>
    listKept([{ day: 360, dataTime: toTime(-10) }, { day: 361 }, { day: 366, ...newest }], { policy: { yearly: 2 } });

  expect(list({})).toEqual([2, 3]);
  expect(list({ hasNoKey: true })).toEqual([1, 2, 3]);
});

test('keepByDataTime: an imported dump stands for the year of its data', () => {
  const of = (day: number, more?: Sample): Sample => ({ dataTime: toTime(day), ...more });
  const terms = { policy: { yearly: 2 } };

  expect(listKept([of(-10), of(-20), of(-400), of(900), {}], terms)).toEqual([1, 5]);
  expect(keptFor('data-time-unknown', [{ hasUnknownDataTime: true }, {}, {}], terms)).toEqual([1]);
  expect(listKept([of(-400, UNORDERED), of(-10)], terms)).toEqual([1, 2]);
  for (const worse of [EXTRA, UNORDERED, { hasNoKey: true }])
    expect(listKept([of(-20), of(-10, worse), {}], terms)).toEqual([1, 3]);
  expect(listKept([of(-10, UNORDERED), {}], { ...terms, place: 'second-account' })).toEqual([2]);
});
