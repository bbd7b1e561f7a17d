import { createPrivateKey, randomUUID } from 'node:crypto';
import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { RecoveryRunJson } from '#features/restore/run/json.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { startFakeEthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { ServiceFault, serveAwsJson } from '#test/support/aws-json.ts';
import { buildToyChain } from '#test/support/chain/toy-chain.ts';
import { installToyClient } from '#test/support/chain/toy-client.ts';
import { buildValidatorBlocks, KEYS } from '#test/support/chain/validators.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';
import '#test/support/no-pauses.ts';

const blocks = await buildValidatorBlocks();
const age = await generateAgeIdentity();
const signing = generateKeys();
const toArn = (name: string) => `arn:aws:secretsmanager:eu-central-1:111111111111:secret:${name}-AbCdEf`;
const OWN = toArn('besu/own');
const OTHER = toArn('besu/other');

/** The form in which KMS returns a private key, and AWS's blueprint for Besu stores it. */
function toBase64Der({ text, id }: typeof KEYS.own): string {
  const [d, x, y] = [text.slice(2), id.slice(0, 64), id.slice(64)].map((hex) =>
    Buffer.from(hex, 'hex').toString('base64url'),
  );
  const key = createPrivateKey({
    format: 'jwk',
    key: { kty: 'EC', crv: 'secp256k1', d: d ?? '', x: x ?? '', y: y ?? '' },
  });
  return key.export({ type: 'pkcs8', format: 'der' }).toString('base64');
}

let cwd: string;
let stops: AsyncDisposableStack;
let rpc: string;
let secrets: Map<string, { SecretString?: string; SecretBinary?: string; VersionId: string } | ServiceFault>;
let requests: number;
let printed: string;

const putSecret = (arn: string, SecretString: string) => secrets.set(arn, { SecretString, VersionId: randomUUID() });
const read = (path: string) => readFile(join(cwd, path), 'utf8');
const list = (folder: string) => readdir(join(cwd, folder), { recursive: true, withFileTypes: true });
const countRecords = async (vault = 'vault') =>
  (await list(vault)).filter(({ parentPath, name }) => parentPath.includes('node-files') && name.endsWith('.json'))
    .length;

async function cli(...args: string[]) {
  const result = await runCli(args, { cwd });
  printed += result.stdout + result.stderr;
  return { ...result, text: (result.stdout + result.stderr).replaceAll(/\s+/g, ' ') };
}

const restoreKey = (...args: string[]) => cli('restore', 'key', ...args, '--identity', 'identity.txt');

async function backUp(): Promise<string> {
  const { exit, text } = await cli('backup', '--slot', `run-${randomUUID()}`);
  expect({ exit, text }).toMatchObject({ exit: 0 });
  return text;
}

async function listFindings(): Promise<object[]> {
  const { assessment } = (await cli('status', '--json')).json();
  return Object(assessment).findings.filter(({ id }: { id: string }) => id === 'key-secrets');
}

function configure(keySecrets: readonly string[] | undefined, more = {}): Promise<void> {
  const nodes = { monitor: { rpc }, validators: [{ name: 'bank-a', rpc }] };
  const config = {
    network: 'acme',
    vault: { folder: 'vault' },
    encryption: { recipients: [age.recipient] },
    signing: { keyFile: 'signing-key.pem' },
    nodes: [{ name: 'chain', protocol: 'ethereum', client: 'geth', enabled: true, ...nodes, restore: { keySecrets } }],
    ...more,
  };
  return writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));
}

beforeEach(async () => {
  stops = new AsyncDisposableStack();
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-key-secrets-'));
  stops.defer(() => rm(cwd, { recursive: true }));
  const files = {
    'signing-key.pem': signing.privateKey,
    'public.pem': signing.publicKey,
    'identity.txt': age.identity,
  };
  for (const [path, text] of Object.entries(files)) await writeFile(join(cwd, path), text, { mode: 0o600 });

  secrets = new Map();
  requests = 0;
  printed = '';
  const secretsManager = await serveAwsJson({
    GetSecretValue: ({ SecretId }: { SecretId: string }) => {
      requests += 1;
      const found = secrets.get(SecretId) ?? new ServiceFault('ResourceNotFoundException');
      if (found instanceof ServiceFault) throw found;
      return found;
    },
    CreateSecret: ({ Name, ...value }: { Name: string }) => {
      if (secrets.has(toArn(Name))) throw new ServiceFault('ResourceExistsException');
      secrets.set(toArn(Name), { ...value, VersionId: randomUUID() });
      return { ARN: toArn(Name) };
    },
  });
  Object.assign(process.env, {
    AWS_ENDPOINT_URL: stops.use(secretsManager).origin,
    AWS_REGION: 'eu-central-1',
    AWS_ACCESS_KEY_ID: 'dummy',
    AWS_SECRET_ACCESS_KEY: 'dummy',
    AWS_MAX_ATTEMPTS: '1',
  });

  rpc = stops.use(await startFakeEthereumNode({ blocks, head: 8, nodeId: KEYS.own.id })).url;
  putSecret(OWN, KEYS.own.text);
  putSecret(OTHER, toBase64Der(KEYS.other));
  await configure([OWN, OTHER]);
});
afterEach(() => stops.disposeAsync());

test('before the first backup, `doctor` advises that backup, and not the secrets that are set', async () => {
  const { text } = await cli('doctor', '--identity', 'identity.txt');

  expect(text).toContain('no backup has read the validators’ keys yet');
  expect(text).not.toContain('restore.keySecrets');
});

const readAccess = async () => Object((await cli('report', '--json')).json()).report.access;

test('the report says which recipients open which stored keys, also after one of them has left', async () => {
  await backUp();
  const { recipient } = await generateAgeIdentity();
  await configure([OWN, OTHER], { encryption: { recipients: [recipient] } });
  await backUp();

  expect(await readAccess()).toMatchObject([
    { node: 'chain', of: 'node-files', key: age.recipient, backups: 'node-files/1–2', opensNewest: false },
    { node: 'chain', of: 'node-files', key: recipient, backups: 'node-files/3–4', opensNewest: true },
  ]);
  expect(await cli('verify', '--all')).toMatchObject({ exit: 0 });
});

test('the next backup names the recipients of unchanged keys that 0.12.0 has stored', async () => {
  await backUp();
  await rm(join(cwd, 'vault/ledgers/ethereum/node-file-access'), { recursive: true });
  expect(await readAccess()).toMatchObject([{ kind: 'unnamed', count: 2 }]);

  await backUp();
  expect(await readAccess()).toMatchObject([{ kind: 'recipient', key: age.recipient, count: 2 }]);
});

test('an older key does not pass for a damaged newer one, and the next backup stores the keys again', async () => {
  await backUp();
  putSecret(OWN, KEYS.own.text.slice(2));
  await backUp();

  const newest = (await list('vault/ledgers/ethereum/node-files')).find(({ name }) => /^0+3_.*json$/.test(name));
  const file = join(newest?.parentPath ?? '', newest?.name ?? '');
  await rm(file);
  await writeFile(file, '{');

  const refused = await restoreKey('besu/own', '--to', 'key');
  expect(refused).toMatchObject({ exit: 1, text: expect.stringContaining('--key-version 1') });
  expect(await restoreKey('besu/own', '--to', 'older', '--key-version', '1')).toMatchObject({ exit: 0 });

  await backUp();
  expect(await restoreKey('besu/own', '--to', 'key')).toMatchObject({ exit: 0 });
  expect(await restoreKey('besu/other', '--to', 'other')).toMatchObject({ exit: 0 });
  expect(await read('key')).toBe(KEYS.own.text.slice(2));
});

test('a backup stores each changed key, and otherwise makes one request for each secret', async () => {
  expect(await backUp()).not.toContain('secretsmanager');
  expect(await countRecords()).toBe(2);

  requests = 0;
  await backUp();
  expect({ requests, records: await countRecords() }).toEqual({ requests: 2, records: 2 });

  putSecret(OWN, KEYS.own.text.slice(2));
  await backUp();
  expect(await countRecords()).toBe(3);

  await configure([OWN, OTHER], {
    encryption: { recipients: [age.recipient, (await generateAgeIdentity()).recipient] },
  });
  await backUp();
  expect(await countRecords()).toBe(5);
  expect(await listFindings()).toEqual([]);
  expect(await cli('verify', '--all')).toMatchObject({ exit: 0 });
  expect((await cli('doctor', '--verbose', '--identity', 'identity.txt')).text).toContain(
    'the vault has the key of bank-a',
  );
});

test('the second vault gives the keys back without a config, a member has none, and none is readable anywhere', async () => {
  for (const folder of ['second', 'share']) await mkdir(join(cwd, folder));
  await configure([OWN, OTHER], { secondVault: { folder: 'second' } });
  await backUp();
  await cli('members', 'add', 'bank-b', '--folder', 'share', '--deliver');
  await cli('serve', '--once');

  expect((await list('share')).some(({ name }) => name.includes('.rlp'))).toBe(true);
  expect(await countRecords('share')).toBe(0);
  const stored = (await list('vault')).filter((each) => each.isFile());
  const texts = await Promise.all(stored.map(({ parentPath, name }) => readFile(join(parentPath, name), 'latin1')));

  for (const path of ['vault', 'ledgerhold.yaml']) await rm(join(cwd, path), { recursive: true });
  const second = ['--vault', 'second', '--public-key', 'public.pem'];
  expect(await restoreKey('bank-a', '--to', 'own', ...second)).toMatchObject({ exit: 0 });
  expect((await restoreKey(OTHER, '--to', 'as-it-was', ...second)).text).toContain('add --hex');
  const { json } = await restoreKey('besu/other', '--hex', '--to', 'other', '--json', ...second);

  expect(json()).toMatchObject({ source: OTHER, id: KEYS.other.id, isKeyFile: true });
  expect(await read('own')).toBe(KEYS.own.text);
  expect(await read('as-it-was')).toBe(toBase64Der(KEYS.other));
  expect(await read('other')).toBe(KEYS.other.text.slice(2));
  expect((await stat(join(cwd, 'own'))).mode & 0o777).toBe(0o600);
  for (const key of [KEYS.own.text.slice(2), KEYS.other.text.slice(2), toBase64Der(KEYS.other), btoa(KEYS.own.text)])
    expect([printed, ...texts].join()).not.toContain(key);
});

test('a key goes into a new secret, and neither a secret nor a file is overwritten', async () => {
  await backUp();

  expect((await restoreKey('besu/other', '--to-secret', 'new', '--json')).json()).toMatchObject({ to: toArn('new') });
  expect(secrets.get(toArn('new'))).toMatchObject({ SecretString: toBase64Der(KEYS.other) });

  const refused = await restoreKey('bank-a', '--to-secret', 'new', '--json');
  expect(refused.json()).toMatchObject({ error: { name: 'SecretExists' } });
  expect(secrets.get(toArn('new'))).toMatchObject({ SecretString: toBase64Der(KEYS.other) });
  expect((await restoreKey('bank-a', '--to', 'public.pem')).text).toContain('it was left as it is');
  expect(await read('public.pem')).toBe(signing.publicKey);
});

test('a secret without a validator’s key is stored with a warning, and does not displace the validator’s', async () => {
  await backUp();
  putSecret(OWN, KEYS.fresh.text);
  putSecret(OTHER, 'a placeholder');

  const text = await backUp();
  expect(text).toContain(`${OWN} is backed up, but no validator is known by its id`);
  expect(text).toContain(`${OTHER} is backed up, but it holds no key`);
  expect(await listFindings()).toMatchObject([{ severity: 'warn' }, { severity: 'warn' }]);

  expect((await restoreKey('besu/own', '--to', 'usual')).text).toContain('add --key-version 3');
  await restoreKey('besu/own', '--to', 'newest', '--key-version', '3');
  expect([await read('usual'), await read('newest')]).toEqual([KEYS.own.text, KEYS.fresh.text]);
});

test('an unreadable secret is named and raises an alarm, and the blocks and the other keys are stored', async () => {
  secrets.set(OWN, new ServiceFault('AccessDeniedException'));

  expect(await backUp()).toContain(`no backup has the key in ${OWN}`);
  expect(await countRecords()).toBe(1);
  expect(await listFindings()).toMatchObject([{ alarm: 'CHECK_FAILED', message: expect.stringContaining(OWN) }]);

  putSecret(OWN, KEYS.own.text);
  await backUp();
  expect(await listFindings()).toEqual([]);

  secrets.set(OWN, new ServiceFault('InternalServiceError', 'try again', 500));
  secrets.delete(OTHER);
  await backUp();
  expect(await listFindings()).toEqual([
    expect.objectContaining({ alarm: 'CHECK_FAILED', message: expect.stringContaining(OTHER) }),
    expect.objectContaining({ severity: 'warn', message: expect.stringContaining(OWN) }),
  ]);
});

test('each key of one secret comes back by its own name, and the secret’s name gives no key file', async () => {
  const value = JSON.stringify({ first: KEYS.own.text, second: KEYS.other.text, spare: KEYS.fresh.text });
  putSecret(OWN, value);
  await configure([OWN]);
  await backUp();
  await backUp();
  expect(await countRecords()).toBe(2);
  expect((await cli('plan')).text).toContain('the backups have 2 keys');

  for (const [name, key] of [
    ['bank-a', KEYS.own],
    [KEYS.other.id, KEYS.other],
    ['second', KEYS.other],
    ['spare', KEYS.fresh],
  ] as const) {
    expect((await restoreKey(name, '--hex', '--to', name, '--json')).json()).toMatchObject({ id: key.id });
    expect(await read(name)).toBe(key.text.slice(2));
  }

  expect(await restoreKey('besu/own', '--hex', '--to', 'key')).toMatchObject({
    exit: 2,
    text: expect.stringContaining('bank-a, second, spare'),
  });
  await restoreKey('besu/own', '--to-secret', 'new');
  expect(secrets.get(toArn('new'))).toMatchObject({ SecretString: value });
});

test('a binary secret comes back as a binary one, also if its bytes are text', async () => {
  secrets.set(OWN, { SecretBinary: btoa(KEYS.own.text), VersionId: randomUUID() });
  await backUp();

  await restoreKey('bank-a', '--to-secret', 'new');

  expect(secrets.get(toArn('new'))).toMatchObject({ SecretBinary: btoa(KEYS.own.text) });
});

test('`status` names a secret that was added after the last backup', async () => {
  await configure([OWN]);
  await backUp();
  await configure([OWN, OTHER]);
  expect((await cli('status')).text).toContain(`no backup has the key in ${OTHER}`);

  await backUp();
  expect((await cli('status')).text).not.toContain('no backup has the key in');
});

test('the keys are stored although the validators do not agree', async () => {
  const other = stops.use(await startFakeEthereumNode({ blocks: (await buildToyChain([{}])).blocks }));
  const validators = [
    { name: 'bank-a', rpc },
    { name: 'bank-b', rpc: other.url },
  ];
  const restore = { keySecrets: [OTHER], keyFile: 'nodekey' };
  await writeFile(join(cwd, 'nodekey'), KEYS.own.text);
  await configure([], {
    nodes: [
      { name: 'chain', protocol: 'ethereum', client: 'geth', monitor: { rpc }, validators, agreement: 2, restore },
    ],
  });

  expect((await cli('backup', '--json')).json()).toMatchObject({ error: { name: 'ConsensusStalled' } });

  await restoreKey('bank-a', '--to', 'own');
  await restoreKey('besu/other', '--hex', '--to', 'other');
  expect([await read('own'), await read('other')]).toEqual([KEYS.own.text, KEYS.other.text.slice(2)]);
});

test('`restore key` says what is missing, and writes nothing', async () => {
  await backUp();
  await writeFile(join(cwd, 'wrong.txt'), (await generateAgeIdentity()).identity);
  await writeFile(join(cwd, 'wrong.pem'), generateKeys().publicKey);

  for (const [command, hint] of [
    ['--to key --identity identity.txt', 'the vault has 2 such keys'],
    ['bank-z --to key --identity identity.txt', `${OWN} (bank-a of chain); ${OTHER} (chain)`],
    ['bank-a --identity identity.txt', 'either --to FILE or --to-secret NAME'],
    ['bank-a --to key', 'Add --identity FILE'],
    ['bank-a --to key --identity kms', 'Add --identity FILE'],
    ['bank-a --to key --identity wrong.txt', 'identity'],
    ['bank-a --to key --identity identity.txt --key-version 9', 'has no version 9'],
    ['bank-a --to key --identity identity.txt --public-key wrong.pem', 'with a trusted signature'],
  ] as const)
    expect(await cli('restore', 'key', ...command.split(' '))).toMatchObject({
      exit: 2,
      text: expect.stringContaining(hint),
    });

  await expect(read('key')).rejects.toThrow('ENOENT');
});

test('a recovery prints the command that puts the node’s own key in place', async () => {
  await backUp();
  const { binary } = await installToyClient(cwd);
  await writeFile(join(cwd, 'genesis.json'), '{"config":{"qbft":{}}}');
  const client = ['--binary', binary, '--genesis', 'genesis.json', '--datadir', 'data'];
  const { steps } = RecoveryRunJson.parse((await cli('restore', 'run', '--dry-run', '--json', ...client)).json());
  const [printed] = steps.find(({ id }) => id === 'node-files')?.directions ?? [];

  await mkdir(join(cwd, 'data/geth'), { recursive: true });
  const words = printed?.run.replace('FILE', 'identity.txt').split(' ').slice(1) ?? [];
  expect(await cli(...words)).toMatchObject({ exit: 0 });
  expect(await read('data/geth/nodekey')).toBe(KEYS.own.text.slice(2));
});

test('`plan` says whether the backups have a key', async () => {
  await configure(undefined);
  expect((await cli('plan')).text).toContain('no backup has a validator’s key; to store keys, set');

  await configure([OWN, OTHER]);
  await backUp();
  expect((await cli('plan')).text).toContain(
    'the backups have 2 keys; each backup stores what has changed in 2 secrets',
  );
});

test.each([
  ['without recipients', [OWN], { encryption: 'none' }, 'need `encryption: { recipients'],
  ['with only KMS', [OWN], { encryption: { kms: 'alias/backups' } }, 'need `encryption: { recipients'],
  ['with a secret twice', [OWN, OWN], {}, 'named twice'],
  ['with a key in place of its ARN', [KEYS.own.text], {}, 'write the full ARN'],
])('a config %s is refused', async (_, keySecrets, more, hint) => {
  await configure(keySecrets, more);

  expect(await cli('backup')).toMatchObject({ exit: 2, text: expect.stringContaining(hint) });
  expect(printed).not.toContain(KEYS.own.text.slice(2));
});
