import { expect, test } from '@jest/globals';
import { findWantedCopies, wasEmptied } from '#core/decision/losses.ts';
import {
  type CopyFacts,
  decidePresence,
  type FilesLeft,
  findFilesLeft,
  type PresenceFacts,
} from '#core/decision/presence.ts';
import { PINNED, type Sample, type Terms, toFacts, toTime, UNORDERED } from '../../support/decision/facts.ts';

const ask = (facts: PresenceFacts): string => Object.values(decidePresence(facts)).join(': ');

test.each<[PresenceFacts, string]>([
  [{ tombstone: 'none', files: 'none', copy: { isRemovalRecorded: true } }, 'yes: kept'],
  [{ tombstone: 'forged', files: 'none' }, 'yes: forged-tombstone'],
  [{ tombstone: 'expired', files: 'none' }, 'no: expired'],
  [{ tombstone: 'expired', files: 'not-checked' }, 'no: expired'],
  [{ tombstone: 'expired', files: 'whole', sharesDataWithFirst: true }, 'no: expired'],
  [{ tombstone: 'expired', files: 'whole' }, 'yes: files-remain'],
  [{ tombstone: 'expired', files: 'changed' }, 'optional: remains'],
  [{ tombstone: 'given-up', files: 'some' }, 'no: expired'],
])('should a backup with %j be here? %s', (facts, answer) => {
  expect(ask(facts)).toBe(answer);
});

test.each<[FilesLeft, CopyFacts, string]>([
  ['whole', { isRemovalRecorded: true }, 'yes: files-remain'],
  ['changed', { hadArrived: false }, 'yes: files-remain'],
  ['changed', { isGivenUp: true }, 'optional: given-up'],
  ['some', { allowsLifecycleRule: true }, 'yes: no-record'],
  ['some', { hadArrived: false }, 'optional: remains'],
  ['some', { isRemovalRecorded: true, isWanted: true }, 'no: removed'],
  ['none', { hadArrived: false, isWanted: true }, 'no: never-arrived'],
  ['none', {}, 'if-wanted: no-record'],
  ['none', { isWanted: true }, 'yes: no-record'],
  ['none', { hasOpenLoss: true }, 'yes: no-record'],
  ['none', { isWanted: false }, 'no: not-wanted'],
  ['none', { allowsLifecycleRule: true }, 'no: lifecycle-rule'],
  ['none', { allowsLifecycleRule: true, wasVaultEmptied: true }, 'yes: emptied'],
])('should an expired copy be in the second vault, with files: %s and %j? %s', (files, copy, answer) => {
  expect(ask({ tombstone: 'expired', files, copy: { hadArrived: true, ...copy } })).toBe(answer);
});

test('a truncated file is changed, and a shared chunk alone is no remains', () => {
  const find = (sizes: Record<string, number>, isKnownDamaged?: boolean) =>
    findFilesLeft(
      [
        { key: 'a', size: 5 },
        { key: 'b', size: 5 },
      ],
      [{ key: 'chunk', size: 5 }],
      new Map(Object.entries(sizes)),
      isKnownDamaged,
    );
  const all = { a: 5, b: 5, chunk: 5 };

  expect([find(all), find(all, true), find({ ...all, b: 4 })]).toEqual(['whole', 'changed', 'changed']);
  expect([find({ a: 5, b: 5 }), find({ a: 5, chunk: 5 }), find({ chunk: 5 })]).toEqual(['some', 'some', 'none']);
});

const GONE = { condition: 'missing' } as const;

function listLost(samples: Sample[], policy: NonNullable<Terms['policy']>): number[] {
  const gone = samples.flatMap(({ condition }, index) => (condition === 'missing' ? index + 1 : []));
  return [...findWantedCopies(toFacts(samples, { place: 'second-vault', policy }), new Set(gone))].sort();
}

test('a copy that is gone is lost if the policy, a pin or a hold wants that very backup', () => {
  expect(listLost([GONE, GONE, {}], {})).toEqual([1, 2]);
  expect(listLost([GONE, GONE, {}], { keepLast: 2 })).toEqual([2]);
  expect(listLost([GONE, GONE, {}], { within: 86_400 })).toEqual([2]);
  expect(listLost([{ ...GONE, ...PINNED }, { ...GONE, holds: ['audit'] }, GONE, UNORDERED], { keepLast: 1 })).toEqual([
    1, 2,
  ]);
});

test('the copy of a period is lost only if no other backup of that period is left', () => {
  expect(listLost([{}, { ...GONE, day: 1.5 }, GONE, {}], { daily: 7 })).toEqual([3]);
});

test('an imported dump of an earlier month does not replace the copy of the month of its import', () => {
  const around = (dataDay: number): Sample[] => [
    { day: 33, dataTime: toTime(dataDay) },
    { day: 40, dataTime: toTime(40), ...GONE },
    { day: 65, dataTime: toTime(65) },
  ];

  expect(listLost(around(20), { monthly: 3 })).toEqual([2]);
  expect(listLost(around(33), { monthly: 3 })).toEqual([]);
});

test('a copy in the history is lost only if no other backups have its range', () => {
  const around = (after: number): Sample[] => [{ range: [0, 10] }, { range: [0, 20], ...GONE }, { range: [after, 30] }];
  expect(listLost(around(11), { history: 'forever' })).toEqual([2]);
  expect(listLost(around(10), { history: 'forever' })).toEqual([]);
  expect(listLost(around(10).with(0, { range: [0, 10], ...GONE }), { history: 86_400 })).toEqual([]);
});

test('the backups after a node went back do not have the range of one from before', () => {
  const backups: Sample[] = [{ range: [0, 10], ...GONE }, { range: [10, 20] }, { range: [0, 15] }];
  expect(listLost(backups, { history: 'forever' })).toEqual([1]);
});

test('a copy of unknown range is lost unless a deletion has ended its recorded read', () => {
  const unknown: Sample = { ...GONE, range: ['unknown', 10] };
  expect(listLost([unknown, { ...unknown, wereFilesRead: true }, { range: [20, 30] }], { history: 'forever' })).toEqual(
    [2],
  );
});

const kept = { hasTombstone: false, hasManifestVanished: false, haveFilesVanished: false };
const expired = { ...kept, hasTombstone: true };
const vanished = { ...expired, haveFilesVanished: true };

test('a vault was emptied if manifests or kept backups have vanished too', () => {
  expect(wasEmptied([vanished, kept], false)).toBe(false);
  expect(wasEmptied([vanished, { ...kept, haveFilesVanished: true }], false)).toBe(true);
  expect(wasEmptied([vanished, { ...kept, hasManifestVanished: true }], false)).toBe(true);
});

test('new dates prove no loss, unless all that a refill cannot bring back is gone', () => {
  expect(wasEmptied([kept], true)).toBe(false);
  expect(wasEmptied([vanished, expired, kept], true)).toBe(false);
  expect(wasEmptied([vanished, vanished, kept], true)).toBe(true);
});
