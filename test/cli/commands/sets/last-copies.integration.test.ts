import { glob, rm, truncate } from 'node:fs/promises';
import { expect, test } from '@jest/globals';
import { createFolderVault } from '../../../../src/local/folder-vault.ts';
import { copyMissingVaultObjects } from '../../../../src/vault/copies/copy-vault.ts';
import { readEvidenceWithKeys } from '../../../../src/vault/evidence.ts';
import { planRetention } from '../../../../src/vault/retention/retain.ts';
import { runCli } from '../../../support/cli/cli.ts';
import { readTestTime } from '../../../support/clock.ts';
import { changeBytes } from '../../../support/kinds/cli-site.ts';
import { healthy, runToyBackup } from '../../../support/sets/toy-sets.ts';
import { BACKED_UP_AT, SET_NODE, useStatusFolder } from '../../../support/status-folder.ts';

const folder = useStatusFolder();
const run = async (...args: string[]) => (await runCli([...args, '--json'], { cwd: folder.resolve() })).json();
const KEEP_ONE = 'retention: { keepLast: 1 }';

test('`prune --give-up` takes several backups, and gives up none if one name is wrong', async () => {
  await folder.load([SET_NODE], { more: KEEP_ONE });
  const fixture = { vault: folder.openVault(), keys: folder.keys };
  for (const identity of ['a', 'b', 'c']) {
    const ledger = { ...healthy.ledger, identity };
    await runToyBackup(fixture, `to-${identity}`, { reason: 'config-change' }, { ...healthy, ledger });
    await runToyBackup(fixture, identity, {}, { ...healthy, ledger });
  }
  for (const wrong of ['toy-1/4/2', 'toy-1/6'])
    expect(await run('prune', '--give-up', 'toy-1/2', '--give-up', wrong)).toMatchObject({ ok: false });
  expect(await run('prune')).toMatchObject({ nodes: [{ expired: [] }] });
  expect(await run('prune', '--give-up', 'toy-1/2', '--give-up', 'toy-1/4')).toMatchObject({
    nodes: [{ expired: ['toy-1/2', 'toy-1/4'] }],
  });
});

test.each([
  ['changed', changeBytes],
  ['cut', (file: string) => truncate(file, 3)],
])('`verify --all` finds a %s file that only the second vault has, and its backup stays', async (_, spoil) => {
  await folder.load([SET_NODE], { more: `${KEEP_ONE}\nsecondVault: { folder: ./second }` });
  const firstVault = folder.openVault();
  const vault = createFolderVault(folder.resolve('second'));
  for (const slot of ['one', 'two']) await folder.sealSet(slot);
  await copyMissingVaultObjects(firstVault, vault);
  expect(await run('prune')).toMatchObject({ nodes: [{ expired: ['toy-1/1'] }] });
  await copyMissingVaultObjects(firstVault, vault);
  for await (const file of glob(folder.resolve('second/sets/*/runs/one/1/app.bin'))) await spoil(file);
  for (const where of [[], ['--vault', 'second']])
    expect(JSON.stringify(await run('verify', '--all', ...where))).toMatch(/"violation"[^}]*one\/1\/app\.bin/);
  const { damage } = await readEvidenceWithKeys(firstVault, [], 'toy-1', BACKED_UP_AT);
  expect(damage).toMatchObject([{ vault: 'second', seq: 1 }]);
  const request = { vault, firstVault, network: 'toy-net', node: 'toy-1', timeZone: 'UTC', now: BACKED_UP_AT };
  for (const keepLast of [1, 2])
    expect(await planRetention({ ...request, publicKeys: [folder.keys.publicKey], keep: { keepLast } })).toMatchObject({
      sets: [{ keep: true }, { keep: keepLast === 2 }],
      unfinished: [],
    });
});

test('the policy decides about the rest of a last copy that loses a file before it was ever read', async () => {
  await folder.load([SET_NODE], { more: `${KEEP_ONE}\nsecondVault: { folder: ./second }` });
  const firstVault = folder.openVault();
  const vault = createFolderVault(folder.resolve('second'));
  for (const slot of ['one', 'two']) await folder.sealSet(slot);
  await copyMissingVaultObjects(firstVault, vault);
  await run('prune');
  await copyMissingVaultObjects(firstVault, vault);
  await rm(folder.resolve('second/sets/toy-1/runs/one/1/app.bin'));

  const request = { vault, firstVault, network: 'toy-net', node: 'toy-1', timeZone: 'UTC', now: BACKED_UP_AT };
  for (const keepLast of [1, 2]) {
    const plan = await planRetention({ ...request, publicKeys: [folder.keys.publicKey], keep: { keepLast } });
    expect(plan).toMatchObject({ sets: [{ keep: true }, { keep: keepLast === 2 }], unfinished: [] });
  }
});

async function expireAfterRead() {
  await folder.load([SET_NODE], { more: `${KEEP_ONE}\nsecondVault: { folder: ./second }` });
  const firstVault = folder.openVault();
  const copy = () => copyMissingVaultObjects(firstVault, createFolderVault(folder.resolve('second')));
  for (const slot of ['one', 'two']) await folder.sealSet(slot);
  await copy();
  await run('verify', '--all');
  expect(await run('prune')).toMatchObject({ nodes: [{ expired: ['toy-1/1'] }] });
  await copy();
  const listDamaged = async () => {
    await run('verify', '--all');
    return new Set((await readEvidenceWithKeys(firstVault, [], 'toy-1', readTestTime())).damage.map(({ seq }) => seq));
  };
  return { firstVault, copy, listDamaged };
}

test.each(['app.bin', '*.bin'])('losing %s in a second folder is damage until `prune --damaged`', async (name) => {
  const { firstVault, listDamaged } = await expireAfterRead();
  for await (const file of glob(folder.resolve(`second/sets/*/runs/one/1/${name}`))) await rm(file);
  const vault = createFolderVault(folder.resolve('second'));
  const request = { vault, firstVault, network: 'toy-net', node: 'toy-1', timeZone: 'UTC', now: readTestTime() };
  expect(await planRetention({ ...request, publicKeys: [folder.keys.publicKey], keep: { keepLast: 2 } })).toMatchObject(
    {
      sets: [{ keep: true }, { keep: true }],
      unfinished: [],
    },
  );
  expect(await listDamaged()).toEqual(new Set([1]));
  await run('prune', '--damaged');
  expect(await listDamaged()).toEqual(new Set());
});

test('a new second disk has not lost the backups that expired before it', async () => {
  const { copy, listDamaged } = await expireAfterRead();
  await rm(folder.resolve('second/sets'), { recursive: true });
  await copy();
  expect(await listDamaged()).toEqual(new Set());
});
