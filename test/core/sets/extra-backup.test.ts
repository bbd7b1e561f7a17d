import { expect, test } from '@jest/globals';
import { ComponentName, toInstant } from '#core/names.ts';
import {
  type BackupAttempts,
  type BackupNeed,
  chooseBackupNeed,
  listBackupNeeds,
  type NewestBackup,
} from '#core/sets/extra-backup.ts';

const minute = (n: number) => new Date(Date.parse('2026-11-02T08:00:00Z') + n * 60_000);

function listCauses(facts: Record<string, string>, sealedAt = minute(1)) {
  const components = [{ component: ComponentName.parse('identities'), role: 'identities' }];
  const manifest = { sealedAt: toInstant(sealedAt), components, facts } as unknown as NewestBackup['manifest'];
  return listBackupNeeds({ manifest, sources: [], standstill: [] }, undefined, minute(0), minute(30)).map(
    ({ cause }) => cause,
  );
}

const lacking = (error: string) => ({
  'identities.absent': 'missing',
  'identities.why': '-',
  'identities.error': error,
});

test('a backup that lacks the identities needs another, unless the node gave them out once and no longer does', () => {
  expect(listCauses({})).toEqual([]);
  expect(listCauses(lacking('HostUnreachable'))).toEqual(['identities']);
  expect(listCauses(lacking('KeysNotGivenOut'))).toEqual(['identities']);
  expect(listCauses({ ...lacking('KeysNotGivenOut'), 'identities.lastIn': 'a/1' })).toEqual([]);
});

test('a backup that is dated in the future is followed by no extra one', () => {
  expect(listCauses(lacking('HostUnreachable'), minute(600))).toEqual([]);
});

/** The minutes at which backups start, if none of them ends its cause. */
function listStarts(cause: BackupNeed['cause']): number[] {
  const starts: number[] = [];
  for (let n = 0; n < 240; n += 1) {
    const taken: BackupAttempts['taken'] = starts.toReversed().map((each) => ({ cause, sealedAt: minute(each) }));
    if (chooseBackupNeed([{ cause, text: '' }], { isHeld: false, taken }, 120, minute(n))) starts.push(n);
  }
  return starts;
}

test('a cause that its backups do not end gets three of them, with growing waits', () => {
  expect(listStarts('identities')).toEqual([0, 2, 6]);
});

test('new keys and packages get six more, because each may be a new cause', () => {
  expect(listStarts('changes')).toEqual([0, 1, 2, 3, 4, 5, 6, 8, 12]);
});

test('a cause that has used up its backups does not hold up another', () => {
  const taken = [3, 2, 1].map((n) => ({ cause: 'identities', sealedAt: minute(n) }));
  const needs = (['identities', 'changes'] as const).map((cause) => ({ cause, text: '' }));
  expect(chooseBackupNeed(needs, { isHeld: false, taken }, 60, minute(100))?.cause).toBe('changes');
});

test('no backup starts while the node is held, whatever it needs', () => {
  const needs = (['missed', 'identities'] as const).map((cause) => ({ cause, text: '' }));
  expect(chooseBackupNeed(needs, { isHeld: false, taken: [] }, 60, minute(100))?.cause).toBe('missed');
  expect(chooseBackupNeed(needs, { isHeld: true, taken: [] }, 60, minute(100))).toBeUndefined();
});
