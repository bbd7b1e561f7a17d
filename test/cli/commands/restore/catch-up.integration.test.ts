import { cp, mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { createHistoryRunner } from '#test/support/chain/toy-history.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { readTestTime } from '#test/support/clock.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';

const CONFIG = `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: consortium
    protocol: ethereum
    client: geth
    monitor: { rpc: 'http://127.0.0.1:1' }
    validators: [{ name: bank-a, rpc: 'http://127.0.0.1:2' }]
`;

const keys = generateKeys();
let cwd = '';
const openVault = (name: string) => createFolderVault(join(cwd, name));
const listFiles = (name: string) => readdir(join(cwd, name), { recursive: true });

async function run(...args: string[]) {
  const { exit, json } = await runCli([...args, '--json'], { cwd, env: {} });
  return { exit, ...json() };
}

async function backUp(blocks: number, slot: string): Promise<void> {
  const place = { vault: openVault('vault'), keys, network: 'acme', now: readTestTime };
  await (await createHistoryRunner(place, blocks)).run(slot);
}

/** Lets the copy get a second run, puts the vault back to its first, and makes another second run. */
async function fork(updateCopy: () => Promise<unknown>): Promise<void> {
  await cp(join(cwd, 'vault'), join(cwd, 'image'), { recursive: true });
  await backUp(4, 'two');
  await updateCopy();
  await rm(join(cwd, 'vault'), { recursive: true });
  await cp(join(cwd, 'image'), join(cwd, 'vault'), { recursive: true });
  await backUp(6, 'own');
}

async function forkFromSecondVault(): Promise<void> {
  await writeFile(join(cwd, 'ledgerhold.yaml'), `${CONFIG}secondVault: { folder: ./second }\n`);
  await fork(() => copyMissingVaultObjects(openVault('vault'), openVault('second')));
}

beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-catch-up-'));
  await writeFile(join(cwd, 'ledgerhold.yaml'), CONFIG);
  await writeFile(join(cwd, 'signing-key.pem'), keys.privateKey, { mode: 0o600 });
  await backUp(2, 'one');
});
afterEach(() => rm(cwd, { recursive: true, force: true }));

test('`verify` detects that the main and off-site vaults have diverged, and `catch-up` repairs that', async () => {
  await forkFromSecondVault();
  expect(await run('verify')).toMatchObject({ exit: 1, findings: [{ code: 'VAULT_BEHIND' }] });
  const before = await listFiles('vault');
  const copies = [{ state: 'newer', logs: [{ node: 'consortium', common: 1, taken: 1, own: 1 }] }];
  expect(await run('catch-up', '--dry-run')).toMatchObject({ exit: 0, code: 'BEHIND', copies });
  expect(await listFiles('vault')).toEqual(before);
  expect(await run('catch-up')).toMatchObject({ exit: 0, code: 'CAUGHT_UP', copies });
  expect(await run('verify', '--all')).toMatchObject({ exit: 0, secondVault: { status: 'proven' } });
  expect(await run('catch-up')).toMatchObject({ exit: 0, code: 'UP_TO_DATE' });
});

test('a changed file in the off-site vault fails verify, and `catch-up` copies nothing from there', async () => {
  await forkFromSecondVault();
  const file = join(
    cwd,
    'second',
    (await listFiles('second')).find((name) => /consortium\/two-.*\.rlp/.test(name)) ?? '',
  );
  await rm(file);
  await writeFile(file, 'other bytes');
  expect(await run('verify')).toMatchObject({ exit: 1, secondVault: { status: 'violated' } });
  const before = await listFiles('vault');
  expect(await run('catch-up')).toMatchObject({ exit: 1, copies: [{ error: { name: 'CatchUpRefused' } }] });
  expect((await listFiles('vault')).filter((name) => !name.startsWith('.'))).toEqual(
    before.filter((name) => !name.startsWith('.')),
  );
});

test('`deliver` sends nothing if a consortium member has newer backups than our vault', async () => {
  await mkdir(join(cwd, 'a'));
  await run('members', 'add', 'bank-a', '--folder', join(cwd, 'a'), '--deliver');
  await run('deliver');
  await fork(() => run('deliver'));
  const before = await listFiles('a');
  expect(await run('deliver')).toMatchObject({ exit: 1, code: 'VAULT_BEHIND' });
  expect(await listFiles('a')).toEqual(before);
  expect(await run('members', 'list')).toMatchObject({ members: [{ state: 'active' }] });
  expect(await run('catch-up')).toMatchObject({ exit: 0, code: 'CAUGHT_UP' });
  await backUp(8, 'three');
  expect(await run('deliver')).toMatchObject({ exit: 0, code: 'DELIVERED' });
  expect(await run('verify', '--all')).toMatchObject({ exit: 0, chains: [{ head: { number: 7 } }] });
});

test('`catch-up` fails if there is no other copy of the vault to recover backups from', async () => {
  expect(await run('catch-up')).toMatchObject({ exit: 2 });
  expect(await run('catch-up', '--from', './nothing')).toMatchObject({ exit: 2 });
});
