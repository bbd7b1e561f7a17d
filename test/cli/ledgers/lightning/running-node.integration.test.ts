import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createConnection, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { REQUIRED_OPTION } from '#core/replication/lightning-option.ts';
import { connectReplica, type ReplicaOptions } from '#ledgers/lightning/replication/connect.ts';
import { computePublicKeyPin, generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import { writeSettings } from '#ledgers/lightning/replication/plugin/settings.ts';
import { findContainerProblem } from '#ledgers/lightning/replication/use-cases/container.ts';
import { findSpoolOrReplicaFault } from '#ledgers/lightning/replication/use-cases/faults.ts';
import { PLUGIN_LINE } from '#ledgers/lightning/replication/use-cases/setup.ts';
import { PLUGIN } from '#test/fakes/lightning/plugin-process.ts';
import { startReplica } from '#test/fakes/lightning/replica.ts';
import { runCli } from '#test/support/cli/cli.ts';

let home: string;
let folder: string;
let connection: ReplicaOptions;
let stack: AsyncDisposableStack;

beforeEach(async () => {
  stack = new AsyncDisposableStack();
  home = mkdtempSync(join(tmpdir(), 'ledgerhold-node-'));
  stack.defer(() => rmSync(home, { recursive: true }));
  folder = join(home, '.lightning/bitcoin');
  mkdirSync(folder, { recursive: true });

  const key = generatePrivateKey();
  const nodeKey = generatePrivateKey();
  const replica = await startReplica({ folder: join(home, 'replica'), key, nodeKey });
  stack.defer(() => replica.close());
  const address = { host: '127.0.0.1', port: replica.port, pin: computePublicKeyPin(key) };
  const node = { node: 'alice', key: nodeKey, lease: 1 };
  connection = { ...address, ...node };
  await writeSettings(folder, { ...node, replica: address });
});
afterEach(async () => {
  jest.restoreAllMocks();
  await stack.disposeAsync();
});

const lightning = (...args: string[]) =>
  runCli(['lightning', ...args], { cwd: home, env: { HOME: home, PATH: dirname(process.execPath) } });

const listConfigLines = () => readFileSync(join(folder, 'config'), 'utf8').match(/^[^#\n].*/gm);

function writePlugin(script: string): string {
  const plugin = join(home, 'ledgerhold-lightning-plugin');
  writeFileSync(plugin, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return plugin;
}

const answer = (options: readonly object[]) =>
  `echo '${JSON.stringify({ id: 'check', result: { subscriptions: ['shutdown'], options } })}'`;

test.each([
  ['0.12.0', []],
  ['0.13.0', [{ name: REQUIRED_OPTION }]],
])('`lightning setup --install` replaces the plugin of %s at another path', async (_, options) => {
  writeFileSync(join(folder, 'config'), `important-plugin=${writePlugin(answer(options))}\n`);
  await lightning('setup', '--install');
  expect(listConfigLines()?.filter((line) => line !== REQUIRED_OPTION)).toEqual([PLUGIN_LINE]);
});

test('`lightning setup --install` keeps a wrapper of this release’s plugin', async () => {
  const line = `important-plugin=${writePlugin(`exec node ${PLUGIN}`)}`;
  writeFileSync(join(folder, 'config'), `${line}\n`);
  expect(await lightning('setup', '--install')).toMatchObject({ exit: 0 });
  expect(listConfigLines()).toEqual([line, REQUIRED_OPTION]);
});

test('`lightning setup --install` refuses an older plugin on the command line', async () => {
  const { exit, stderr } = await lightning('setup', '--install', '--', `--important-plugin=${writePlugin(answer([]))}`);
  expect({ exit, stderr }).toEqual({ exit: 2, stderr: expect.stringContaining('command line') });
});

test('`lightning setup --stop` does not stop a node that knows its folder by the path of a container', async () => {
  const methods: string[] = [];
  const result = { configs: { 'lightning-dir': { value_str: join(home, 'inside'), source: 'cmdline' } } };
  const node = createServer((socket) =>
    socket
      .on('error', () => {})
      .on('data', (request) => {
        methods.push(JSON.parse(String(request)).method);
        socket.end(`${JSON.stringify({ result })}\n\n`);
      }),
  );
  await once(node.listen(join(folder, 'lightning-rpc')), 'listening');
  const whileRunning = await lightning('setup', '--stop');
  await node[Symbol.asyncDispose]();

  const refusal = { exit: 2, stderr: expect.stringContaining('container') };
  expect(whileRunning).toMatchObject(refusal);
  expect(methods).toEqual(['listconfigs']);
  // Stopping it by hand does not help.
  expect(await lightning('setup', '--install')).toMatchObject(refusal);
});

const testWithMounts = spawnSync('unshare', ['--mount', 'true']).status === 0 ? test : test.skip;

testWithMounts.each([
  ['lack the plugin is in a container', 'mount -t tmpfs none "$1"', 'UsageError'],
  ['have the plugin can start it', 'true', undefined],
])('a lightningd whose own mounts %s (needs the right to mount)', async (_, mount, problem) => {
  const plugin = join(mkdtempSync(join(home, 'package-')), 'plugin');
  writeFileSync(plugin, '');
  const script = `${mount} && printf lightningd > /proc/$$/comm && echo ready && read line`;
  const node = spawn('unshare', ['--mount', 'sh', '-c', script, 'sh', dirname(plugin)], { cwd: folder });
  stack.defer(() => void node.stdin.end());
  await once(node.stdout, 'data');

  expect((await findContainerProblem(folder, plugin))?.name).toBe(problem);
});

async function connectAsPlugin(): Promise<void> {
  await stack.use(await connectReplica(connection)).append({ version: 1, statements: ['SELECT 1'] });
}

test('`lightning status` and the checks fail while a connected node does not answer', async () => {
  await connectAsPlugin();
  expect(await lightning('status')).toMatchObject({ exit: 0 });

  const node = stack.use(createServer((socket) => socket.on('error', () => {}).resume()));
  await once(node.listen(join(folder, 'lightning-rpc')), 'listening');
  const timeout = AbortSignal.timeout.bind(AbortSignal);
  jest.spyOn(AbortSignal, 'timeout').mockImplementation((ms) => timeout(ms === 10_000 ? 100 : ms));

  const { exit, json } = await lightning('status', '--json');
  expect({ exit, code: json()['code'] }).toEqual({ exit: 1, code: 'NODE_HELD' });
  expect(await findSpoolOrReplicaFault(folder)).toMatchObject({ code: 'NODE_HELD' });
});

test('a node still counts as held when the queue of its socket is full', async () => {
  await connectAsPlugin();
  const listen = `require('net').createServer().listen({ path: 'lightning-rpc', backlog: 1 }, () => {
    fs.writeSync(1, 'ready');
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  })`;
  const node = spawn(process.execPath, ['-e', listen], { cwd: folder });
  stack.defer(() => void node.kill('SIGKILL'));
  await once(node.stdout, 'data');

  const connect = async () => {
    const socket = createConnection(join(folder, 'lightning-rpc'));
    await once(socket, 'connect');
    socket.destroy();
  };
  await connect();
  await connect();
  await expect(connect()).rejects.toMatchObject({ code: 'EAGAIN' });

  expect(await findSpoolOrReplicaFault(folder)).toMatchObject({ code: 'NODE_HELD' });
});
