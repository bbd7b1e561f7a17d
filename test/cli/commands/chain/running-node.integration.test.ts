import { randomUUID } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { parse, parseDocument } from 'yaml';
import { isChainNode } from '../../../../src/config/order.ts';
import { parseConfig } from '../../../../src/config/parse.ts';
import { compareWithRunningNode } from '../../../../src/features/restore/ledgers/chain/compare-node.ts';
import type { LoadedConfig } from '../../../../src/features/shared/config.ts';
import { startFakeEthereumNode } from '../../../fakes/chain/ethereum-node.ts';
import { encodeWords, formatProcessList } from '../../../support/chain/process-list.ts';
import { buildValidatorBlocks, KEYS } from '../../../support/chain/validators.ts';
import { runCli } from '../../../support/cli/cli.ts';
import '../../../support/no-pauses.ts';

// A Besu validator whose image has a start script. `docker` prints prepared answers about its process.

const blocks = await buildValidatorBlocks();
const SECRET = randomUUID();

let cwd: string;
let stops: AsyncDisposableStack;
let url: string;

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
  ({ url } = stops.use(await startFakeEthereumNode({ blocks, dialect: 'besu', nodeId: KEYS.own.id })));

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
