import { expect, test } from '@jest/globals';
import type { Backup } from '#core/decision/facts.ts';
import { KEEP_RULES } from '#core/decision/keep-rules.ts';
import { createView } from '#core/decision/view.ts';
import { addResults } from '#core/evidence/add-results.ts';
import { NO_EVIDENCE, type Result, type VaultRole } from '#core/evidence/record.ts';
import type { BackupKind } from '#core/kinds/kind.ts';
import type { BackupData } from '#core/kinds/kinds.ts';
import { PGBACKREST } from '#core/kinds/pgbackrest.ts';
import { RDS } from '#core/kinds/rds.ts';
import { ComponentName, toInstant } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { createCalendar } from '#core/time/calendar.ts';
import { describeBackup } from '#vault/retention/describe.ts';
import { DAMAGED, listKept, plain } from '../../support/decision/facts.ts';

/** Applies only the safeguards, to the facts that these results give. */
function listRefused(
  changes: readonly Partial<Backup & { data: BackupData[] }>[],
  results: readonly Result[] = [],
  role: VaultRole = 'first',
) {
  const now = new Date(0);
  const evidence = addResults(NO_EVIDENCE, results, toInstant(now));

  const backups = changes.map(({ data = [], ...change }, index): Backup => {
    const manifest = {
      seq: index + 1,
      verdict: { status: 'proven' },
      components: [],
      facts: {},
    } as unknown as Manifest;
    const whole = { condition: 'whole', exists: true, isWhole: true } as const;
    const components = data.map((each) => ({ ...each, ...whole }));
    const row = { ...whole, manifest, components, defects: [], opens: true, hasFailedTest: false };
    return { ...describeBackup(row, { evidence, role, now }), ...change };
  });

  const view = createView({ place: 'first-vault', backups, policy: {}, calendar: createCalendar('UTC'), now });
  return [...new Set(Object.values(KEEP_RULES.safeguards).flatMap((rule) => rule(view).map(({ seq }) => seq)))].sort();
}

const read = (seq: number): Result => ({ kind: 'read', seq, files: [] });

test('retention keeps the newest backup, and the last to pass each kind of verification', () => {
  const results: Result[] = [read(1), read(2), { kind: 'restore', seq: 3 }, { kind: 'key', seq: 4, opened: true }];
  expect(listRefused([{}, {}, {}, {}, {}, {}], results)).toEqual([2, 3, 4, 6]);
});

test('verifying a backup protects it from deletion only in the vault where it was verified', () => {
  expect(listRefused([{}, {}], [read(1)], 'second')).toEqual([2]);
});

test('retention keeps the last good backup if newer ones are unverified or failed their restore test', () => {
  expect(listRefused([{}, {}, {}, { verdict: 'unknown' }], [{ kind: 'restore', seq: 3, failure: 'no' }])).toEqual([2]);
});

const keptIn = (kind: BackupKind, id: string) => ({
  data: [{ component: ComponentName.parse('db'), kind, id, key: id }],
});
const inRepository = (label: string) => keptIn(PGBACKREST, `pgbackrest:main/1/${label}`);

test('retention keeps the newest snapshot whose files in the vault were read', () => {
  expect(
    listRefused(
      ['a', 'b', 'c'].map((id) => keptIn(RDS, id)),
      [read(2)],
    ),
  ).toEqual([2, 3]);
});

test('retention deletes a pgBackRest backup only if a newer one was read', () => {
  const backups = ['1F', '2F', '3F', '4F'].map(inRepository);
  expect(listRefused(backups)).toEqual([1, 2, 3, 4]);
  expect(listRefused(backups, [{ kind: 'repository-read', seq: 2 }])).toEqual([2, 3, 4]);
});

test('a backup that shares its base with one that has failed replaces no other until it was restored', () => {
  const backups = ['1F', '2F', '2F_3I'].map(inRepository);
  const results: Result[] = [
    { kind: 'restore', seq: 3, failure: 'no', data: 'pgbackrest:main/1/2F_3I' },
    { kind: 'repository-read', seq: 2 },
  ];
  expect(listRefused(backups, results)).toEqual([1, 2, 3]);
  expect(listRefused(backups, [...results, { kind: 'restore', seq: 2 }])).toEqual([2, 3]);
});

test('if too many last copies are damaged to judge each, all of them stay', () => {
  const backups = [...plain(300).map(() => DAMAGED), {}];
  expect(listKept(backups, { place: 'second-vault', policy: { keepLast: 2 } })).toHaveLength(301);
});
