import { expect, test } from '@jest/globals';
import { Instant, NetworkName, NodeName, Sha256 } from '#core/names.ts';
import { formatReportHtml } from '#core/reports/html.ts';
import { Report } from '#core/reports/report.ts';
import type { RestoreEntry } from '#core/restore/restore-log.ts';
import type { Captured } from '#core/sets/receipts.ts';
import { recordDatabaseCopy, removeDatabaseCopy } from '#vault/records/database-copies.ts';
import { appendRestoreEntry } from '#vault/records/restores.ts';
import { createReportFixture, HOUR, type ReportFixture, START } from '../../support/reports/fixture.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const about = { network: NetworkName.parse('toy-net'), node: NodeName.parse('toy-1') };
const atHour = (hour: number) => Instant.parse(new Date(START + hour * HOUR).toISOString());

const record = ({ vault, keys }: ReportFixture, hour: number, entry: Partial<RestoreEntry>, signer = keys.signer) =>
  appendRestoreEntry(vault, signer, {
    ...about,
    act: 'restored',
    plan: Sha256.parse('a'.repeat(64)),
    set: 'toy-1/1',
    at: atHour(hour),
    user: 'ann',
    by: 'ann: <INC-1>',
    databases: [{ component: 'app', database: 'app', keptAs: null }],
    ...entry,
  });

async function createVault() {
  const fixture = await createReportFixture();
  await fixture.backUp([0]);
  return fixture;
}

test('the report lists the period’s approvals, recoveries and copies in order, with who acted', async () => {
  const fixture = await createVault();
  const { vault, keys, registry } = fixture;
  const run = {
    turn: 1,
    holder: 'h',
    nodes: [about.node],
    startedAt: atHour(3),
    file: '',
    options: {},
    steps: [],
    notes: {},
  };

  await record(fixture, -1, {});
  await record(fixture, 2, { act: 'approved', by: 'bob' });
  for (const hour of [3, 4]) await record(fixture, hour, { act: 'run', run: { ...run, state: 'running' } });
  await record(fixture, 5, {});
  await record(fixture, 6, { act: 'run', run: { ...run, state: 'finished' } });
  await record(fixture, 9, { act: 'undone' }, generateKeys().signer);
  await record(fixture, 24, {});

  const copy = { ...about, name: 'ledgerhold-copy-01234567-abcdef', by: 'eve', at: atHour(1), until: atHour(9) };
  const ports = { vault, signer: keys.signer, clock: registry.clock, network: about.network };
  await recordDatabaseCopy(ports, { ...copy, set: 'toy-1/1', securityGroups: ['sg-1'], databases: [] });
  fixture.setHour(7);
  await removeDatabaseCopy({ ...ports, copyJanitor: { remove: async () => [] } }, copy, 'the stack');

  const report = Report.parse(await fixture.report());
  expect(report.events?.map(({ kind, by, text, basis }) => [kind, text.split(' (')[0], by, basis])).toEqual([
    ['copy', expect.stringMatching(/^Restored toy-1\/1 beside production .* for sg-1 until/), 'eve', 'verified'],
    ['recovery', 'Approved the plan aaaaaaaaaaaa to restore toy-1/1.', 'bob', 'verified'],
    ['recovery', 'Began a recovery of toy-1', 'ann: <INC-1>', 'verified'],
    ['recovery', 'Restored app from toy-1/1', 'ann: <INC-1>', 'verified'],
    ['recovery', 'Finished a recovery of toy-1', 'ann: <INC-1>', 'verified'],
    ['copy', `Removed the copy ${copy.name}.`, 'the stack', 'verified'],
    ['recovery', 'Undid the restore of app from toy-1/1.', 'ann: <INC-1>', 'recorded'],
  ]);
  expect(formatReportHtml(report)).toContain('By ann: &#60;INC-1&#62;');
});

test('a recovery that has begun without `restore run`, and has not got further, is listed', async () => {
  const fixture = await createVault();
  await record(fixture, 1, { act: 'begun' });
  await record(fixture, 2, { act: 'restored' });
  await record(fixture, 3, { act: 'begun', plan: Sha256.parse('b'.repeat(64)) });

  expect((await fixture.report()).events?.map(({ text }) => text)).toEqual([
    expect.stringMatching(/^Restored app/),
    'Paused the backups for a recovery (plan bbbbbbbbbbbb).',
  ]);
});

test('a record of a recovery that cannot be read is reported, and not left out silently', async () => {
  const fixture = await createVault();
  await fixture.vault.putOnce('restores/toy-1/00000001.json', Buffer.from('{'));

  const report = await fixture.report();
  expect(report.limits[0]).toMatch(/may be incomplete.*restores\/toy-1\/00000001.json/);
  expect(formatReportHtml(report)).toContain('No readable record');
});

test('the report shows a change of recipients, and which kept backups the removed one still opens', async () => {
  const fixture = await createReportFixture();
  const encryptTo = (recipients: string) => async (captured: Captured) => ({
    ...captured,
    notes: { ...captured.notes, recipients, sealedWith: 'arn:key' },
  });
  await fixture.backUp([0, 4], ['age'], 'toy-1', encryptTo('age1ann age1bob'));
  await fixture.backUp([8], ['age'], 'toy-1', encryptTo('age1bob age1eve'));

  const report = await fixture.report();
  expect(report.events?.map(({ text }) => text)).toEqual(
    ['app', 'ledger'].map(
      (each) => `The keys that decrypt ${each} changed with toy-1/3: removed age1ann, added age1eve.`,
    ),
  );
  expect(report.access).toMatchObject([
    { kind: 'recipient', key: 'age1ann', count: 2, backups: 'toy-1/1–2', opensNewest: false },
    { kind: 'recipient', key: 'age1bob', count: 3, opensNewest: true },
    { kind: 'kms', key: 'arn:key', count: 3, opensNewest: true },
    { kind: 'recipient', key: 'age1eve', backups: 'toy-1/3', opensNewest: true },
  ]);
  expect(formatReportHtml(report)).toMatch(/age1ann<.*toy-1\/1–2.*does not open the newest/);
});
