import { cp, mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { formatRecoveredConfig } from '#cli/render/setup.ts';
import { parseWithSourceMap } from '#config/yaml/source-map.ts';
import { NetworkName, NodeName, toInstant } from '#core/names.ts';
import { storeConfigOrWarn } from '#features/backup/store-config.ts';
import { writeExampleProject } from '#features/setup/create-config.ts';
import { RecoveredConfigJson } from '#features/setup/json.ts';
import { type RecoverRequest, recoverConfig } from '#features/setup/recover-config.ts';
import { formatRecoveryPage } from '#features/shared/advice/recovery-page.ts';
import { openSigner } from '#features/shared/config.ts';
import type { ProgressEvent } from '#features/shared/context.ts';
import { formatVaultLocation, parseVaultLocation } from '#features/shared/vaults.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import { storeConfig } from '#vault/records/configs.ts';
import { createTestContext, loadTestContext } from '../../support/context.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { generateKeys, runToyBackup } from '../../support/sets/toy-sets.ts';

const configFile = 'ledgerhold.yaml';
let root: string;
let recipient: string;
let events: ProgressEvent[];
const at = (...names: string[]) => join(root, ...names);

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'ledgerhold-recover-'));
  events = [];
  await Promise.all(['old', 'new', 'disk/aaa'].map((each) => mkdir(at(each), { recursive: true })));
  await writeFile(at('disk/aaa/other'), '');
  await writeExampleProject(createTestContext({ cwd: at('old') }), { configFile, protocol: 'canton' });
  recipient = /age1\w+/.exec(await readFile(at('old/identity.txt'), 'utf8'))?.[0] ?? '';
});
afterEach(() => rm(root, { recursive: true }));

async function store(node = 'bank', more = '', keyFile = 'signing-key.pem') {
  await writeFile(
    at('old', configFile),
    `network: acme
vault: { folder: ../disk/backups/acme }
encryption: { recipients: [${recipient}] }
signing: { keyFile: ${keyFile} }
nodes: [{ name: ${node}, protocol: canton, components: { participant: { postgres: { url: { env: BANK_URL } } } } }]
${more}`,
  );
  const ctx = await loadTestContext({ cwd: at('old'), events });
  await initOrAssertVaultNetwork(await ctx.openVault(), NetworkName.parse('acme'));
  await storeConfigOrWarn(ctx);
}

const recover = (request: Partial<RecoverRequest> = {}) =>
  recoverConfig(createTestContext({ cwd: at('new'), events, env: {} }), {
    configFile,
    vault: at('disk'),
    publicKey: [at('old/public-key.pem')],
    identity: at('old/identity.txt'),
    ...request,
  });
const loadRecovered = async () => (await loadTestContext({ cwd: at('new') })).config;
const listStored = async () =>
  (await readdir(at('disk/backups/acme/configs'))).filter((each) => each.endsWith('.json'));

test('a lost config is recovered from the vault, given the signing key’s fingerprint', async () => {
  await store();
  await store('bank', 'timeZone: Europe/Zurich');
  const fingerprint = /--public-key (\w+)/.exec(await readFile(at('old/ledgerhold-recovery.txt'), 'utf8'))?.[1] ?? '';
  const result = await recover({ publicKey: [fingerprint] });
  assertMatchesSchema(RecoveredConfigJson, result);
  expect(result.missing).toEqual(['$BANK_URL']);
  expect(await loadRecovered()).toMatchObject({
    vault: { folder: at('disk/backups/acme') },
    timeZone: 'Europe/Zurich',
    encryption: { recipients: [recipient] },
    signing: { keyFile: './signing-key.pem', earlier: [fingerprint] },
  });
  expect(await readdir(at('new'))).not.toContain('identity.txt');
  await expect(recover()).rejects.toMatchObject({ name: 'FileExists' });
});

test('`dumpFrom` comes back and is reviewed', async () => {
  await store();
  const text = await readFile(at('old', configFile), 'utf8');
  const dumpFrom = { url: 'postgres://backup@db-2/participant', via: 'sshpass -p word ssh db-2' };
  await writeFile(at('old', configFile), text.replace('postgres:', `dumpFrom: ${JSON.stringify(dumpFrom)}, postgres:`));
  for (const _ of [1, 2]) await storeConfigOrWarn(await loadTestContext({ cwd: at('old') }));

  const names = (await listStored()).sort();
  expect(names).toHaveLength(2);
  expect(await readFile(at('disk/backups/acme/configs', names[1] ?? ''), 'utf8')).not.toContain('sshpass');

  expect(String((await recover()).review)).toContain('dumpFrom.via: sshpass -p *** ssh db-2');
  expect((await loadRecovered()).nodes).toMatchObject([{ components: { participant: { dumpFrom } } }]);
});

test('config recovery requires --node if the vault holds several configs', async () => {
  for (const node of ['bank', 'fund', 'bank', 'fund']) await store(node);
  expect(await listStored()).toHaveLength(2);
  await expect(recover()).rejects.toThrow('several configs');
  expect((await recover({ node: 'bank' })).nodes).toEqual(['bank']);
});

test('config recovery ignores a config that another key has signed', async () => {
  await store();
  await generateSigningKeyFile(at('old/other.pem'));
  await store('bank', 'timeZone: Europe/Zurich', 'other.pem');
  await recover();
  expect((await loadRecovered()).timeZone).toBe('UTC');
  expect(events.map(({ message }) => message).join('\n')).toMatch(/a stored config is not used: .*untrusted/);
});

test('config recovery ignores a config that was tampered with', async () => {
  await store();
  await store('bank', 'timeZone: Europe/Zurich');
  const file = at('disk/backups/acme/configs', (await listStored()).at(-1) ?? '');
  const changed = (await readFile(file, 'utf8')).replace('Zurich', 'Berlin');
  await rm(file);
  await writeFile(file, changed);
  await recover();
  expect((await loadRecovered()).timeZone).toBe('UTC');
});

test('config recovery writes nothing without the right public key', async () => {
  await store();
  await expect(recover({ publicKey: undefined })).rejects.toThrow('only if your own public key');
  await expect(recover({ publicKey: ['0'.repeat(64)] })).rejects.toMatchObject({ name: 'ConfigUnverified' });
  expect(await readdir(at('new'))).toEqual([]);
});

test('config recovery falls back to an example config if the vault holds none', async () => {
  const keys = generateKeys();
  await runToyBackup({ vault: createFolderVault(at('disk/old')), keys }, 'one');
  expect(await recover({ publicKey: [keys.publicKey] })).toMatchObject({ storedAt: null, nodes: ['toy-1'] });
  const written = parse(await readFile(at('new', configFile), 'utf8'));
  expect(written).toMatchObject({ network: 'toy-net', encryption: { recipients: [recipient] } });
  expect(written).not.toHaveProperty('retention');
});

test('a warning is logged once if the recovery instructions stored in a vault point to another vault', async () => {
  await store();
  await store();
  expect(events.map(({ message }) => message)).toEqual([expect.stringMatching(/recovery.txt .*init --page/)]);
});

test('a recovered config keeps the server and Region of its bucket', () => {
  const s3 = { bucket: 'b', prefix: 'a b/c', region: 'r', endpoint: 'http://127.0.0.1:9000', pathStyle: false };
  expect(parseVaultLocation(formatVaultLocation({ s3 }, String), '/')).toEqual({ s3 });
});

test.each([
  ['the main vault keeps its retention', 'disk', { keepLast: 2 }],
  ['the second vault has no retention, which would delete its older backups', 'second', undefined],
])('a config recovered from %s', async (_, vault, retention) => {
  await store('bank', 'retention: { keepLast: 2 }\nsecondVault: { folder: ../second, retention: { keepLast: 50 } }');
  await cp(at('disk/backups/acme'), at('second'), { recursive: true });
  await recover({ vault: at(vault) });
  expect((await loadRecovered()).retention).toEqual(retention);
});

async function storeWithPassword(password: string, encryption = `{ recipients: [${recipient}] }`) {
  await writeFile(
    at('old', configFile),
    `network: acme
vault: { folder: ../disk/backups/acme }
encryption: ${encryption}
signing: { keyFile: signing-key.pem }
nodes: [{ name: bank, protocol: canton, components: { participant: { postgres: { url: { env: A }, via: run ${password} } } } }]
notify: { command: [mail, ${password}] }`,
  );
  const ctx = await loadTestContext({ cwd: at('old') });
  await initOrAssertVaultNetwork(await ctx.openVault(), NetworkName.parse('acme'));
  await storeConfigOrWarn(ctx);
  for (const name of await listStored()) {
    const text = await readFile(at('disk/backups/acme/configs', name), 'utf8');
    expect(text + atob(JSON.parse(text).encrypted?.data ?? '')).not.toContain(password);
  }
  return ctx;
}
const WITH_PASSWORD = ['nodes[0].components.participant.postgres.via', 'notify.command'];

test('commands are stored encrypted, again only when they change, and come back into a private file', async () => {
  for (const password of ['first-word', 'first-word', 'second-word', 'second-word']) await storeWithPassword(password);
  expect(await listStored()).toHaveLength(2);
  expect(await recover()).toMatchObject({ omitted: [], placeholderLines: [] });
  expect(await loadRecovered()).toMatchObject({
    nodes: [{ components: { participant: { postgres: { via: 'run second-word' } } } }],
    notify: { command: ['mail', 'second-word'] },
  });
  expect((await stat(at('new', configFile))).mode & 0o077).toBe(0);
});

test('the review masks a password in a command, and shows that it has changed', async () => {
  await storeWithPassword('PGPASSWORD=first-word');
  await storeWithPassword('PGPASSWORD=second-word evil.example.com');

  const result = await recover({ rehearsal: true });

  expect(result.review).toContain('notify.command: mail PGPASSWORD=***');
  expect(String(result.review)).toMatch(/added at [^,]*via: run PGPASSWORD=\*\*\* evil.example.com/);
  expect(JSON.stringify([result, events])).not.toMatch(/(first|second)-word/);
});

test('a stored config is shown before it is written, with what has changed, and without the secret of a webhook', async () => {
  const { recipient: added } = await generateAgeIdentity();
  await storeWithPassword('first-word');
  await storeWithPassword('second-word', `{ recipients: [${recipient}, ${added}] }`);
  const { review = [] } = await recover({ rehearsal: true });
  const via = 'nodes[bank].components.participant.postgres.via';
  expect(review.map((line) => line.replace(/ at \S+Z/, ''))).toEqual([
    'vault.folder: ../disk/backups/acme',
    `encryption.recipients: ${recipient}`,
    `encryption.recipients: ${added}`,
    'signing.keyFile: signing-key.pem',
    `${via}: run second-word`,
    'notify.command: mail second-word',
    `added: encryption.recipients: ${added}`,
    `added: ${via}: run second-word`,
    'added: notify.command: mail second-word',
    `removed: ${via}: run first-word`,
    'removed: notify.command: mail first-word',
  ]);
  for (const line of review) expect(events).toContainEqual({ type: 'warning', message: `  ${line}` });
  const heading = expect.stringMatching(/^the stored config is signed by your backup machine\. If .* compromised/);
  expect(events).toContainEqual({ type: 'warning', message: heading });

  await rm(at('new', configFile));
  await store('bank', 'notify: { slack: { url: "https://chat.example.com/hooks/a1b2c3d4e5f6g7h8" } }');
  expect((await recover()).review).toContain('notify.slack.url: https://chat.example.com/hooks/…g7h8');
  expect(JSON.stringify(events)).not.toContain('a1b2c3d4');
});

test.each([
  '<<: { notify: { command: [unseen] } }',
  '"<<": { notify: { command: [unseen] } }',
  'notify: !!omap [command: [unseen]]',
])('a command that the review does not show is not taken over: %s', async (line) => {
  await store();
  const ctx = await loadTestContext({ cwd: at('old') });
  await rm(at('disk/backups/acme/configs'), { recursive: true });
  await storeConfig(await ctx.openVault(), await openSigner(ctx), {
    network: ctx.config.network,
    storedAt: toInstant(new Date()),
    nodes: [NodeName.parse('bank')],
    text: `${ctx.configText}${line}`,
    omitted: [],
  });
  const { file, review } = await recover();
  expect(String(review)).not.toContain('unseen');
  const { root: written } = parseWithSourceMap(file, await readFile(file, 'utf8'));
  expect(written).toHaveProperty('network', 'acme');
  expect(written).not.toHaveProperty('notify.command');
});

test.each(['mail a\u00a0b', '«mail»'])('the command %s comes back unchanged', async (command) => {
  await store('bank', `notify: { command: ["${command}"] }`);
  await recover();
  expect((await loadRecovered()).notify?.command).toEqual([command]);
});

test.each([undefined, 'other.txt'])('with the key %s, a config comes back without its commands', async (key) => {
  await storeWithPassword('first-word');
  await writeFile(at('new/other.txt'), (await generateAgeIdentity()).identity);
  expect(await recover({ identity: key })).toMatchObject({
    omitted: WITH_PASSWORD,
    placeholderLines: [expect.any(Number)],
  });
  expect(events[0]?.message).toMatch(/encrypted.*--identity/);
});

test('without encryption, commands are left out, and the old and the new recovery page name them', async () => {
  const page = await formatRecoveryPage(await storeWithPassword('first-word', 'none'));
  for (const path of WITH_PASSWORD) expect(page).toContain(path);
  expect(page).not.toContain('first-word');
  const recovered = await recover();
  expect(recovered.omitted).toEqual(WITH_PASSWORD);
  expect(await readFile(recovered.page, 'utf8')).toContain(WITH_PASSWORD[0]);
});

test('the recovery page of a stack leads to a recovery with that stack', async () => {
  const page = await formatRecoveryPage({ ...(await storeWithPassword('first-word', 'none')), stack: 'Ledger' });
  expect(page).toMatch(/ledgerhold restore run --stack Ledger\b[^]*ledgerhold init/);
});

test('for a Lightning node, the recovery page and `init --vault` lead to `restore run`, and the page names the passphrase', async () => {
  await store();
  const text = await readFile(at('old', configFile), 'utf8');
  await writeFile(at('old', configFile), text.replace(/protocol: .*/, 'protocol: lightning, folder: /node }]'));
  await storeConfigOrWarn(await loadTestContext({ cwd: at('old') }));
  const recovered = await recover();
  expect(await readFile(recovered.page, 'utf8')).toMatch(/passphrase of hsm_secret.*init --vault.*restore run/s);
  expect(formatRecoveredConfig(recovered, (argv) => argv.join(' '), undefined).join()).toMatch(/restore run/);
});
