import { appendFile, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { Assessment } from '#core/checks/findings.ts';
import { formatCopyRemedy } from '#core/sets/ledger-copies.ts';
import { readAllCopies, readCopies } from '#protocols/multichain/health/copies.ts';
import { OUTSIDE_PARTS } from '#protocols/multichain/multichain.ts';
import { createWalletRpc } from '#protocols/multichain/rpc.ts';
import { makeNetwork } from '../../fakes/multichain/network.ts';
import { type MockMultiChainNode, startNode } from '../../fakes/multichain/node.ts';
import { runCli } from '../../support/cli/cli.ts';
import { serveTcp } from '../../support/loopback.ts';
import {
  buildNodeConfig,
  createFetchPorts,
  password,
  startNodeWithAllKeys,
} from '../../support/multichain/multichain.ts';
import { expectSameSteps } from '../../support/restore/step-lists.ts';

const network = makeNetwork(2);
network.chain.height = 59;
/** Only ever reported by the mock: nothing connects to it. */
const REMOTE = { addr: '198.51.100.7:6447', addrlocal: '198.51.100.1:50000', handshake: 'peer', synced_headers: 59 };

let answers: { peers: object[]; items: object[]; transactions: object[] };
let master: MockMultiChainNode;
let cwd = '';
beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-copies-'));
  answers = { peers: [REMOTE], items: [], transactions: [] };
  master = await startNodeWithAllKeys(network, {
    also: {
      getpeerinfo: () => answers.peers,
      liststreamitems: (_, __, count, start) => answers.items.slice(Number(start)).slice(0, Number(count)),
      listwallettransactions: (count, skip) => answers.transactions.slice(Number(skip)).slice(0, Number(count)),
    },
  });
});
afterEach(async () => {
  await master[Symbol.asyncDispose]();
  await rm(cwd, { recursive: true });
});

async function readStates(peer?: MockMultiChainNode): Promise<Record<string, string>> {
  const node = buildNodeConfig(
    master.origin,
    peer && { peers: [{ rpc: peer.origin, auth: { password: { env: 'P' } } }] },
  );
  const ports = createFetchPorts([]);
  const copies = await readAllCopies(node, await createWalletRpc(node, ports), ports);
  return Object.fromEntries(copies.map(({ part, state }) => [part, state]));
}

const startPeer = (height: number) =>
  startNode({
    chain: { ...network.chain, height },
    password,
    also: { getruntimeparams: () => ({ handshakelocal: 'peer' }) },
  });

test.each([
  ['missing', 'no peer', []],
  ['missing', 'a peer on loopback', [{ ...REMOTE, addr: '127.0.0.1:6447' }]],
  ['missing', 'a peer at the node’s own address', [{ ...REMOTE, addr: '198.51.100.1:6447' }]],
  ['unconfirmed', 'a peer that has announced only old blocks', [{ ...REMOTE, synced_headers: 42 }]],
  ['elsewhere', 'a level peer on another machine', [REMOTE]],
])('the copy of a MultiChain chain is %s with %s', async (chain, _, peers) => {
  answers.peers = peers;
  expect(await readStates()).toMatchObject({ chain });
});

test.each([
  [45, 'missing'],
  [58, 'elsewhere'],
])('a configured MultiChain peer is asked for its blocks: at %i of 59, the copy is %s', async (height, chain) => {
  answers.peers = [{ ...REMOTE, synced_headers: 42 }];
  await using peer = await startPeer(height);
  expect(await readStates(peer)).toMatchObject({ chain });
});

test.each(['amid 600 other items', 'published without subscribing'])(
  'an off-chain item %s counts as lost until a peer on another machine subscribes',
  async (how) => {
    const items = Array.from({ length: 601 }, (_, at) => ({ name: 'orders', offchain: at === 300 }));
    if (how.startsWith('amid')) {
      master.answer('subscribe', ['orders']);
      answers.items = items;
    } else answers.transactions = items.map((item) => ({ items: [item] }));
    await using peer = await startPeer(59);
    expect(await readStates(peer)).toMatchObject({ 'off-chain-items': 'missing' });
    peer.answer('subscribe', ['orders']);
    expect(await readStates(peer)).toMatchObject({ 'off-chain-items': 'elsewhere' });
    answers.peers = [{ ...REMOTE, addr: '127.0.0.1:6447' }];
    expect(await readStates(peer)).toMatchObject({ 'off-chain-items': 'missing' });
  },
);

test('peers that a backup on AWS cannot ask are named, and count as no copy of an off-chain item', async () => {
  answers.transactions = [{ items: [{ name: 'orders', offchain: true }] }];
  const node = { ...buildNodeConfig(master.origin), hasUnaskedPeers: true };
  const ports = createFetchPorts([]);

  const [, items] = await readAllCopies(node, await createWalletRpc(node, ports), ports);

  expect(items).toMatchObject({ state: 'missing', text: expect.stringContaining('cannot ask its peers') });
  expect(formatCopyRemedy('off-chain-items', OUTSIDE_PARTS['off-chain-items'], items?.cause)).toContain(
    'from your own machine',
  );
});

test('a MultiChain node that restarts has not lost its chain, if the backups of another node have it', async () => {
  await using restarting = await serveTcp((socket) => socket.destroy());
  const node = buildNodeConfig(`http://127.0.0.1:${restarting.port}`);
  const stored = buildNodeConfig(master.origin, {
    name: 'replica',
    state: { folder: cwd, stop: 'true', start: 'true' },
  });
  expect(await readCopies(node, createFetchPorts([]), [node, stored])).toEqual([
    { part: 'chain', state: 'unconfirmed', text: expect.stringContaining('the backups of replica') },
  ]);
});

const cli = (...args: string[]) => runCli([...args, '--json'], { cwd });

async function writeNodeFolder(name: string, secret = password): Promise<void> {
  const folder = join(cwd, 'data', name);
  await mkdir(folder, { recursive: true });
  await writeFile(join(folder, 'params.dat'), `default-rpc-port = ${new URL(master.origin).port}   # a comment\n`);
  await writeFile(join(folder, 'multichain.conf'), `rpcuser=multichainrpc\r\nrpcpassword = ${secret}\r\n`);
}

test('a MultiChain node that `init` found is restorable until a backup sees it without a peer', async () => {
  const ask = async (...args: string[]) => {
    const { exit, json } = await cli('status', '--check', ...args);
    return [exit, Assessment.parse(json()['assessment']).recovery[0]?.restorable];
  };
  await writeNodeFolder('chain-1');
  expect((await cli('init', 'data')).json()).toMatchObject({
    found: [{ node: 'chain-1' }],
    placeholderLines: [],
    unit: join(cwd, 'ledgerhold.service'),
    page: join(cwd, 'ledgerhold-recovery.txt'),
  });
  await cli('backup', '--slot', 'first');
  expect(await ask()).toEqual([0, 'yes']);
  answers.peers = [];
  expect(await ask()).toEqual([0, 'yes']);
  expect((await cli('backup', '--slot', 'alone')).stdout).toContain('acceptLoss: [chain]');
  expect(await ask()).toEqual([1, 'no']);
  const vaultOnly = ['--vault', 'vault', '--public-key', 'public-key.pem'];
  expect(await ask(...vaultOnly)).toEqual([1, 'no']);

  const file = join(cwd, 'ledgerhold.yaml');
  await writeFile(file, (await readFile(file, 'utf8')).replace('    blockchain:', '    acceptLoss: [chain]\n$&'));
  expect(await ask()).toEqual([0, 'yes']);
  await cli('backup', '--slot', 'accepted');
  expect(await ask(...vaultOnly)).toEqual([0, 'yes']);
});

test('a silent MultiChain peer is named, and counts for off-chain items only if it had them at an earlier backup', async () => {
  let isAllowed = false;
  await using peer = await startNode({
    chain: network.chain,
    password,
    also: { getruntimeparams: () => (isAllowed ? { handshakelocal: 'peer' } : 'forbidden') },
  });
  let slot = 0;
  const backUp = async (answersNow: boolean) => {
    isAllowed = answersNow;
    slot += 1;
    expect((await cli('backup', '--slot', `slot-${slot}`)).exit).toBe(0);
    return Assessment.parse((await cli('status')).json()['assessment']).recovery[0]?.restorable;
  };

  await writeNodeFolder('chain-1');
  await cli('init', 'data');
  await writeFile(join(cwd, 'peer-password'), password, { mode: 0o600 });
  const file = join(cwd, 'ledgerhold.yaml');
  const peers = JSON.stringify([{ rpc: peer.origin, auth: { password: { file: './peer-password' } } }]);
  await writeFile(file, (await readFile(file, 'utf8')).replace('    blockchain:', `    peers: ${peers}\n$&`));

  expect(await backUp(false)).toBe('yes');
  expect((await cli('doctor')).stdout).toMatch(
    new RegExp(`peer ${new URL(peer.origin).host} cannot be asked.*rpcallowip`),
  );

  master.answer('subscribe', ['orders']);
  answers.items = [{ offchain: true }];
  expect([await backUp(false), await backUp(true), await backUp(false)]).toEqual(['no', 'no', 'no']);

  peer.answer('subscribe', ['orders']);
  expect([await backUp(true), await backUp(false), await backUp(false)]).toEqual(['yes', 'yes', 'yes']);
});

test.each([
  ['an empty user', 'rpcuser=\nrpcpassword=PASSWORD\nrpcport=PORT\n'],
  ['no user', 'rpcpassword=PASSWORD\nrpcport=PORT\n'],
  ['hyphens and underscores in its names', 'rpc_password=PASSWORD\n-rpc-port=PORT\n'],
  ['options after a line at which MultiChain stops', 'rpcpassword=PASSWORD\nrpcport=PORT\ndaemon\nrpcuser=unread\n'],
])('a MultiChain node whose multichain.conf has %s is found and backed up', async (_, conf) => {
  await using node = await startNodeWithAllKeys(network, { user: '' });
  await writeNodeFolder('chain-1');
  const text = conf.replace('PASSWORD', password).replace('PORT', new URL(node.origin).port);
  await writeFile(join(cwd, 'data/chain-1/multichain.conf'), text);

  expect(await cli('init', 'data')).toMatchObject({ exit: 0 });
  expect((await cli('backup')).json()).toMatchObject({ code: 'SEALED' });
});

test.each(['"6446"', '', '70000'])('`init` names rpcport=%s as the cause, unless it gets the address', async (port) => {
  await writeNodeFolder('chain-1');
  await appendFile(join(cwd, 'data/chain-1/multichain.conf'), `rpcport=${port}\n`);

  expect((await cli('init', 'data')).json()).toMatchObject({
    code: 'NODE_NOT_FOUND',
    error: { message: expect.stringContaining(`rpcport=${port}`), remedy: expect.stringContaining('without quotes') },
  });
  expect(await cli('init', 'data', master.origin)).toMatchObject({ exit: 0 });
});

test('`init` names a byte order mark, with which the node has not read its user', async () => {
  await using node = await startNodeWithAllKeys(network, { user: '' });
  await writeNodeFolder('chain-1');
  await writeFile(join(cwd, 'data/chain-1/multichain.conf'), `\uFEFFrpcuser=me\nrpcpassword=${password}\n`);

  expect((await cli('init', 'data', node.origin)).json()).toMatchObject({
    error: { remedy: expect.stringContaining('byte order mark') },
  });
});

test('`serve` does not ask for a password file if the node’s folder has the password', async () => {
  await writeNodeFolder('chain-1');
  await cli('init', 'data');
  await rm(join(cwd, 'ledgerhold-secrets'), { recursive: true });

  const { stdout, stderr } = await cli('serve', '--once');
  expect(stdout + stderr).toContain('chain-1/1');
  expect(stdout + stderr).not.toContain('auth.password');
});

test('the plan, the runbook and `restore check` of a MultiChain node have the same steps', async () => {
  await writeNodeFolder('chain-1');
  await cli('init', 'data');
  await cli('backup');
  expect(await expectSameSteps((...args) => runCli(args, { cwd }), join(cwd, 'plan'))).toContain('catch-up');
});

test.each([
  ['./nowhere', /has no Core Lightning or MultiChain node/],
  ['data', /has several nodes/],
  ['data/other', /does not answer/],
])('`init %s` writes no config, and says why', async (folder, message) => {
  await writeNodeFolder('chain-1');
  await writeNodeFolder('other', 'outdated');
  expect((await cli('init', folder)).json()).toMatchObject({
    code: 'NODE_NOT_FOUND',
    error: { message: expect.stringMatching(message) },
  });
  await expect(readFile(join(cwd, 'ledgerhold.yaml'))).rejects.toThrow('ENOENT');
});
