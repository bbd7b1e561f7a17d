import { expect, test } from '@jest/globals';
import {
  decide,
  explainOldest,
  GIVEN_UP,
  keptFor,
  listKept,
  plain,
  type Sample,
} from '../../support/decision/facts.ts';

const SUSPECT = { isSuspect: true };
const TESTED = { passedRestoreTest: true };
const READ = { wereFilesRead: true };
const SNAPSHOT: Sample = { readers: ['nobody'] };
const PGBACKREST: Sample = { readers: ['repository'] };

test('keepNewestWhole: a suspect backup does not replace the last usable one', () => {
  expect(explainOldest([{}, SUSPECT], { chosenByRestore: 1 })).toEqual([{ code: 'newest-whole' }]);
  expect(listKept([{}, {}, SUSPECT])).toEqual([2, 3]);
  expect(listKept([SUSPECT, SUSPECT], { place: 'second-account' })).toEqual([2]);
});

test('keepNewestOfPresent: the backups of a restore that was undone do not replace it', () => {
  expect(explainOldest([{}, { isOfUndoneRestore: true }], { chosenByRestore: 1 })).toEqual([
    { code: 'newest-of-present' },
  ]);
});

test('keepChosenByRestore: it stays, and is asked for only if a backup could go', () => {
  expect(keptFor('chosen-by-restore', plain(3), { chosenByRestore: 2 })).toEqual([2]);
  expect(decide(plain(2), { chosenByRestore: 'not-checked' }).needs).toBe('chosenByRestore');
  expect(decide(plain(1), { chosenByRestore: 'not-checked' }).needs).toBeUndefined();
  expect(decide(plain(2)).needs).toBeUndefined();
});

test('keepNewestOpened: the newest backup that a confirmed key opens stays', () => {
  expect(keptFor('newest-opened', [{ isKeyConfirmed: true }, { isKeyConfirmed: true }, {}])).toEqual([2]);
});

test('keepEarlierRecipients: the last backup for each earlier key stays until a later one was opened', () => {
  const a = { recipients: 'a' };
  const b = { recipients: 'b' };
  expect(keptFor('earlier-recipients', [{}, {}, a, a, b, b])).toEqual([2, 4]);
  expect(keptFor('earlier-recipients', [{}, { ...a, isKeyConfirmed: true }, b])).toEqual([]);
  expect(listKept([a, {}])).toEqual([2]);
});

test('keepNewestRead: only a restore test reads a snapshot, and only pgBackRest its data', () => {
  expect(explainOldest([READ, {}])).toEqual([{ code: 'newest-read' }]);
  expect(keptFor('newest-read', [READ, READ, { ...SNAPSHOT, ...READ }, { ...PGBACKREST, ...READ }])).toEqual([2]);
  expect(listKept([READ, { ...SNAPSHOT, ...TESTED }])).toEqual([2]);
  expect(keptFor('newest-read', [READ, { ...PGBACKREST, ...READ, wasRepositoryRead: true }, {}])).toEqual([]);
});

test('keepNewestWithFilesRead: the newest snapshot whose files in the vault were read stays', () => {
  expect(keptFor('newest-files-read', [{ ...SNAPSHOT, ...READ }, { ...SNAPSHOT, ...READ }, SNAPSHOT])).toEqual([2]);
});

test('keepUntilNewerIsRead: a pgBackRest backup goes only after a newer one was read', () => {
  expect(keptFor('no-newer-read', [PGBACKREST, PGBACKREST, {}, {}])).toEqual([1, 2]);
  expect(listKept([PGBACKREST, { ...PGBACKREST, wasRepositoryRead: true }, PGBACKREST, {}])).toEqual([2, 3, 4]);
  expect(listKept([PGBACKREST, READ])).toEqual([2]);
});

test('keepNewestTested: the newest tested backup stays, not the oldest', () => {
  expect(keptFor('newest-restored', [TESTED, TESTED, {}, {}])).toEqual([2]);
});

test('keepEarlierIdentities: the best backup of each earlier identity stays, even a given-up one', () => {
  const of = (id: string, more?: Sample): Sample => ({ identityIds: ['app', id], ...more });
  const backups = [of('a', GIVEN_UP), of('b'), of('b'), of('b', SUSPECT), {}, of('c'), of('c', SUSPECT)];
  expect(keptFor('earlier-identity', backups)).toEqual([1, 3]);
});

test('keepAllWhileUnreadable: a record that cannot be read deletes nothing', () => {
  expect(keptFor('evidence-unusable', [GIVEN_UP, {}, {}], { unreadableEvidence: 'evidence/1' })).toEqual([1, 2]);
  expect(keptFor('record-cold', plain(3), { coldRecord: 'manifests/1' })).toEqual([1, 2]);
});
