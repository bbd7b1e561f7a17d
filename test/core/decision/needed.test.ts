import { expect, test } from '@jest/globals';
import {
  DAMAGED,
  decide,
  explainOldest,
  keptFor,
  listKept,
  onDays,
  PINNED,
  plain,
  type Sample,
  toDate,
  UNORDERED,
} from '../../support/decision/facts.ts';

test('keepPinned: a backup that was taken for a purpose stays until it is released', () => {
  const backups: Sample[] = [PINNED, { ...PINNED, isReleased: true }, { pinned: true }, { reason: 'manual' }, {}];
  expect(keptFor('pinned', backups)).toEqual([1, 3]);
  expect(explainOldest(backups)).toEqual([{ code: 'pinned', takenFor: 'pre-upgrade' }]);
});

test('keepHeld: each hold is a reason, once', () => {
  expect(explainOldest([{ holds: ['audit', 'lawsuit', 'audit'] }, {}])).toEqual([
    { code: 'on-hold', statement: 'audit' },
    { code: 'on-hold', statement: 'lawsuit' },
  ]);
});

test('keepInUse: a backup stays while a restore needs it, or its snapshots cannot be deleted', () => {
  expect(explainOldest([{ neededBy: 'a restore' }, {}])).toEqual([{ code: 'in-use', by: 'a restore' }]);
  expect(keptFor('rds-unlisted', [{ unlisted: { code: 'rds-unlisted' } }, {}])).toEqual([1]);
});

test('keepFutureDated: a backup from the future stays, and replaces no other', () => {
  expect(keptFor('in-future', onDays(1, 2, 99), { now: toDate(2) })).toEqual([3]);
  expect(keptFor('last', onDays(1, 2, 99), { now: toDate(2) })).toEqual([2]);
});

test('keepNewestInOrder: backups of unknown order do not replace it', () => {
  expect(keptFor('newest-in-order', [{}, {}, UNORDERED])).toEqual([2]);
});

test('keepUnknownOrder: they stay until a newer one is in order', () => {
  expect(keptFor('order-unknown', [UNORDERED, {}, UNORDERED, UNORDERED])).toEqual([3, 4]);
  expect(listKept([UNORDERED, UNORDERED])).toEqual([1, 2]);
});

test('keepNewestWithIdentities: it stays if the newest lacks them, and always in the second account', () => {
  const held = { identities: 'held' } as const;
  expect(keptFor('newest-with-identities', [held, held, { identities: 'missing' }])).toEqual([2]);
  expect(listKept([held, {}])).toEqual([2]);
  expect(listKept([held, {}], { place: 'second-account' })).toEqual([1, 2]);
});

test('keepBeforeStandstill: the backups up to the first stuck one stay while they can be restored', () => {
  const standstills = [{ component: 'db', seq: 3, since: 'bank/3' }];
  expect(keptFor('standstill', plain(5), { standstills, maxAgeHours: 96, now: toDate(5) })).toEqual([2, 3]);
});

test('keepWhileFirstVaultDoes: the second vault drops nothing that the first keeps', () => {
  const backups = [{ hasTombstone: false }, {}, {}];
  expect(keptFor('kept-in-first', backups, { place: 'second-vault' })).toEqual([1]);
  expect(listKept(backups)).toEqual([3]);
});

test('`prune --forget` removes only the named backups, unless somebody needs them', () => {
  const backups = [{}, PINNED, { ...DAMAGED, holds: ['audit'] }, { neededBy: 'a restore' }, DAMAGED, {}];
  const decision = decide(backups, { forgotten: new Set([2, 3, 4, 5, 6]) });

  expect(decision).toMatchObject({ givenUp: [], outlived: [] });
  expect(decision.sets.map(({ keep, reasons }) => `${keep} ${reasons[0]?.code}`).toReversed()).toEqual([
    'true not-named',
    'true pinned',
    'true on-hold',
    'true in-use',
    'false forgotten',
    'false forgotten',
  ]);
  expect(listKept([{ hasTombstone: false }, {}], { place: 'second-vault', forgotten: new Set([1, 2]) })).toEqual([1]);
});
