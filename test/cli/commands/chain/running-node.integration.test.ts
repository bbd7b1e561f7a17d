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
    esac`,
  );
});
afterEach(() => stops.disposeAsync());

test('`init` takes the options, the user and the files from the process, and backs up the key', async () => {
  write('config/more', '--static-nodes-file config/peers.json # the others\n');
  startBesu(
    ['--data-path=data', '@config/more', `--plugin-db-login=${SECRET}`, `--privacy-url=http://me:${SECRET}@tessera`],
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

test('a genesis with other rules than the node’s does not suit it', async () => {
  startBesu(['--data-path=data']);
  await cli('init', url);
  write('own.json', '{ "config": { "chainId": 1, "londonBlock": 0 } }');
  write('config/genesis.json', '{ "config": { "chainid": 1, "londonBlock": 9 } }');
  write('ledgerhold.yaml', read('ledgerhold.yaml').replace('storeState: true', 'genesis: own.json'));
  startBesu(['--data-path=data', '--genesis-file=config/genesis.json']);

  const loaded = {
    config: parseConfig('', read('ledgerhold.yaml')),
    path: (path) => resolve(cwd, path),
  } as LoadedConfig;
  const asker = { childEnv: { PATH: `${at('bin')}:/usr/bin:/bin` }, signal: AbortSignal.any([]) };
  const [node] = loaded.config.nodes.filter(isChainNode);

  expect(node && (await compareWithRunningNode(loaded, asker, node))).toMatchObject({
    differences: [{ text: expect.stringMatching(/differs from own.json in londonblock$/) }],
  });
});
