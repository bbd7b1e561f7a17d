import { randomUUID } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { parse, parseDocument } from 'yaml';
import { isChainNode } from '#config/order.ts';
import { parseConfig } from '#config/parse.ts';
import type { LoadedConfig } from '#features/shared/config.ts';
import { compareWithRunningNode } from '#ledgers/ethereum/restore/compare-node.ts';
import { startFakeEthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { encodeWords, formatProcessList } from '#test/support/chain/process-list.ts';
import { buildValidatorBlocks, KEYS } from '#test/support/chain/validators.ts';
import { runCli } from '#test/support/cli/cli.ts';
import '#test/support/no-pauses.ts';

// A Besu validator whose image has a start script. `docker` prints prepared answers about its process.

const blocks = await buildValidatorBlocks();
const SECRET = randomUUID();

let cwd: string;
let stops: AsyncDisposableStack;
let url: string;
let ownNode: AsyncDisposableStack;

const at = (path: string) => join(cwd, path);
const read = (path: string) => readFileSync(at(path), 'utf8');
const readRestore = () => parse(read('ledgerhold.yaml')).nodes[0].restore;

function write(path: string, text: string): void {
  mkdirSync(dirname(at(path)), { recursive: true });
  writeFileSync(at(path), text, { mode: 0o755 });
}

async function cli(...args: string[]) {
  const { exit, stdout, stderr } = await runCli(args, { cwd, env: { PATH: `${at('bin')}:/usr/bin:/bin` } });
  return { exit, text: (stdout + stderr).replaceAll(/\s+/g, ' ') };
}

function startBesu(args: readonly string[], variables: readonly string[] = []): void {
  const java = ['java', '-Dbesu.home=/opt/besu', 'org.hyperledger.besu.Besu', ...args];
  write('processes', formatProcessList([['bash', '/start.sh'], java], 1000));
  write('process', `/node\n/usr/bin/java\n${encodeWords(variables)}\n`);
}

beforeEach(async () => {
  stops = new AsyncDisposableStack();
  cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-running-node-'));
  stops.defer(() => rmSync(cwd, { recursive: true }));
  ownNode = stops.use(new AsyncDisposableStack());
  ({ url } = ownNode.use(await startFakeEthereumNode({ blocks, dialect: 'besu', nodeId: KEYS.own.id })));

  const volumes = ['data', 'config'].map((name) => ({ type: 'bind', source: at(name), target: `/node/${name}` }));
  const validator = { image: 'besu:1', ports: [{ published: new URL(url).port }], volumes };
  write('compose.yaml', JSON.stringify({ name: 'net', services: { validator } }));
  write('data/key', KEYS.own.text);
  write('config/peers.json', '[]');

  const image = [{ Config: { Entrypoint: ['/start.sh'], Env: ['PATH=/opt/besu/bin'] } }];
  write(
    'bin/docker',
    `#!/bin/sh
    cd '${cwd}'
    for last; do :; done
    case "$*" in
      *exec*Cmdline*) cat processes;;
      *exec*environ*) cat process;;
      *exec*cat*) cat ".\${last#/node}";;
      compose*--services) echo validator;;
      compose\\ config*) cat compose.yaml;;
      image*) echo '${JSON.stringify(image)}';;
      *--entrypoint=id*) echo 'uid=0(root) gid=0(root)';;
      *--entrypoint=cat*) cat "image$last";;
      *silent*--version) ;;
      *besu:23*--version) echo besu/v23.4.1/linux-x86_64;;
      *--version) echo besu/v26.2.0/linux-x86_64;;
    esac`,
  );
});
afterEach(() => stops.disposeAsync());

test('`init` takes the options, the user and the files from the process, and backs up the key', async () => {
  write('config/more', '--static-nodes-file config/peers.json # the others\n');
  startBesu(
    [
      '--data-path=data',
      '@config/more',
      '--ethstats-contact',
      `-x${SECRET}`,
      `--plugin-db-login=${SECRET}`,
      `--privacy-url=http://me:${SECRET}@tessera`,
    ],
    ['BESU_DATA_STORAGE_FORMAT=FOREST', `BESU_ETHSTATS=node:${SECRET}@stats`, `BESU_KEYSTORE_FILE=${SECRET}`],
  );

  const { text } = await cli('init', url);

  expect(text).toContain('--plugin-db-login, --privacy-url');
  expect(text + read('ledgerhold.yaml')).not.toContain(SECRET);
  expect(readRestore()).toEqual({
    storeState: true,
    args: ['--static-nodes-file=/node/config/peers.json', '--data-storage-format=FOREST'],
    container: expect.objectContaining({ user: '1000:1000' }),
    datadir: at('data'),
    keyFile: at('data/key'),
    files: [at('config/peers.json'), at('config/more')],
  });

  await cli('backup');
  await cli('restore', 'key', '--identity', 'identity.txt', '--to', 'restored');
  expect(read('restored')).toBe(KEYS.own.text);
  expect((await cli('doctor', '--verbose')).text).toContain('the restored data would suit the running node');
});

test('the files that only a start script reads are backed up, and `doctor` names those that no backup has', async () => {
  write('config/QBFTgenesis.json', '{}');
  write('data/node.env', 'ROLE=validator');
  write('data/core', 'x'.repeat(2 ** 21));
  startBesu(['--data-path=data', '--static-nodes-file=config/peers.json']);

  const { text } = await cli('init', url);

  expect(readRestore().files).toEqual([at('data/node.env'), at('config')]);
  expect(text).toContain(`mounts what no backup has: ${at('data/core')}`);
  expect((await cli('doctor')).text).not.toContain('reads files that no backup has');

  const config = parseDocument(read('ledgerhold.yaml'));
  config.setIn(['nodes', 0, 'restore', 'files'], [at('config/peers.json')]);
  write('ledgerhold.yaml', config.toString());
  expect((await cli('doctor')).text).toContain(`no backup has: ${at('data/node.env')}, ${at('config')}`);
});

test('`init` and `doctor` leave out the key of another validator, and the folder of a config that is elsewhere', async () => {
  write('config/bank-b/key', KEYS.fresh.text);
  startBesu(['--data-path=data']);
  const config = ['--config', 'config/backup/ledgerhold.yaml'];
  const otherKey = `${at('config/bank-b/key')} (it is the key of another node)`;

  expect((await cli('init', url, ...config)).text).toContain(otherKey);
  expect(parse(read('config/backup/ledgerhold.yaml')).nodes[0].restore.files).toEqual([at('config/peers.json')]);
  expect((await cli('doctor', ...config)).text).toContain(otherKey);
});

test('`init` finds the node’s key among numbered ones, and lists none of the others', async () => {
  rmSync(at('data/key'));
  write('config/nodekey1', KEYS.fresh.text);
  write('config/nodekey2', KEYS.own.text);
  startBesu(['--data-path=data']);

  await cli('init', url);

  expect(readRestore()).toMatchObject({ keyFile: at('config/nodekey2'), files: [at('config/peers.json')] });
});

/** Backs up a node whose start script is mounted and copies the key, and loses its folders. Its recovery ends at the import. */
async function loseNode(): Promise<() => ReturnType<typeof cli>> {
  write('config/start.sh', '#!/bin/sh\n');
  write('config/nodekey', KEYS.own.text);
  startBesu(['--data-path=data', '--static-nodes-file=config/peers.json']);
  chmodSync(at('config/start.sh'), 0o755);
  chmodSync(at('config/peers.json'), 0o640);
  await cli('init', url);
  await cli('backup');

  await ownNode.disposeAsync();
  for (const folder of ['data', 'config']) rmSync(at(folder), { recursive: true });
  write('genesis.json', '{"config":{}}');
  const config = parseDocument(read('ledgerhold.yaml'));
  config.setIn(['nodes', 0, 'restore', 'genesis'], 'genesis.json');
  config.setIn(['nodes', 0, 'restore', 'container', 'user'], `${process.getuid?.()}:${process.getgid?.()}`);
  write('ledgerhold.yaml', config.toString());

  return () => cli('restore', 'run', '--fenced', '--identity', 'identity.txt', '--done', 'find-survivors');
}

test('a mounted script comes back executable, and no copy of the key comes back before the blocks', async () => {
  const recover = await loseNode();

  expect((await recover()).text).toContain('Import the blocks');

  expect(statSync(at('config/start.sh')).mode & 0o777).toBe(0o755);
  expect(statSync(at('config/peers.json')).mode & 0o777).toBe(0o640);
  expect(existsSync(at('config/nodekey'))).toBe(false);
});

test('a recovery refuses an image that is newer than that of the node’s service', async () => {
  const recover = await loseNode();
  write('compose.yaml', read('compose.yaml').replace('besu:1', 'besu:23'));

  expect((await recover()).text).toContain('Set `restore.container.image: besu:23`');
  expect(existsSync(at('data'))).toBe(false);
});

test('`init` advises no volume that would hide the client', async () => {
  const java = ['java', '-Dbesu.home=/srv/besu/26.2.0', 'org.hyperledger.besu.Besu', '--data-path=/srv/besu'];
  startBesu([]);
  write('processes', formatProcessList([java], 1000));

  expect((await cli('init', url)).text).toContain(`Add \`- ${at('validator-data')}:/data\``);
});

test('a service that mounts only parts of its data directory must also mount Besu’s metadata', async () => {
  const mount = (...names: string[]) => {
    const volumes = names.map((name) => ({ type: 'bind', source: at(`host/${name}`), target: `/node/${name}` }));
    const validator = { image: 'besu:1', ports: [{ published: new URL(url).port }], volumes };
    write('compose.yaml', JSON.stringify({ name: 'net', services: { validator } }));
  };
  write('host/database/LOCK', '');
  write('host/keys/key', KEYS.own.text);
  mount('database', 'keys');
  startBesu(['--data-path=/node', '--node-private-key-file=keys/key']);
  const advice = `Add \`- ${at('host/DATABASE_METADATA.json')}:/node/DATABASE_METADATA.json\``;

  expect((await cli('init', url)).text).toContain(advice);
  expect(readRestore().datadir).toBe(at('host'));
  expect(await compare({})).toEqual(differs(advice));

  mount('database', 'keys', 'DATABASE_METADATA.json');
  expect(await compare({})).toEqual(SUITS);
});

test('the options of a config file that only the container has go into the config', async () => {
  write('made.toml', 'data-path="data"\ndata-storage-format="FOREST"\nrpc-http-enabled=true\n');
  startBesu(['--config-file=made.toml']);

  await cli('init', url);

  expect(readRestore()).toMatchObject({ args: ['--data-storage-format=FOREST'], datadir: at('data') });
});

test.each([
  ['the process is not seen', () => {}, 'cannot be asked'],
  ['its config file is not TOML', () => startBesu(['--config-file=config/peers.json']), 'cannot be read as TOML'],
])('if %s, `init` guesses nothing, but still finds the key', async (_, start, cause) => {
  start();

  const { text } = await cli('init', url);

  expect(text).toMatch(new RegExp(`${cause}.*Fill in .restore.datadir.*restore.args`));
  expect(readRestore().datadir).toBeUndefined();
  expect(readRestore().keyFile).toBe(at('data/key'));
});

test.each<[string[], unknown, string]>([
  [['args'], ['--data-storage-format=BONSAI'], 'Write --data-storage-format=FOREST in `restore.args`'],
  [['container', 'user'], 'root', 'Set `restore.container.user: "1000:1000"`'],
  [['datadir'], 'config', 'keeps its data in /node/data'],
])('`doctor` fails if %j is %j', async (key, value, advice) => {
  startBesu(['--data-path=data', '--profile=ENTERPRISE']);
  await cli('init', url);
  const config = parseDocument(read('ledgerhold.yaml'));
  config.setIn(['nodes', 0, 'restore', ...key], value);
  write('ledgerhold.yaml', config.toString());

  expect(await cli('doctor')).toEqual({ exit: 1, text: expect.stringContaining(advice) });

  rmSync(at('processes'));
  expect((await cli('doctor')).text).toContain('was not compared with the running node');
  expect(await cli('backup')).toMatchObject({ exit: 0 });
});

/** Compares the running node with the config of `init`, in whose `restore` these keys are changed. */
async function compare(changes: Readonly<Record<string, unknown>>) {
  const config = parseDocument(read('ledgerhold.yaml'));
  for (const [key, value] of Object.entries(changes)) config.setIn(['nodes', 0, 'restore', ...key.split('.')], value);

  const loaded = { config: parseConfig('', config.toString()), path: (path) => resolve(cwd, path) } as LoadedConfig;
  const asker = { childEnv: { PATH: `${at('bin')}:/usr/bin:/bin` }, signal: AbortSignal.any([]) };
  const [node] = loaded.config.nodes.filter(isChainNode);
  const comparison = node && (await compareWithRunningNode(loaded, asker, node));

  return {
    differences: comparison?.differences.map(({ text, remedy }) => `${text}. ${remedy}`),
    unchecked: comparison?.unchecked.map(({ text }) => text),
  };
}

const SUITS = { differences: [], unchecked: [] };
const differs = (text: string) => ({ differences: [expect.stringContaining(text)], unchecked: [] });
const isUnchecked = (text: string) => ({ differences: [], unchecked: [expect.stringContaining(text)] });

const FOREST = '--data-storage-format=FOREST';
const BONSAI = '--data-storage-format=BONSAI';

test('the options of an import count from every file that it reads', async () => {
  write('image/etc/besu.toml', 'data-storage-format="FOREST"\n');
  write('config/more', `${FOREST}\n`);
  startBesu(['--data-path=data', FOREST]);
  await cli('init', url);

  expect(await compare({ args: ['--config-file=/etc/besu.toml'] })).toEqual(SUITS);
  expect(await compare({ args: ['@/node/config/more'] })).toEqual(SUITS);
  expect(await compare({ args: ['--config-file=/node/config/closed.toml'] })).toEqual(isUnchecked('closed.toml'));

  startBesu(['--data-path=data']);
  expect(await compare({ args: ['--config-file=/etc/besu.toml'] })).toEqual(differs(`Write ${BONSAI}`));
});

test('the default storage format is that of each side’s version of Besu', async () => {
  startBesu(['--data-path=data']);
  await cli('init', url);
  const old = { 'container.image': 'besu:23' };

  expect(await compare(old)).toEqual(differs(`Write ${BONSAI}`));

  write('compose.yaml', read('compose.yaml').replace('besu:1', 'besu:23'));
  expect(await compare({ ...old, args: [FOREST] })).toEqual(SUITS);

  startBesu(['--data-path=data', BONSAI]);
  expect(await compare(old)).toEqual(differs(`Write ${BONSAI}`));
});

test('the image of a restore may be older than the node’s, but not newer', async () => {
  startBesu(['--data-path=data', FOREST]);
  await cli('init', url);

  expect(await compare({ 'container.image': 'besu:23' })).toEqual(SUITS);

  write('compose.yaml', read('compose.yaml').replace('besu:1', 'besu:23'));
  expect(await compare({})).toEqual(differs('with 26.2.0. Set `restore.container.image: besu:23`'));
  expect(await compare({ 'container.image': 'silent' })).toEqual(isUnchecked('silent does not tell its version'));
});

test('a genesis suits the node unless it has other rules for new blocks', async () => {
  startBesu(['--data-path=data']);
  await cli('init', url);
  startBesu(['--data-path=data', '--genesis-file=config/genesis.json']);

  const rules = { chainid: 1, londonBlock: 9, qbft: { blockperiodseconds: 5 } };
  write('config/genesis.json', JSON.stringify({ config: rules }));
  const compareWith = (changes: object) => {
    write('own.json', JSON.stringify({ config: { ...rules, ...changes } }));
    return compare({ genesis: 'own.json' });
  };
  const transitions = { qbft: [{ block: 70, blockperiodseconds: 5 }] };

  expect(await compareWith({ qbft: { blockPeriodSeconds: '5' } })).toEqual(SUITS);
  expect(await compareWith({ londonBlock: 0 })).toEqual(differs('differs from own.json in londonblock.'));
  expect(await compareWith({ qbft: { blockperiodseconds: 2 } })).toEqual(differs('in qbft.'));
  expect(await compareWith({ transitions: { qbft: [{ block: 70, blockreward: 1 }] } })).toEqual(differs('in qbft.'));
  // As `restore plan` corrects a period that was raised in place.
  expect(await compareWith({ qbft: { blockperiodseconds: 2 }, transitions })).toEqual(isUnchecked('transitions'));
});

test('geth’s folder for old blocks must be the one that the node’s service mounts', async () => {
  startBesu(['--data-path=data']);
  await cli('init', url);
  write('ledgerhold.yaml', read('ledgerhold.yaml').replace('client: besu', 'client: geth'));
  const args = ['--datadir.ancient=/node/config/ancient'];
  write('processes', formatProcessList([['geth', '--datadir=data', ...args]], 1000));

  expect(await compare({ args })).toEqual(SUITS);
  for (const mounts of [{}, { '/node/config': at('former') }])
    expect(await compare({ args, 'container.mounts': mounts })).toEqual(differs(at('config/ancient')));
});

test('a node that runs as root can read the files of any user', async () => {
  startBesu(['--data-path=data']);
  await cli('init', url);
  write('processes', formatProcessList([['besu', '--data-path=data']], 0));

  expect(await compare({ 'container.user': '1000:1000' })).toEqual(SUITS);
});
