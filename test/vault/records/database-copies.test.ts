import { expect, test } from '@jest/globals';
import { NetworkName, NodeName, toInstant } from '#core/names.ts';
import { isVaultKey } from '#vault/files/uncited.ts';
import {
  readCopyHistory,
  readOpenCopies,
  recordDatabaseCopy,
  removeDatabaseCopy,
} from '#vault/records/database-copies.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const network = NetworkName.parse('toy');
const hour = (n: number): Date => new Date(Date.UTC(2026, 10, 1, n));
const toCopy = (id: string, at: number) => ({
  network,
  node: NodeName.parse('bank'),
  name: `ledgerhold-copy-0123abcd-${id}`,
  by: 'ann',
  at: toInstant(hour(at)),
  until: toInstant(hour(at + 8)),
  set: 'bank/1',
  securityGroups: ['sg-1'],
  databases: [],
});

async function createRecords(busy: string[] = []) {
  const vault = new CountingVault();
  const trust = new Map([[await keys.signer.fingerprint(), keys.publicKey]]);
  const copyJanitor = { remove: async () => busy };
  return { vault, trust, network, signer: keys.signer, clock: { now: () => hour(5) }, copyJanitor };
}

test('a removed copy is no longer open, and stays in the history', async () => {
  const ports = await createRecords();
  const first = toCopy('bbbbbb', 1);
  const second = toCopy('aaaaaa', 2);
  for (const each of [first, second]) await recordDatabaseCopy(ports, each);
  await removeDatabaseCopy(ports, first, 'bob');

  expect(await readOpenCopies(ports.vault, 'bank')).toMatchObject([second]);
  expect(await readOpenCopies(ports.vault, 'ban')).toEqual([]);
  expect(await readCopyHistory(ports.vault, ports.trust)).toMatchObject([
    { copy: first, removal: { by: 'bob', at: toInstant(hour(5)) }, isTrusted: true },
    { copy: second, removal: undefined, isTrusted: true },
  ]);
  expect([...ports.vault.objects.keys()].filter((key) => !isVaultKey(key))).toEqual([]);
});

test('a copy stays open while RDS cannot delete one of its databases', async () => {
  const ports = await createRecords(['busy-1']);
  await recordDatabaseCopy(ports, toCopy('aaaaaa', 1));

  expect(await removeDatabaseCopy(ports, toCopy('aaaaaa', 1), 'bob')).toEqual(['busy-1']);
  expect(await readOpenCopies(ports.vault, 'bank')).toHaveLength(1);
});

test('a name is given once, and a record of an unknown key is not trusted', async () => {
  const ports = await createRecords();
  await recordDatabaseCopy({ ...ports, signer: generateKeys().signer }, toCopy('aaaaaa', 1));

  expect(await recordDatabaseCopy(ports, toCopy('aaaaaa', 2))).toBeUndefined();
  expect(await readCopyHistory(ports.vault, ports.trust)).toMatchObject([{ isTrusted: false }]);
});
