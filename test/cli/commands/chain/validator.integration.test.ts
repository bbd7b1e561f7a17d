import {
  chmod,
  chown,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  rename,
  rm,
  stat,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { indexBlocks } from '#test/fakes/chain/blocks.ts';
import { type EthereumNodeOptions, startFakeEthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { buildToyChain } from '#test/support/chain/toy-chain.ts';
import { installToyClient } from '#test/support/chain/toy-client.ts';
import { buildBranch, extendChain } from '#test/support/chain/toy-network.ts';
import { buildValidatorBlocks, KEYS } from '#test/support/chain/validators.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { readRequestBody, serve } from '#test/support/loopback.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';
import '#test/support/no-pauses.ts';

const blocks = await buildValidatorBlocks();
const age = await generateAgeIdentity();
const keys = generateKeys();
const HEAD = 8;
const STATE_ROOT = `0x${'00'.repeat(32)}`;
const TOY_HEAD = JSON.stringify({
  number: `0x${HEAD}`,
  hash: (await indexBlocks(blocks)).get(HEAD)?.hash(),
  stateRoot: STATE_ROOT,
});
const OWN = { nodeId: KEYS.own.id };
const FRESH = { nodeId: KEYS.fresh.id };
const FILES = { datadir: 'data', keyFile: 'secrets/key', files: ['data/keystore'] };
const KEPT = { keyKeptElsewhere: true };
const COPY = 'share/ledgerhold/acme/bank-b';

let cwd: string;
let servers: AsyncDisposableStack;
let slots = 0;
const at = (path: string) => join(cwd, path);
const read = (path: string) => readFile(at(path), 'utf8');
const list = async (path: string) => (await readdir(at(path), { recursive: true })).sort();
const cli = (...args: string[]) => runCli([...args, '--json'], { cwd, env: { TOY_HEAD } });

beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-validator-'));
  servers = new AsyncDisposableStack();
  for (const folder of ['data/keystore', 'secrets', 'share', 'member']) await mkdir(at(folder), { recursive: true });
  const files = {
    'signing-key.pem': keys.privateKey,
    'identity.txt': age.identity,
    'rules.json': '{"config":{}}',
    'secrets/key': KEYS.own.text,
    'data/keystore/account': 'a wallet',
  };
  for (const [path, text] of Object.entries(files)) await writeFile(at(path), text, { mode: 0o600 });
});
afterEach(async () => {
  await servers.disposeAsync();
  await rm(cwd, { recursive: true });
});

/** The first node is our own, and the monitor. Resolves to a function that stops it. */
async function configure(nodes: readonly Partial<EthereumNodeOptions>[], restore = {}, more = {}) {
  const start = (options = {}) => startFakeEthereumNode({ blocks, head: HEAD, ...options });
  const own = servers.use(new AsyncDisposableStack());
  const validators = await Promise.all(
    nodes.map(async (each, n) => ({ name: `bank-${n}`, rpc: (n === 0 ? own : servers).use(await start(each)).url })),
  );
  const chain = { name: 'chain', protocol: 'ethereum', client: 'geth', enabled: true, agreement: 1, restore };
  const config = {
    network: 'acme',
    vault: { folder: 'vault' },
    encryption: { recipients: [age.recipient] },
    signing: { keyFile: 'signing-key.pem' },
    nodes: [{ ...chain, monitor: { rpc: validators[0]?.rpc }, validators }],
    ...more,
  };
  await writeFile(at('ledgerhold.yaml'), JSON.stringify(config));
  return () => own.disposeAsync();
}

async function backUp(): Promise<string> {
  const { exit, stderr } = await cli('backup', '--slot', `run-${++slots}`);
  expect({ exit, stderr }).toMatchObject({ exit: 0 });
  return stderr;
}

async function recover(...more: string[]) {
  const client = ['--binary', (await installToyClient(cwd)).binary, '--genesis', 'rules.json'];
  return (
    await cli(
      'restore',
      'run',
      '--fenced',
      '--stay',
      '0s',
      ...client,
      ...more,
      '--done',
      'find-survivors',
      'align-nodes',
      'restart-validators',
    )
  ).json();
}

test('the report names the recipients of the node’s key and files', async () => {
  await configure([OWN], FILES);
  await backUp();

  expect((await cli('report')).json()).toMatchObject({
    report: { access: [{ node: 'chain', of: 'node-files', key: age.recipient, count: 2, opensNewest: true }] },
  });
});

const failsWith = (text: string) => ({ exit: 1, stdout: expect.stringContaining(text) });

test.each([
  ['longer', 11],
  ['shorter', 6],
])('a %s final branch beside the backed-up one fails the checks, also those of the vault alone', async (_, head) => {
  await configure([{}, { blocks: await buildValidatorBlocks(5), head }]);
  expect(await cli('doctor')).toMatchObject(failsWith('two final branches'));
  expect(await backUp()).toContain('two final branches');
  const stranger = ['--vault', 'vault', '--public-key', await keys.signer.fingerprint()];
  expect(await cli('status', '--check', ...stranger)).toMatchObject(failsWith('BLOCKS_REPLACED'));
  await configure([{}, { head }], KEPT);
  await backUp();
  expect(await cli('status', '--check')).toMatchObject({ exit: 0 });
});

test('on a chain without instant finality, only branches below `finalized` raise the alarm', async () => {
  const one = await buildToyChain(buildBranch(9, 1));
  const branches = [one, await extendChain(one, 5, buildBranch(4, 2))];
  for (const finalized of [4, 5]) {
    await configure(branches.map((each) => ({ blocks: each.blocks, finalized })));
    expect((await cli('status', '--check')).stdout.includes('two final branches')).toBe(finalized === 5);
  }
});

test('a validator with a new key fails `status` also after a backup, until it is accepted or is a validator’s', async () => {
  await configure([OWN]);
  await backUp();
  await configure([FRESH]);
  expect(await backUp()).toContain('signs no blocks');
  expect(await cli('status', '--check')).toMatchObject(failsWith('no validator any more'));
  await configure([FRESH], { ...FRESH, ...KEPT });
  expect(await cli('status', '--check')).toMatchObject({ exit: 0 });
  await configure([{ nodeId: KEYS.other.id }], KEPT);
  expect(await backUp()).not.toContain('signs no blocks');
  expect(await cli('status', '--check')).toMatchObject({ exit: 0 });
});

test('a node’s key and files are stored encrypted and once, outlast a new key, and are put back', async () => {
  const stop = await configure([OWN], FILES);
  await backUp();
  const stored = await list('vault/ledgers');
  await backUp();
  await writeFile(at('secrets/key'), KEYS.fresh.text);
  expect(await backUp()).toContain('it is not the key of bank-0');
  expect(await list('vault/ledgers')).toEqual(stored);
  const records = stored.filter((name) => /node-files.*json$/.test(name)).map((name) => `vault/ledgers/${name}`);
  expect(records).toHaveLength(2);
  for (const record of records) expect(atob(JSON.parse(await read(record)).data)).toMatch(/^age-encryption/);

  await stop();
  expect(await recover('--datadir', 'new')).toMatchObject({ error: { remedy: expect.stringContaining('--identity') } });
  expect(await recover('--datadir', 'new', '--identity', 'identity.txt')).toMatchObject({ step: { id: 'start-node' } });
  expect(await read('new/keystore/account')).toBe('a wallet');
  expect(await Promise.all((await list('secrets')).map((name) => read(`secrets/${name}`)))).toEqual([
    KEYS.own.text,
    KEYS.fresh.text,
  ]);
  expect((await stat(at('secrets/key'))).mode & 0o077).toBe(0);

  expect(await cli('verify', '--all')).toMatchObject({ exit: 0 });
  const [record = ''] = records;
  const forged = (await read(record)).replace('bank-0', 'bank-9');
  await rm(at(record));
  await writeFile(at(record), forged);
  expect(await cli('verify', '--all')).toMatchObject(failsWith('node-files'));
  expect(await cli('status', '--check')).toMatchObject(failsWith('no backup has secrets/key'));
});

test('a key that only `files` names outlasts a new one too', async () => {
  await configure([OWN], { files: ['secrets'] });
  await backUp();
  await writeFile(at('secrets/peers.json'), '[]');
  expect(await backUp()).not.toContain('not backed up');
  const stored = await list('vault/ledgers');
  await writeFile(at('secrets/key'), KEYS.fresh.text);
  expect(await backUp()).toContain('it had the key of bank-0');
  expect(await list('vault/ledgers')).toEqual(stored);
  await configure([FRESH], { files: ['secrets'], ...FRESH });
  expect(await backUp()).not.toContain('not backed up');
});

test('a key in UTF-16, a volume with a dead link, and a file that Docker has made a folder of, all come back', async () => {
  await writeFile(at('secrets/key'), `\ufeff${KEYS.own.text}`, 'utf16le');
  await writeFile(at('peers.json'), '[]');
  await symlink('gone', at('secrets/old'));
  await mkdir(at('secrets/lost+found'));
  await writeFile(at('secrets/lost+found/#12'), 'debris');
  const stop = await configure([OWN], { ...FILES, files: ['secrets', 'peers.json'] });
  expect(await backUp()).not.toContain('not backed up');
  await stop();
  for (const path of ['secrets', 'peers.json']) await rm(at(path), { recursive: true });
  await mkdir(at('peers.json'));
  expect(await recover('--datadir', 'new', '--identity', 'identity.txt')).toMatchObject({ step: { id: 'start-node' } });
  expect(await list('secrets')).toEqual(['key']);
  expect([await read('secrets/key'), await read('peers.json')]).toEqual([KEYS.own.text, '[]']);
});

test('a link whose target is lost does not keep a file from coming back', async () => {
  await writeFile(at('share/peers.json'), '[]');
  await symlink('share/peers.json', at('peers.json'));
  const stop = await configure([OWN], { ...FILES, files: ['peers.json'] });
  await backUp();
  await stop();
  await rm(at('share'), { recursive: true });

  expect(await recover('--datadir', 'new', '--identity', 'identity.txt')).toMatchObject({ step: { id: 'start-node' } });
  expect(await read('peers.json')).toBe('[]');
});

test('`status --check` passes while another member’s validator is down, but not while the monitor is', async () => {
  const stopMonitor = await configure([OWN], FILES);
  const other = await startFakeEthereumNode({ blocks, head: HEAD });
  await other[Symbol.asyncDispose]();
  const config = JSON.parse(await read('ledgerhold.yaml'));
  config.nodes[0].validators.push({ name: 'bank-1', rpc: other.url });
  await writeFile(at('ledgerhold.yaml'), JSON.stringify(config));
  await backUp();

  expect(await cli('status', '--check')).toMatchObject({ exit: 0, stdout: expect.stringContaining('ECONNREFUSED') });
  await stopMonitor();
  expect(await cli('status', '--check')).toMatchObject({ exit: 3 });
});

test('a node that fails to tell its id does not hide that a file has no backup', async () => {
  await configure([OWN], { ...FILES, files: ['absent.toml'] });
  await backUp();
  const config = await read('ledgerhold.yaml');
  const { rpc } = JSON.parse(config).nodes[0].monitor;
  const proxy = await serve(async (request, response) => {
    const body = await readRequestBody(request);
    if (body.includes('net_enode')) response.writeHead(500).end();
    else response.end(await (await fetch(rpc, { method: 'POST', body })).text());
  });
  servers.use(proxy);
  await writeFile(at('ledgerhold.yaml'), config.replaceAll(rpc, proxy.origin));

  expect(await cli('status', '--check')).toMatchObject({ stdout: expect.stringContaining('NODE_FILES_MISSING') });
});

test('an empty file, an empty folder and the peers in the data directory come back', async () => {
  await writeFile(at('secrets/password'), '');
  await mkdir(at('secrets/plugins'));
  await writeFile(at('data/static-nodes.json'), '["a peer"]');
  const stop = await configure([OWN], { ...FILES, files: ['secrets/password', 'secrets/plugins'] });
  expect(await backUp()).not.toContain('not backed up');
  await stop();
  for (const path of ['secrets', 'data']) await rm(at(path), { recursive: true });

  expect(await recover('--identity', 'identity.txt')).toMatchObject({ step: { id: 'start-node' } });

  expect([await read('secrets/password'), await read('data/static-nodes.json')]).toEqual(['', '["a peer"]']);
  expect(await list('secrets/plugins')).toEqual([]);
});

test('the empty folder that Docker makes for a lost mount does not replace its backup', async () => {
  await configure([OWN], FILES);
  await backUp();
  const stored = await list('vault/ledgers');
  await rm(at('data/keystore/account'));

  expect(await backUp()).toContain('it has become an empty folder');
  expect(await list('vault/ledgers')).toEqual(stored);
});

async function listOutdatedFiles(): Promise<string[]> {
  const { findings } = Object((await cli('status')).json()['assessment']);
  return findings.flatMap(({ problem, level, message }: Record<string, string>) =>
    problem === 'NODE_FILES_OUTDATED' ? `${level} ${message}` : [],
  );
}

test('a stored folder that has outgrown the limit notifies, until a backup stores it again', async () => {
  await configure([OWN], FILES);
  await backUp();
  await writeFile(at('data/keystore/second'), 'another wallet');
  await writeFile(at('data/keystore/debug.log'), Buffer.alloc(2 ** 20));
  await backUp();

  expect(await listOutdatedFiles()).toEqual([
    'notify chain: the backup of data/keystore is outdated: it has more than 1.0 MB',
  ]);
  expect(await cli('status', '--check')).toMatchObject({ exit: 1 });

  await rm(at('data/keystore/debug.log'));
  await backUp();
  expect(await listOutdatedFiles()).toEqual([]);
  expect(await cli('status', '--check')).toMatchObject({ exit: 0 });
});

test('`status` notifies if the last backup could not read a stored file, until the config drops it', async () => {
  await configure([OWN], FILES);
  await backUp();
  await rename(at('data/keystore'), at('data/moved'));
  await backUp();

  expect(await listOutdatedFiles()).toEqual([
    'notify chain: the last backup did not store data/keystore: it cannot be read (ENOENT)',
  ]);

  await configure([OWN], { ...FILES, files: [] });
  expect(await listOutdatedFiles()).toEqual([]);
});

test('`status` notifies if all of a node’s files have vanished, until they are back', async () => {
  await configure([OWN], FILES);
  await backUp();
  for (const folder of ['data', 'secrets']) await rename(at(folder), at(`${folder}.away`));
  await backUp();

  expect(await listOutdatedFiles()).toEqual([
    'notify chain: the last backup did not store secrets/key: it cannot be read (ENOENT), so the node’s other files were skipped too',
  ]);

  for (const folder of ['data', 'secrets']) await rename(at(`${folder}.away`), at(folder));
  await backUp();
  expect(await listOutdatedFiles()).toEqual([]);
});

test('a backup on a machine that never had the node’s files neither raises nor ends their alarm', async () => {
  await configure([OWN], FILES);
  await backUp();
  const config = { ...JSON.parse(await read('ledgerhold.yaml')), vault: { folder: at('vault') } };
  await writeFile(
    at('member/ledgerhold.yaml'),
    JSON.stringify({ ...config, signing: { keyFile: at('signing-key.pem') } }),
  );
  const backUpElsewhere = () => cli('backup', '--slot', `run-${++slots}`, '--config', 'member/ledgerhold.yaml');

  expect(await backUpElsewhere()).toMatchObject({ exit: 0 });
  expect(await listOutdatedFiles()).toEqual([]);

  await rm(at('secrets/key'));
  await backUp();
  await backUpElsewhere();
  expect(await listOutdatedFiles()).toEqual([expect.stringMatching(/^notify .* secrets\/key/)]);
});

async function listKeyAlarms(): Promise<string[]> {
  const { findings } = Object((await cli('status')).json()['assessment']);
  return findings.flatMap(({ problem, level }: Record<string, string>) =>
    problem === 'VALIDATOR_KEY_MISSING' ? level : [],
  );
}

test('a validator whose key has no backup notifies, also while it is down, and its blocks are still backed up', async () => {
  const stop = await configure([OWN, {}]);
  await backUp();

  expect(await listKeyAlarms()).toEqual(['notify']);
  expect(await cli('status', '--check')).toMatchObject(failsWith('restore.keyKeptElsewhere: true'));
  expect(await cli('doctor')).toMatchObject(failsWith('no backup has the key of bank-0'));

  await stop();
  expect(await listKeyAlarms()).toEqual(['notify']);
});

test.each([
  ['is kept elsewhere', OWN, KEPT],
  ['is named', OWN, FILES],
  ['is in a stored folder', OWN, { files: ['secrets'] }],
  ['signs no blocks', FRESH, {}],
])('nobody is asked about a key that %s', async (_, node, restore) => {
  await configure([node], restore);
  await backUp();

  expect(await listKeyAlarms()).toEqual([]);
  expect(await cli('status', '--check')).toMatchObject({ exit: 0 });
});

test('an older file does not pass for the damaged newest one, and the next backup stores it again', async () => {
  await configure([OWN], FILES);
  await backUp();
  await writeFile(at('data/keystore/account'), 'a newer wallet');
  await backUp();
  const newest = (await list('vault/ledgers')).findLast((name) => /node-files.*json$/.test(name));
  await rm(at(`vault/ledgers/${newest}`));
  await writeFile(at(`vault/ledgers/${newest}`), 'damaged');
  await writeFile(at('data/keystore/account'), 'a wallet');
  expect((await cli('status')).stdout).toContain('the backup of data/keystore may be outdated');

  await backUp();

  expect((await cli('status')).stdout).not.toContain('may be outdated');
});

test('without encryption, `doctor` names the peers in the data directory', async () => {
  await writeFile(at('data/static-nodes.json'), '[]');
  await configure([OWN], { datadir: 'data' }, { encryption: 'none' });

  expect((await cli('doctor')).stdout).toContain(`no backup has: ${at('data/static-nodes.json')}`);
});

test('a config that names a node’s key is refused without encryption', async () => {
  await configure([OWN], FILES, { encryption: 'none' });
  expect(await cli('backup')).toMatchObject({ exit: 2, stdout: expect.stringContaining('only stored encrypted') });
});

test('a recovery does not start a node without blocks that a backup has stored meanwhile', async () => {
  const stop = await configure([OWN]);
  await backUp();
  await stop();
  await recover('--datadir', 'new');
  const stopAgain = await configure([{ ...OWN, head: 11 }]);
  await backUp();
  await stopAgain();
  await writeFile(at('new/geth/nodekey'), KEYS.own.text);
  expect(await recover()).toMatchObject({ error: { message: expect.stringContaining('the vault has block 11') } });
});

test('a member gets no key, recovers without a write to its copy, and is asked about a key that is no validator’s', async () => {
  await configure([OWN], FILES);
  await backUp();
  await cli('members', 'add', 'bank-b', '--folder', 'share', '--deliver');
  await cli('deliver');
  const delivered = await list(COPY);
  expect(delivered.filter((name) => /^ledgers|node-(ids|files)/.test(name))).toEqual([]);

  const member = ['--config', 'member/ledgerhold.yaml'];
  await cli('init', ...member, '--vault', COPY, '--public-key', await keys.signer.fingerprint());
  const text = await read('member/ledgerhold.yaml');
  expect(parse(text)).toMatchObject({
    vault: { readOnly: true },
    nodes: [{ client: 'geth', restore: { stateFolder: './state' } }],
  });
  await writeFile(at('member/ledgerhold.yaml'), text.replaceAll(/put-[\w-]+-here(:\d+)?/g, '127.0.0.1:1'));
  expect(await cli('backup', ...member)).toMatchObject({ exit: 5, stdout: expect.stringContaining('VaultReadOnly') });

  // A config that does not say `readOnly`.
  const startAsMember = (node: object) => configure([node], { datadir: 'new' }, { vault: { folder: COPY } });
  await (await startAsMember({}))();
  expect(await recover('--done', 'node-files')).toMatchObject({ step: { id: 'start-node' } });
  await startAsMember({ ...FRESH, head: 11 });
  expect(await recover()).toMatchObject({ step: { id: 'own-identity', state: 'unknown' } });
  await startAsMember({ ...OWN, head: 11 });
  expect(await recover()).toMatchObject({ code: 'RECOVERED' });
  expect(await list(COPY)).toEqual(delivered);

  await configure([{ ...OWN, head: 11 }]);
  await backUp();
  expect(await cli('deliver')).toMatchObject({ exit: 0 });
});

test('a node whose vault is lost starts from a copy before the vault is filled', async () => {
  const stop = await configure([OWN], FILES);
  await backUp();
  await stop();
  await rename(at('vault'), at('copy'));

  const options = ['--vault', 'copy', '--datadir', 'new', '--identity', 'identity.txt'];
  expect(await recover(...options)).toMatchObject({ step: { id: 'start-node' } });
  expect(await list('vault')).not.toContain('chain');

  await configure([{ ...OWN, head: 11 }], FILES);
  expect(await recover(...options)).toMatchObject({ code: 'RECOVERED' });
  expect(await list('vault')).toContain('chain/chain/manifests/00000002.json');
  expect(await cli('verify', '--all')).toMatchObject({ exit: 0 });
});

const describeAccess = async (path: string) => {
  const { uid, gid, mode } = await stat(at(path));
  return `${uid}:${gid} ${(mode & 0o777).toString(8)}`;
};

// Only root can give a file away.
(process.getuid?.() === 0 ? test : test.skip).each(['stored', 'missing'])(
  'owners and modes that are %s come back, or hold the start',
  async (modes) => {
    await mkdir(at('etc'), { mode: 0o755 });
    await writeFile(at('etc/helper'), 'a program', { mode: 0o755 });
    await chown(at('data'), 4242, 4242);
    await chown(at('secrets/key'), 0, 4242);
    await chmod(at('secrets/key'), 0o640);
    const stop = await configure([OWN], { datadir: 'data', keyFile: 'secrets/key', files: ['etc'] });
    await backUp();
    await stop();
    const paths = ['data', 'secrets', 'secrets/key', 'etc', 'etc/helper'];
    const before = await Promise.all(paths.map(describeAccess));
    for (const path of ['data', 'secrets', 'etc']) await rm(at(path), { recursive: true });
    if (modes === 'missing') {
      await rm(at('vault/ledgers/ethereum/node-file-modes'), { recursive: true });
      await mkdir(at('data'));
      await chown(at('data'), 4242, 4242);
    }

    const { step } = await recover('--identity', 'identity.txt');

    const held = { id: 'node-files', detail: expect.stringMatching(/etc\/helper.* give user 4242 no access/) };
    expect(step).toMatchObject(modes === 'stored' ? { id: 'start-node' } : held);
    if (modes === 'stored') expect(await Promise.all(paths.map(describeAccess))).toEqual(before);
  },
);

test('a renamed chain’s dry run finds its old backup, and a folder that cannot take a file', async () => {
  const stop = await configure([OWN, {}], FILES);
  await backUp();
  await stop();
  await writeFile(at('ledgerhold.yaml'), (await read('ledgerhold.yaml')).replace('"name":"chain"', '"name":"renamed"'));
  await rm(at('secrets'), { recursive: true });
  await writeFile(at('secrets'), 'a file in the place of the folder');
  const options = ['--node', 'renamed', '--datadir', 'new', '--identity', 'identity.txt'];

  expect(await recover(...options, '--dry-run')).toMatchObject({ error: { name: 'FileNotWritten' } });

  await rm(at('secrets'));
  expect(await recover(...options)).toMatchObject({ nodes: ['renamed'], step: { id: 'start-node' } });
  expect(await read('secrets/key')).toBe(KEYS.own.text);
});

test('a retired chain is not restored into the config’s other chain', async () => {
  await configure([OWN]);
  await backUp();
  await configure([{ ...OWN, blocks: await buildValidatorBlocks(5) }]);
  await writeFile(at('ledgerhold.yaml'), (await read('ledgerhold.yaml')).replace('"name":"chain"', '"name":"other"'));

  expect(await recover('--node', 'chain', '--datadir', 'new')).toMatchObject({ error: { name: 'UnknownNode' } });
});

test('a lost node does not get the key of another node of its chain, whose backup is newer', async () => {
  const rename = async (name: string) =>
    writeFile(at('ledgerhold.yaml'), (await read('ledgerhold.yaml')).replace('"name":"chain"', `"name":"${name}"`));
  const stop = await configure([OWN, {}], FILES);
  await backUp();
  const config = await read('ledgerhold.yaml');
  await stop();

  await writeFile(at('secrets/key'), KEYS.fresh.text);
  await configure([FRESH, {}], FILES);
  await rename('other');
  await backUp();
  await writeFile(at('ledgerhold.yaml'), config);
  await rm(at('secrets/key'));

  await recover('--node', 'chain', '--datadir', 'new', '--identity', 'identity.txt');

  expect(await read('secrets/key')).toBe(KEYS.own.text);
});
