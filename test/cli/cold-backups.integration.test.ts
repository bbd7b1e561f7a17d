import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { openStore } from '#stores/s3/open.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { type ColdS3, startColdS3 } from '../fakes/aws/cold-s3.ts';
import { startLedgerApi } from '../fakes/canton/ledger-api.ts';
import { startFakeEthereumNode } from '../fakes/chain/ethereum-node.ts';
import { buildToyChain } from '../support/chain/toy-chain.ts';
import { buildBranch } from '../support/chain/toy-network.ts';
import { runCli } from '../support/cli/cli.ts';
import { runJson } from '../support/cli/fixture.ts';

// Two backups of a participant’s users and one of a chain, in two buckets that also demand the encryption header.

const stops: AsyncDisposable[] = [];
let s3: ColdS3;
let cwd: string;
let original: ColdS3['memory']['objects'];
let minutes = 0;

const getSettings = (prefix: string) =>
  ({
    bucket: `${prefix}-vault`,
    prefix,
    region: 'eu-west-1',
    endpoint: s3.endpoint,
    serverSideEncryption: 'AES256',
    credentials: { accessKeyId: { env: 'KEY' }, secretAccessKey: { env: 'KEY' } },
  }) as const;
const open = (prefix: string) => openStore(getSettings(prefix), { path: String, readSecret: async () => 'test' }).vault;
const copy = () => copyMissingVaultObjects(open('first'), open('second'), { recheck: 'documents' });

function getOptions() {
  const now = new Date(Date.UTC(2026, 10, 1, 0, minutes++));
  return { cwd, env: { KEY: 'test', XDG_STATE_HOME: join(cwd, 'state') }, now: () => now };
}
const run = (command: string) => runJson(command.split(' '), getOptions());

beforeAll(async () => {
  s3 = await startColdS3();
  s3.memory.allows = ({ operation, headers }) => operation !== 'PutObject' || 'x-amz-server-side-encryption' in headers;
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-cold-'));
  const users = await startLedgerApi();
  const chain = await startFakeEthereumNode({ blocks: (await buildToyChain(buildBranch(24, 1))).blocks });
  stops.push(users, chain);

  const { identity, recipient } = await generateAgeIdentity();
  await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
  await writeFile(join(cwd, 'identity.txt'), identity, { mode: 0o600 });
  await writeFile(
    join(cwd, 'ledgerhold.yaml'),
    `network: acme
vault: { s3: ${JSON.stringify(getSettings('first'))} }
secondVault: { s3: ${JSON.stringify(getSettings('second'))} }
encryption: { recipients: [${recipient}] }
signing: { keyFile: ./signing-key.pem }
nodes:
  - { name: users, protocol: canton-users, ledgerApi: '${users.origin}' }
  - { name: chain, protocol: ethereum, client: geth, enabled: true, blocksPerFile: 8, monitor: { rpc: '${chain.url}' }, validators: [{ name: a, rpc: '${chain.url}' }] }
`,
  );

  for (const node of ['users', 'users', 'chain'])
    expect(await run(`backup --node ${node}`)).toMatchObject({ status: 0 });
  await copy();
  original = new Map(s3.memory.objects);
});

beforeEach(async () => {
  s3.tiers.clear();
  s3.memory.objects.clear();
  for (const [key, object] of original) s3.memory.objects.set(key, object);
  await rm(join(cwd, 'state'), { recursive: true, force: true });
});

afterAll(async () => {
  for (const each of stops) await each[Symbol.asyncDispose]();
  await s3.stop();
  await rm(cwd, { recursive: true });
});

function removeObjects(pattern: RegExp): void {
  for (const key of s3.memory.objects.keys()) if (pattern.test(key)) s3.memory.objects.delete(key);
}
const countBackups = (prefix: string): number =>
  [...s3.memory.objects.keys()].filter((key) => key.startsWith(prefix) && key.endsWith('.age')).length;

/** The files of the first backup, and the chain's first two. */
const OLD_FILES = /^first.*(T00:00:00Z.*\.age|block-(0|8)-\d+\.rlp\.zst)$/;

test.each(['DEEP_ARCHIVE', 'INTELLIGENT_TIERING'] as const)('files in %s are marked, and not checked', async (tier) => {
  const cold = s3.archive(OLD_FILES, tier);

  const verified = await run('verify --all --deep --identity identity.txt');
  expect(verified).toMatchObject({
    status: 3,
    json: { sets: [{ status: 'unknown' }, { status: 'proven' }], chains: [{ status: 'unknown' }] },
  });
  for (const name of cold) expect(verified.stdout).toContain(`${name.slice('first/'.length)} is in cold storage`);

  expect((await runCli(['list', '--node', 'chain'], getOptions())).stdout).toContain('0 to 23, cold');
  const sets = [{ isCold: true }, expect.not.objectContaining({ isCold: true })];
  expect(await run('list')).toMatchObject({ status: 0, json: { sets } });
});

test.each(['GLACIER', 'INTELLIGENT_TIERING'] as const)(
  'a restore from %s prints the thaw, and changes nothing',
  async (tier) => {
    const [name] = s3.archive(/^first.*T00:01:00Z.*\.age$/, tier);

    for (const command of ['restore run --dry-run', 'restore run --accept unproven --dry-run', 'restore test']) {
      const { json } = await run(`${command} --set users/2 --identity identity.txt`);
      expect(json.error).toMatchObject({ remedy: expect.stringContaining(`--key ${name}\``) });
    }
    expect([...s3.memory.objects.keys()].filter((key) => /\/(restores|drills)\//.test(key))).toEqual([]);
  },
);

test('a plan that skips a newer cold backup says how to thaw it', async () => {
  const [name] = s3.archive(/^first.*T00:01:00Z.*\.age$/);

  const { exit, stderr } = await runCli(['restore', 'plan', '--node', 'users'], getOptions());
  expect(exit).toBe(0);
  expect(stderr).toMatch(new RegExp(`a newer backup than users/1 is skipped.*--key ${name}`));
});

test('cold documents in both vaults are neither damage nor a reason to stop', async () => {
  s3.archive(/format\.json|\.pem$|users\/manifests\/00000001|T00:00:00Z|records.*block-0-/);

  expect(await run('list')).toMatchObject({ status: 0, json: { sets: [{ isCold: true }, { state: 'kept' }] } });
  expect(await run('verify --all')).toMatchObject({
    status: 3,
    json: { sets: [{ status: 'unknown' }, { status: 'proven' }] },
  });
  expect((await run('status')).json.error).toBeUndefined();
  expect((await run('restore plan --set users/1')).json.error?.remedy).toContain('small documents');

  expect(await run('backup --node users')).toMatchObject({ status: 0 });
  await copy();
  expect(countBackups('second')).toBe(3);
});

test('a new second vault gets the warm backups at once, and the cold ones after their thaw', async () => {
  removeObjects(/^second/);
  s3.archive(OLD_FILES);
  await expect(copy()).rejects.toMatchObject({ name: 'ColdObject' });
  expect(countBackups('second')).toBe(1);

  s3.tiers.clear();
  await copy();
  expect(await run('verify --all')).toMatchObject({ status: 0 });
});

test('catch-up takes the warm backups at once, and the cold ones after their thaw', async () => {
  removeObjects(/^first/);
  const [name] = s3.archive(/^second.*T00:00:00Z.*\.age$/);
  const { json, stdout } = await run('catch-up');
  expect(json).toMatchObject({ leftOut: [{ backup: 'users/1', reason: 'cold' }] });
  expect(stdout).toContain(`--key ${name}`);
  expect(countBackups('first')).toBe(1);

  s3.tiers.clear();
  expect(await run('catch-up')).toMatchObject({ status: 0 });
  expect(countBackups('first')).toBe(2);
});

test('a delivery names all the cold files that a member needs, and does not blame the member', async () => {
  await mkdir(join(cwd, 'bank'));
  await run('members add bank --folder bank --deliver');
  const cold = s3.archive(/^first.*\.rlp\.zst$/);
  const { stdout } = await run('deliver');
  for (const name of cold) expect(stdout).toContain(name);

  s3.tiers.clear();
  expect((await run('deliver')).json).toMatchObject({ members: [{ outcome: 'whole' }] });
});

test('`prune --damaged` repairs a backup beside a cold one', async () => {
  s3.archive(OLD_FILES);
  removeObjects(/^first.*T00:01:00Z.*\.age$/);

  expect(await run('prune --damaged --node users')).toMatchObject({ status: 0 });
  expect(countBackups('first')).toBe(2);
});

test.each([
  ['its copy', /^second.*T00:00:00Z.*\.age$/],
  ['the rest of it', /^first.*users\/runs.*T00:00:00Z/],
])('`prune --damaged` keeps a damaged backup if %s is cold, and prints the thaw', async (_, pattern) => {
  removeObjects(/^first.*T00:00:00Z.*\.age$/);
  const cold = s3.archive(pattern);

  const { exit, stderr } = await runCli(['prune', '--damaged', '--node', 'users'], getOptions());
  expect(exit).toBe(1);
  expect(stderr).toContain('users/1 is neither repaired nor given up');
  for (const name of cold) expect(stderr).toContain(name);
  expect([...s3.memory.objects.keys()].filter((key) => key.includes('/tombstones/'))).toEqual([]);
});

test('a report does not count a cold copy as verified', async () => {
  s3.archive(/^second.*\.(age|zst)$/);

  const { stdout } = await runCli(['report', '--from', '2026-11-01'], getOptions());
  expect(stdout).toMatch(/unknown +Backups have a second copy/);
  expect(stdout.match(/Files in cold storage were not checked/g)).toHaveLength(2);
});

test('plan and doctor name the retrieval fees of each vault that has any', async () => {
  expect((await run('plan')).json['retrievalFees']).toEqual([]);
  s3.archive(/^(first\/chain|second\/sets)\//, 'GLACIER_IR');

  const fee = { classes: ['GLACIER_IR'], everyDays: 28 };
  expect((await run('plan')).json['retrievalFees']).toMatchObject([
    { ...fee, node: 'users', vault: 'second' },
    { ...fee, node: 'chain', vault: 'first' },
  ]);
  for (const command of ['plan', 'doctor'])
    expect((await runCli([command], getOptions())).stdout).toMatch(
      /GLACIER_IR in the second vault every 28 days costs about \$/,
    );
});
