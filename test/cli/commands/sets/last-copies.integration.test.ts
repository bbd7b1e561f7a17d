import { glob, rename, rm, truncate } from 'node:fs/promises';
import { expect, test } from '@jest/globals';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { readTestTime } from '#test/support/clock.ts';
import { changeBytes } from '#test/support/kinds/cli-site.ts';
import { healthy, runToyBackup } from '#test/support/sets/toy-sets.ts';
import { BACKED_UP_AT, SET_NODE, useStatusFolder } from '#test/support/status-folder.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { readEvidenceWithKeys } from '#vault/records/evidence.ts';
import { planRetention } from '#vault/retention/retain.ts';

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

async function expireAfterRead(retention = '') {
  await folder.load([SET_NODE], { more: `${KEEP_ONE}\nsecondVault: { folder: ./second, ${retention} }` });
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

const KEEP_TWO = 'retention: { keepLast: 2 }';

async function listKeptInSecond(): Promise<number[]> {
  const vaults = { vault: createFolderVault(folder.resolve('second')), firstVault: folder.openVault() };
  const request = { ...vaults, network: 'toy-net', node: 'toy-1', timeZone: 'UTC', now: readTestTime() };
  const { sets } = await planRetention({ ...request, publicKeys: [folder.keys.publicKey], keep: { keepLast: 2 } });

  return sets.flatMap(({ set, keep }) => (keep ? set.seq : []));
}

test.each([
  ['loses a file', 'app.bin', (file: string) => rm(file)],
  ['loses all files', '*.bin', (file: string) => rm(file)],
  ['has a changed file', 'app.bin', changeBytes],
  ['has a truncated file', 'app.bin', (file: string) => truncate(file, 3)],
])('a last copy that %s stays, and fails `verify`, until `prune --damaged`', async (_, name, spoil) => {
  await expireAfterRead(KEEP_TWO);
  for await (const file of glob(folder.resolve(`second/sets/*/runs/one/1/${name}`))) await spoil(file);
  expect(JSON.stringify(await run('verify', '--all'))).toContain('"violation"');

  expect(JSON.stringify(await run('prune', '--damaged', '--dry-run'))).toContain('would be given up');
  expect(await listKeptInSecond()).toEqual([2, 1]);

  expect(JSON.stringify(await run('prune', '--damaged'))).toContain('toy-1/1 is damaged in the second vault');
  expect(JSON.stringify(await run('verify', '--all'))).not.toContain('"violation"');
  expect(JSON.stringify(await run('status', '--check'))).not.toMatch(/SET_DAMAGED|VAULT_BEHIND/);
  expect(await listKeptInSecond()).toEqual([2]);
});

test('`prune --damaged` gives up no copy that was repaired, or whose disk is away', async () => {
  const { listDamaged } = await expireAfterRead(KEEP_TWO);
  const file = folder.resolve('second/sets/toy-1/runs/one/1/app.bin');
  await rename(file, folder.resolve('saved'));
  expect(await listDamaged()).toEqual(new Set([1]));
  await rename(folder.resolve('saved'), file);

  await rename(folder.resolve('second'), folder.resolve('away'));
  expect(JSON.stringify(await run('prune', '--damaged'))).toContain('is not given up');
  await rename(folder.resolve('away'), folder.resolve('second'));

  expect(JSON.stringify(await run('prune', '--damaged'))).toContain('is whole again');
  expect(await listKeptInSecond()).toEqual([2, 1]);
});

test('a new second disk has not lost the backups that expired before it', async () => {
  const { copy, listDamaged } = await expireAfterRead();
  await rm(folder.resolve('second/sets'), { recursive: true });
  await copy();
  expect(await listDamaged()).toEqual(new Set());
});
