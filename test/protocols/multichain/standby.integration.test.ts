import { randomBytes, randomUUID } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { isUnencryptedRemoteUrl } from '#protocols/multichain/endpoint.ts';
import { deriveKey } from '../../fakes/multichain/codec.ts';
import { makeNetwork, type Network } from '../../fakes/multichain/network.ts';
import { type MockMultiChainNode, startNode } from '../../fakes/multichain/node.ts';
import { runCli } from '../../support/cli/cli.ts';
import { startNodeWithAllKeys } from '../../support/multichain/multichain.ts';
import '../../support/no-pauses.ts';
import { createSecretFinder, readAllFiles } from '../../support/secret-finder.ts';

const password = randomUUID();
const auth = 'auth: { password: { env: RPC_PASSWORD } }';

test.each([
  ['http://127.0.0.1:6450', false],
  ['https://standby.example.com', false],
  ['http://standby.example.com:6450', true],
  ['http://10.0.0.7:6450', true],
])('the MultiChain standby URL %s counts as insecure only if it is remote and unencrypted', (url, is) =>
  expect(isUnencryptedRemoteUrl(url)).toBe(is),
);

describe('a standby with the keys of its master', () => {
  let cwd = '';
  let network: Network;
  let master: MockMultiChainNode;
  let standby: MockMultiChainNode;
  const cli = (...args: string[]) => runCli(args, { cwd, env: { RPC_PASSWORD: password } });
  const sync = async () => (await cli('multichain', 'sync-standby', '--json')).json();
  const config = (more: string) =>
    writeFile(
      join(cwd, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - { name: master, protocol: multichain, blockchain: chain-1, rpc: '${master.origin}', ${auth}${more} }
`,
    );

  beforeEach(async () => {
    cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-standby-'));
    network = makeNetwork(12);
    master = await startNodeWithAllKeys(network, { password });
    standby = await startNode({ chain: network.chain, password });
    const own = deriveKey(randomBytes(32), network.chain.parameters);
    standby.put({ address: own.address, key: own, label: '' });
    const [one, two] = network.keys;
    master.answer('importaddress', deriveKey(randomBytes(32), network.chain.parameters).address, 'customers', true);
    master.answer('addmultisigaddress', 2, [one?.address, two?.address]);
    await config(`, standby: { rpc: '${standby.origin}', ${auth} }`);
  });
  afterEach(async () => {
    for (const node of [master, standby]) await node[Symbol.asyncDispose]();
    await rm(cwd, { recursive: true, force: true });
  });

  const ownedBy = (node: MockMultiChainNode) =>
    (node.answer('getaddresses', true) as { address: string; ismine: boolean }[]).flatMap(({ address, ismine }) =>
      ismine ? [address] : [],
    );

  test('each sync copies new wallet keys to the MultiChain standby, which then shows the same balances', async () => {
    standby.answer('pause', 'mining');
    expect(await sync()).toMatchObject({ ok: true, code: 'IN_SYNC', addresses: 14, copied: { keys: 12, others: 2 } });
    expect(ownedBy(standby)).toEqual(expect.arrayContaining(ownedBy(master)));
    const [{ address } = { address: '' }] = network.keys;
    expect(standby.answer('getaddressbalances', address)).toEqual(master.answer('getaddressbalances', address));

    const late = deriveKey(randomBytes(32), network.chain.parameters);
    master.put({ address: late.address, key: late, label: '' });
    expect((await cli('doctor')).stdout).toContain(`the standby of master lacks 1 address, such as ${late.address}`);
    const asked = () => master.calls.get('dumpprivkey') ?? 0;
    const before = asked();
    expect(await sync()).toMatchObject({ addresses: 15, copied: { keys: 1, others: 0 } });
    expect(asked() - before).toBe(1);
    expect(await sync()).toMatchObject({ addresses: 15, copied: { keys: 0, others: 0 } });

    const { stdout, exit } = await cli('multichain', 'sync-standby', '--node', 'master');
    expect([exit, stdout]).toEqual([0, expect.stringContaining('In sync: the standby of master has all 15 addresses')]);
    const find = createSecretFinder(new Map(network.keys.map(({ text }) => [text, text])));
    expect((await readAllFiles(cwd)).flatMap(({ bytes }) => find(bytes))).toEqual([]);
    expect(find(Buffer.from(stdout))).toEqual([]);
  });

  test('syncing a MultiChain standby completes a multi-signature address that it was only watching', async () => {
    standby.answer('pause', 'mining');
    const partner = deriveKey(randomBytes(32), network.chain.parameters);
    const shared = master.answer('addmultisigaddress', 2, [network.keys[0]?.address, partner.publicKey]);
    standby.answer('importaddress', shared);
    expect(await sync()).toMatchObject({ code: 'IN_SYNC' });
    expect(standby.answer('validateaddress', shared)).toMatchObject({ script: 'multisig' });
  });

  test('no keys are copied to a MultiChain standby that is not paused, or that runs another chain', async () => {
    expect(await sync()).toMatchObject({ code: 'STANDBY_ACTIVE' });
    // Success, and no pause.
    standby.answer('pause', 'incoming,foo');
    expect(await sync()).toMatchObject({ code: 'STANDBY_ACTIVE' });
    expect(standby.wallet.size).toBe(1);
    await using stranger = await startNode({ chain: makeNetwork(0).chain, password });
    stranger.answer('pause', 'mining');
    await config(`, standby: { rpc: '${stranger.origin}', ${auth} }`);
    expect(await sync()).toMatchObject({ code: 'OTHER_CHAIN' });
    expect(stranger.wallet.size).toBe(0);
    await config('');
    expect(await sync()).toMatchObject({ code: 'STANDBY_MISSING' });
  });

  test.each([
    ['is behind, at block 39', { height: 39 }],
    ['is on another branch, at block 45', { height: 45, hashAt: () => 'ab'.repeat(32) }],
  ])('if a MultiChain standby node %s, no keys are copied to it, and `doctor` fails', async (how, view) => {
    await using late = await startNode({ chain: { ...network.chain, ...view }, password });
    late.answer('pause', 'mining');
    await config(`, standby: { rpc: '${late.origin}', ${auth} }`);
    const text = `the standby of master ${how}, and master at 40`;
    expect((await cli('doctor')).stdout).toMatch(new RegExp(`^fail +MultiChain standby +master: ${text}`, 'm'));
    expect(await sync()).toMatchObject({
      code: 'STANDBY_OUT_OF_STEP',
      error: {
        message: expect.stringContaining(text),
        remedy: expect.stringMatching('hashAt' in view ? /^Do not connect/ : /^Check that it has peers/),
      },
    });
    expect(late.wallet.size).toBe(0);
  });

  test('a MultiChain standby is subscribed to the primary’s streams, and is out of sync until it has them all', async () => {
    const streams = network.chain.streams.slice(0, 2);
    await using late = await startNode({ chain: { ...network.chain, streams }, password });
    late.answer('pause', 'mining');
    await config(`, standby: { rpc: '${late.origin}', ${auth} }`);
    master.answer('subscribe', ['orders', 'mail', 'gold']);
    expect((await cli('doctor')).stdout).toContain('lacks the subscriptions to orders, gold, mail');
    expect(await sync()).toMatchObject({ ok: false, code: 'NOT_IN_SYNC', copied: { subscriptions: 2 } });
    streams.push(...network.chain.streams.slice(2));
    expect(await sync()).toMatchObject({ code: 'IN_SYNC', copied: { subscriptions: 1 } });
  });

  test('copying an encrypted MultiChain wallet’s keys warns that the standby stores them unencrypted', async () => {
    await master[Symbol.asyncDispose]();
    master = await startNodeWithAllKeys(network, { password, passphrase: password });
    standby.answer('pause', 'mining');
    await config(`, standby: { rpc: '${standby.origin}', ${auth} }, walletPassphrase: { env: RPC_PASSWORD }`);
    expect(await sync()).toMatchObject({
      code: 'IN_SYNC',
      warnings: expect.arrayContaining([expect.stringContaining('stores the keys unencrypted')]),
    });
  });

  test('`doctor` reports a MultiChain standby that can mine, and a chain whose only miner is paused', async () => {
    const [own = ''] = ownedBy(standby);
    const mine = (address = '') => ({ address, type: 'mine' });
    network.chain.permissions = [mine(own)];
    const revokeFirst =
      /Do not pause the standby yet: .* give `mine` to an address of master, and only then run `revoke/;
    expect((await cli('multichain', 'sync-standby')).stderr).toMatch(revokeFirst);
    expect((await cli('doctor')).stdout).toMatch(revokeFirst);
    standby.answer('pause', 'mining');
    expect((await cli('doctor')).stdout).toContain(`revoke ${own} mine`);
    network.chain.permissions = [mine(network.keys[0]?.address)];
    master.answer('pause', 'mining');
    await config('');
    expect((await cli('doctor')).stdout).toMatch(/^fail .* master is the only miner, and its mining is paused/m);
  });

  test('`multichain sync-standby` says not to pause the standby yet if the main node’s mining is paused', async () => {
    master.answer('pause', 'mining');
    expect(await sync()).toMatchObject({ error: { remedy: expect.stringMatching(/^Do not pause the standby yet/) } });
    await config(`, standby: { rpc: '${master.origin}', ${auth} }`);
    expect(await sync()).toMatchObject({ code: 'STANDBY_MISSING' });
  });

  test('`doctor` reports whether mining is paused on a MultiChain node, on its standby, on both or on neither', async () => {
    const doctor = async () => (await cli('doctor', '--verbose')).stdout;
    expect(await doctor()).toContain('master and the standby of master are both unpaused');
    standby.answer('pause', 'mining');
    const result = await doctor();
    expect(result).toContain('the standby of master is paused, and master is not');
    expect(result).not.toContain('grant');
    master.answer('pause', 'mining');
    expect(await doctor()).toContain('neither may send');
  });

  test('`status` shows a standby, and which node may send transactions', async () => {
    const status = async () => (await cli('status')).stdout;
    expect(await status()).toContain(
      `BOTH CAN SPEND THE SAME ASSETS: ${master.origin} may send, ${standby.origin} may send`,
    );
    standby.answer('pause', 'mining');
    expect(await status()).toContain(`  ${master.origin} may send, ${standby.origin} is paused`);
    await master[Symbol.asyncDispose]();
    expect(await status()).toContain(`${master.origin} cannot be asked, ${standby.origin} is paused`);
    expect((await cli('status', '--json')).json()).toMatchObject({
      nodes: [{ holders: [{ at: master.origin, state: 'unknown' }, { state: 'paused' }] }],
    });
  });
});
