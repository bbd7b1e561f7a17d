import { beforeEach, expect, test } from '@jest/globals';
import { ComponentName, NetworkName, NodeName, toInstant } from '#core/names.ts';
import type { Reading } from '#core/sets/positions.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { Inquiry } from '#ledgers/canton/export/inquiry.ts';
import { inquireInVault } from '#ledgers/canton/export/vault-history.ts';
import { canton } from '#protocols/canton/canton.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { buildContents, ONE, TWO, toId, UID } from '#test/support/sets/participant-ledger.ts';
import { buildReading, generateKeys, runToyBackup } from '#test/support/sets/toy-sets.ts';
import { appendRestoreEntry } from '#vault/records/restores.ts';

const keys = generateKeys();
const OWN = `PAR::${UID}`;

/** The exported state has the offset 10, and is of the hour 0. */
const toDate = (hour: number): Date => new Date(Date.UTC(2026, 11, 10, hour));

let vault: MemoryVault;
beforeEach(() => {
  vault = new MemoryVault();
});

const readAt = (offset: number, identity = OWN) => ({ ...buildReading('participant', 'ledger-end', offset), identity });

async function backUp(hour: number, participant: Reading, node = 'bank'): Promise<void> {
  const readings = { app: buildReading('app', 'ledger-offset', 1), participant };
  const components = Object.keys(readings).map((role) => ({ component: ComponentName.parse(role), role }));
  const run = { node: NodeName.parse(node), protocol: 'canton', reason: 'config-change' as const, components };
  const fixture = { vault, keys, protocol: canton, now: () => toDate(hour) };
  await runToyBackup(fixture, `backup-${100 + hour}`, run, readings);
}

async function record(act: 'restored' | 'undone', hour: number, components = ['participant']): Promise<void> {
  await appendRestoreEntry(vault, keys.signer, {
    network: NetworkName.parse('toy-net'),
    node: NodeName.parse('bank'),
    plan: sha256(Buffer.from('plan')),
    act,
    at: toInstant(toDate(hour)),
    user: 'ann',
    by: 'ann',
    databases: components.map((component) => ({ component, database: component, keptAs: null })),
  });
}

async function inquire(contents = buildContents(toDate(0))) {
  const inquiry = new Inquiry(contents);
  await inquireInVault(vault, 'bank', inquiry);
  return [...inquiry.later, ...inquiry.doubts].join('\n');
}

test('a later state is found under another name of the node, and behind a newer backup', async () => {
  await backUp(1, readAt(11), 'former');
  await backUp(2, readAt(10), 'former');
  await backUp(3, readAt(99, `PAR::${toId('shop', 'shop')}`), 'shop');

  expect(await inquire()).toBe('participant in the backup former/1 has the offset 11, and this state ends at 10');
});

test('a later state is found behind the backup of a replacement', async () => {
  await backUp(1, readAt(11));
  await backUp(2, readAt(1, `PAR::${toId('bank-2')}`));

  expect(await inquire()).toMatch(/bank\/1 has the offset 11/);
});

test.each([
  ['counts if the clock of the backups is behind', -2, /bank\/1 has the offset 11/],
  ['is not looked for in old backups', -25, /^$/],
])('a higher offset %s', async (_, hour, found) => {
  await backUp(hour, readAt(11));
  await backUp(1, readAt(10));

  expect(await inquire()).toMatch(found);
});

test.each<[string, Parameters<typeof record>[], RegExp]>([
  ['does not count if the participant has caught up after a restore', [['restored', -2]], /^$/],
  ['counts if the restore was before the backup', [['restored', -4]], /has the offset 11/],
  ['counts if the restore was after the state', [['restored', 1]], /has the offset 11/],
  [
    'counts if the restore was undone',
    [
      ['restored', -2],
      ['undone', -1],
    ],
    /has the offset 11/,
  ],
])('a higher offset %s', async (_, entries, found) => {
  await backUp(-3, readAt(11));
  for (const entry of entries) await record(...entry);

  expect(await inquire()).toMatch(found);
});

test.each([
  ['database', ['participant']],
  ['volume', []],
])('a restore of the %s after the state is a doubt, however old the last backup is', async (_, components) => {
  await backUp(-48, readAt(10));
  await record('restored', 1, components);

  expect(await inquire()).toMatch(/was restored/);
});

test.each([
  [1, /was restored/],
  [0, /^$/],
])('a synchronizer that is behind a restore counts if it has %d contracts', async (active, found) => {
  await backUp(-3, readAt(10));
  await record('restored', -1);
  const counts = { exported: 0, possiblyOutdated: 0 };
  const synchronizers = [
    { synchronizer: ONE, recordTime: toInstant(toDate(0)), active: 1, ...counts },
    { synchronizer: TWO, recordTime: toInstant(toDate(-2)), active, ...counts },
  ];

  expect(await inquire(buildContents(toDate(0), { synchronizers }))).toMatch(found);
});

test.each<[string, Reading, RegExp]>([
  [
    'without a position',
    { status: 'known', role: 'participant', identity: OWN, counters: [] },
    /no readable position of bank\/participant/,
  ],
  ['of a new participant with the same namespace', readAt(1, `PAR::${toId('bank-2')}`), /^bank-2 replaces/],
])('a later backup %s is a doubt', async (_, reading, found) => {
  await backUp(1, reading);

  expect(await inquire()).toMatch(found);
});
