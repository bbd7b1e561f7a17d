import { expect, test } from '@jest/globals';
import { ForeignVault, listDeletionRefusals, type StoredBackup } from '../../src/core/deletion-gate.ts';
import { addResults } from '../../src/core/evidence/add-results.ts';
import { NO_EVIDENCE, type Result } from '../../src/core/evidence/record.ts';
import { toInstant } from '../../src/core/names.ts';

const store = { name: 'vault', network: 'net' };
const toEvidence = (results: readonly Result[]) => addResults(NO_EVIDENCE, results, toInstant(new Date(0)));
const toBackups = (changes: readonly Partial<StoredBackup>[]) =>
  changes.map((each, index) => ({ seq: index + 1, isWhole: true, ...each }));

const listRefused = (backups: readonly Partial<StoredBackup>[], results: readonly Result[] = []) =>
  [
    ...listDeletionRefusals({
      network: 'net',
      store,
      backups: toBackups(backups),
      evidence: toEvidence(results),
    }).keys(),
  ].sort();

const read = (seq: number): Result => ({ kind: 'read', seq, files: [] });
const damaged = { isWhole: false };

test('retention deletes nothing from a vault that belongs to another network', () => {
  expect(() => listDeletionRefusals({ network: 'other', store, backups: [] })).toThrow(ForeignVault);
});

test('retention keeps the newest backup, and the last to pass each kind of verification', () => {
  const results: Result[] = [read(1), read(2), { kind: 'restore', seq: 3 }, { kind: 'key', seq: 4, opened: true }];
  expect(listRefused([{}, {}, {}, {}, {}, {}], results)).toEqual([2, 3, 4, 6]);
});

test('verifying a backup protects it from deletion only in the vault where it was verified', () => {
  const request = { network: 'net', backups: toBackups([{}, {}]), evidence: toEvidence([read(1)]) };
  expect([...listDeletionRefusals({ ...request, store: { ...store, role: 'second' } }).keys()]).toEqual([2]);
});

test('retention keeps the last good backup if newer ones are unverified or failed their restore test', () => {
  expect(listRefused([{}, {}, {}, { isVerified: false }], [{ kind: 'restore', seq: 3, failure: 'no' }])).toEqual([2]);
});

test('after an encryption key change, the last backup with the old key is kept until the new key is tested', () => {
  const backups = [{}, {}, { recipients: 'a' }, { recipients: 'a' }, { recipients: 'b' }, { recipients: 'b' }];
  const tryKey = (recipients: string, opened: boolean): Result => ({ kind: 'key', seq: 3, recipients, opened });
  expect(listRefused(backups)).toEqual([2, 4, 6]);
  expect(listRefused(backups, [tryKey('a', true), tryKey('b', false)])).toEqual([4, 6]);
  expect(listRefused(backups, [tryKey('a', true), tryKey('b', true)])).toEqual([6]);
});

test('retention deletes a damaged backup only if a newer one is intact and it surely has no intact copy', () => {
  const elsewhere = [
    { ...damaged, isWholeElsewhere: true },
    { ...damaged, isWholeElsewhere: 'unknown' },
  ] as const;
  expect(listRefused([damaged, ...elsewhere, {}, damaged])).toEqual([2, 3, 4, 5]);
});

test('retention deletes no backup while the verification results are unreadable', () => {
  const evidence = { ...NO_EVIDENCE, unreadable: 'evidence/a/1.json' };
  expect(listDeletionRefusals({ network: 'net', store, backups: toBackups([{}, {}]), evidence }).size).toBe(2);
});
