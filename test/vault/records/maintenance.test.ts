import { expect, test } from '@jest/globals';
import { findOpenMaintenance, Maintenance } from '#core/alarms/maintenance.ts';
import { NetworkName } from '#core/names.ts';
import { isVaultKey } from '#vault/files/uncited.ts';
import { getMaintenanceKey } from '#vault/layout/layout.ts';
import { readMaintenance, readMaintenanceHistory, updateMaintenance } from '#vault/records/maintenance.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const hour = (n: number): Date => new Date(Date.UTC(2026, 10, 1, n));
const toEntry = (node: string, from: number, until: number): Maintenance =>
  Maintenance.parse({
    node,
    reason: 'upgrade',
    by: 'ann',
    from: hour(from).toISOString(),
    until: hour(until).toISOString(),
  });

async function createRecords() {
  const vault = new CountingVault();
  const trust = new Map([[await keys.signer.fingerprint(), keys.publicKey]]);
  const reader = { vault, network: NetworkName.parse('toy'), trust };
  const record = (at: number, entry: Maintenance, { signer } = keys) =>
    updateMaintenance({ ...reader, signer, clock: { now: () => hour(at) } }, () => [entry]);
  return { vault, reader, record };
}

test('maintenance of a node is under way until its end', async () => {
  const { vault, reader, record } = await createRecords();
  await record(1, toEntry('a', 1, 3));
  const all = await readMaintenance(reader, hour(2));
  expect(findOpenMaintenance(all, 'a', hour(2))).toEqual(toEntry('a', 1, 3));
  expect(findOpenMaintenance(all, 'b', hour(2))).toBeUndefined();
  expect(findOpenMaintenance(all, 'a', hour(3))).toBeUndefined();
  expect(all).toEqual([toEntry('a', 1, 3)]);
  expect([...vault.objects.keys()].filter((key) => !isVaultKey(key))).toEqual([]);
});

test('two announcements at once are both kept', async () => {
  const { reader, record } = await createRecords();
  await Promise.all([record(1, toEntry('a', 1, 3)), record(1, toEntry('b', 1, 4))]);
  expect((await readMaintenance(reader, hour(2))).map(({ node }) => node).sort()).toEqual(['a', 'b']);
});

test('the history has each maintenance once, with its real end', async () => {
  const { reader, record } = await createRecords();
  await record(1, toEntry('a', 1, 5));
  await record(2, toEntry('a', 1, 2));
  await record(7, toEntry('a', 7, 8));
  expect(await readMaintenanceHistory(reader, hour(9))).toEqual([toEntry('a', 1, 2), toEntry('a', 7, 8)]);
});

type Records = Awaited<ReturnType<typeof createRecords>>;

test.each<[string, (records: Records) => unknown]>([
  ['is signed by an unknown key', ({ record }) => record(2, toEntry('a', 1, 9), generateKeys())],
  ['is damaged', ({ vault }) => vault.overwrite(getMaintenanceKey(2), Buffer.from('{'))],
  ['is dated in the future', ({ record }) => record(4, toEntry('a', 1, 9))],
  ['lasts too long', ({ record }) => record(2, toEntry('a', 1, 27))],
  [
    'is a copy of an older one',
    ({ vault }) => {
      for (const [key, bytes] of [...vault.objects])
        if (key.startsWith('maintenance/')) vault.overwrite(key.replace('99999998', '99999997'), bytes);
    },
  ],
])('there is no maintenance if the newest record %s', async (_, spoil) => {
  const records = await createRecords();
  await records.record(1, toEntry('a', 1, 5));
  await spoil(records);
  expect(await readMaintenance(records.reader, hour(2))).toEqual([]);
});
