import { expect, test } from '@jest/globals';
import {
  DAMAGED,
  keptFor,
  listKept,
  plain,
  type Sample,
  type Terms,
  toDate,
  toTime,
} from '../../support/decision/facts.ts';

const ACCOUNT: Terms = { place: 'second-account' };

test('keepProtectedCopies: the owner’s tag on one copy keeps the backup', () => {
  expect(keptFor('pinned', [{ copied: [{}, { isPinned: true }] }, {}, {}], ACCOUNT)).toEqual([1]);
});

test('keepJustCopied: a backup stays for two hours after any of its copies has arrived', () => {
  const arrived = (hoursAgo: number): Sample => ({ copied: [{}, { copiedAt: toDate(9 - hoursAgo / 24) }] });
  expect(keptFor('just-copied', [arrived(1.9), arrived(2), {}], { ...ACCOUNT, now: toDate(9) })).toEqual([1]);
});

test('keepWithoutManifest: a copy of an unknown backup stays', () => {
  expect(keptFor('no-manifest', [{ hasNoManifest: true }, {}, {}], ACCOUNT)).toEqual([1]);
  expect(listKept([{ hasNoManifest: true, condition: 'missing' }, DAMAGED, {}], ACCOUNT)).toEqual([1, 3]);
});

test('keepForEachDatabase: what the policy keeps among all copies stays, whichever node claims it', () => {
  expect(listKept([{ keptAmongAllCopies: { code: 'last', count: 1 } }, {}, {}], ACCOUNT)).toEqual([1, 3]);
});

test('keepHistoryByArrival: forged dates do not end the period of the history', () => {
  const backups = [0, 10, 20, 30].map((at): Sample => ({ range: [at, at + 10], copied: [{ copiedAt: toDate(4) }] }));
  const policy = { history: 86_400 };

  expect(listKept(backups, { policy })).toEqual([3, 4]);
  expect(listKept(backups, { ...ACCOUNT, policy })).toEqual([1, 2, 3, 4]);
});

test('the tag of a snapshot does not date the files of the history', () => {
  const backups = [0, 10, 20, 30].map(
    (at, day): Sample => ({
      range: [at, at + 10],
      copied: [{ copiedAt: toDate(day) }, { kind: 'files', copiedAt: toDate(4) }],
    }),
  );

  expect(listKept(backups, { ...ACCOUNT, policy: { history: 86_400 } })).toEqual([1, 2, 3, 4]);
});

test('unusable and extra backups age no other', () => {
  const backups = [{}, {}, {}, { isSuspect: true }, { isExtra: true }, { isExtra: true }];
  expect(keptFor('last', backups, { ...ACCOUNT, policy: { keepLast: 2 } })).toEqual([2, 3, 5, 6]);
});

test('a copy counts by its slot, and also by AWS’s time if the two are more than 16 hours apart', () => {
  const terms = { ...ACCOUNT, policy: { daily: 2 } };
  const claiming = (slot: string): Sample[] => [{ day: 1.9 }, { day: 2.5, copied: [{ slot }] }, { day: 3 }];

  expect(listKept(claiming(toTime(2.5 - 16 / 24)), terms)).toEqual([1, 3]);
  expect(listKept(claiming(toTime(1)), terms)).toEqual([1, 2, 3]);
  expect(keptFor('period', claiming(toTime(3.2)), terms)).toEqual([2, 3]);
  expect(listKept(claiming('by-name'), terms)).toEqual([2, 3]);
});

test('each database keeps its own copies, and one that has ended only its last', () => {
  const old = { copied: [{ source: 'old' }] };
  const terms = { ...ACCOUNT, policy: { keepLast: 2 } };

  expect(listKept([old, old, { day: 10 }], terms)).toEqual([1, 2, 3]);
  expect(listKept([old, old, { day: 11 }], terms)).toEqual([2, 3]);
});

test('only the second account closes the gap after a backup that a safeguard keeps', () => {
  const backups = [{ passedRestoreTest: true }, ...plain(4)];
  expect(listKept(backups, { ...ACCOUNT, maxGapHours: 48 })).toEqual([1, 3, 5]);
  expect(listKept(backups, { maxGapHours: 48 })).toEqual([1, 5]);
});

test('an incomplete copy stays if it would when whole, unless its removal has begun', () => {
  const terms = { ...ACCOUNT, policy: { keepLast: 2 } };
  expect(listKept([DAMAGED, {}], terms)).toEqual([1, 2]);
  expect(listKept([{ ...DAMAGED, isPartlyRemoved: true }, {}], terms)).toEqual([2]);
});
