import { expect, test } from '@jest/globals';
import {
  DAMAGED,
  decide,
  explainOldest,
  GIVEN_UP,
  keptFor,
  listKept,
  PINNED,
  type Sample,
  type Terms,
  toDate,
} from '../../support/decision/facts.ts';

const SECOND: Terms = { place: 'second-vault' };
const FOREVER: Terms = { policy: { history: 'forever' } };
const listGivenUp = (samples: Sample[]): number[] => decide(samples).givenUp.map(({ seq }) => seq);

test('keepUntilGivenUp: in the first vault, only a person expires a damaged or missing backup', () => {
  const backups: Sample[] = [GIVEN_UP, DAMAGED, { condition: 'missing' }, { isGivenUp: true }, {}];
  expect(keptFor('damaged', backups)).toEqual([2, 3]);
  expect(explainOldest(backups)).toEqual([{ code: 'damaged', about: 'app.dump' }]);
  expect(listGivenUp(backups)).toEqual([1]);
});

test('keepIfWantedWhole: the only copy of a range stays although it is damaged, until it is given up', () => {
  const list = (damage: Sample) =>
    listKept([{ range: [0, 5], ...DAMAGED }, { range: [0, 10] }, { range: [10, 20], ...damage }, { range: [20, 30] }], {
      ...SECOND,
      ...FOREVER,
    });

  expect(list(DAMAGED)).toEqual([2, 3, 4]);
  expect(list(GIVEN_UP)).toEqual([2, 4]);
});

test('a damaged backup that a safeguard or a month would keep stays too', () => {
  expect(listKept([{ ...DAMAGED, passedRestoreTest: true }, DAMAGED, {}], SECOND)).toEqual([1, 3]);

  const backups = [{ day: 30 }, { day: 31, ...DAMAGED, hasFailedTest: true }, { day: 32 }];
  expect(listKept(backups, { ...SECOND, policy: { monthly: 2 } })).toEqual([1, 2, 3]);
});

test('a damaged backup replaces neither a whole one nor another damaged one', () => {
  const terms = { ...SECOND, policy: { keepLast: 2 } };
  expect(listKept([DAMAGED, {}, DAMAGED, DAMAGED, {}], terms)).toEqual([2, 3, 4, 5]);
});

test('a standstill that only a damaged backup shows keeps that backup, and no other', () => {
  const standstillsIfWhole = [{ component: 'db', seq: 2, since: 'bank/2' }];
  expect(listKept([DAMAGED, {}, {}], { ...SECOND, standstillsIfWhole, maxAgeHours: 720 })).toEqual([1, 3]);
});

test('keepDamagedInUse: a backup that a restore uses is not given up', () => {
  expect(listKept([{ ...GIVEN_UP, neededBy: 'a restore' }, {}])).toEqual([1, 2]);
  expect(listGivenUp([{ ...GIVEN_UP, neededBy: 'a restore' }, {}])).toEqual([]);
});

test('keepUntilNewerIsWhole: the newest backup is not given up', () => {
  expect(keptFor('no-newer-whole', [GIVEN_UP, {}, GIVEN_UP])).toEqual([3]);
  expect(listKept([GIVEN_UP])).toEqual([1]);
});

test('keepRepairable: a backup that the other vault may have whole is not given up', () => {
  const backups: Sample[] = [{ ...GIVEN_UP, isWholeElsewhere: true }, { ...GIVEN_UP, isWholeElsewhere: 'unknown' }, {}];
  expect([keptFor('whole-elsewhere', backups), keptFor('maybe-whole-elsewhere', backups)]).toEqual([[1], [2]]);
});

test('keepHeldRemains: a held backup can be given up, but stays', () => {
  const backups = [{ ...GIVEN_UP, holds: ['audit'] }, {}];
  expect([keptFor('on-hold', backups), listGivenUp(backups)]).toEqual([[1], [1]]);
});

test('keepRemainsWithHistory: a whole participant dump with the only copy of a wanted range stays', () => {
  const remains = { ...GIVEN_UP, participant: { isWhole: true } };
  const backups: Sample[] = [{ ...remains, range: [0, 10] }, { range: [10, 20] }];

  expect(keptFor('history-range', backups, FOREVER)).toEqual([1, 2]);
  expect(keptFor('history-range', backups, { policy: { keepLast: 2 } })).toEqual([1]);
  expect(listKept(backups)).toEqual([2]);
  expect(listKept(backups.with(1, { range: [0, 20] }), { policy: { keepLast: 2 } })).toEqual([2]);
  expect(listKept(backups.with(1, { range: [0, 20], participant: { isRead: false } }), FOREVER)).toEqual([1, 2]);
  expect(listKept(backups.with(0, { ...remains, range: ['unknown', 10] }), FOREVER)).toEqual([1, 2]);
});

test('a given-up backup stays as the marker of a pause only if it ends the history’s period', () => {
  const terms = { policy: { history: 2 * 86_400 }, now: toDate(200) };
  const on = (day: number, more?: Sample): Sample => ({ day, range: [0, day], ...more });

  expect(listKept([on(1, GIVEN_UP), on(50)], terms)).toEqual([2]);
  expect(listKept([on(1), on(50, GIVEN_UP), on(55)], terms)).toEqual([2, 3]);
});

test('after a week, the first vault ends the alarm of a damaged backup that it would not keep whole', () => {
  const since = (day: number, more?: Sample): Sample => ({
    ...DAMAGED,
    hasTombstone: false,
    alarmSinceMs: toDate(day).getTime(),
    ...more,
  });
  const backups = [since(3), since(3.1), since(1, PINNED), since(1, GIVEN_UP), DAMAGED, {}];

  expect(decide(backups, { now: toDate(10) }).outlived).toMatchObject([{ seq: 1 }]);
  expect(decide(backups, { ...SECOND, now: toDate(10) }).outlived).toEqual([]);
});

test('the example of the folder’s README', () => {
  const tested = { passedRestoreTest: true };
  const inFirst = { hasTombstone: false };
  const samples: Sample[] = [inFirst, tested, tested, { condition: 'cold' }, DAMAGED, {}, DAMAGED, inFirst];
  const dated = samples.map((sample, index) => ({ ...sample, day: 56 + index }));

  expect(listKept(dated, { ...SECOND, policy: { keepLast: 2, monthly: 2 } })).toEqual([1, 3, 4, 6, 7, 8]);
});
