import { randomBytes, randomUUID } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import type { IncomingHttpHeaders } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { describeTakeover } from '#core/restore/takeover.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { readNewestTakeover } from '#vault/records/takeovers.ts';
import { deriveKey } from '../../fakes/multichain/codec.ts';
import { makeNetwork, type Network } from '../../fakes/multichain/network.ts';
import { type MockMultiChainNode, startNode } from '../../fakes/multichain/node.ts';
import { makePeers, type Peers } from '../../fakes/multichain/peers.ts';
import { runCli } from '../../support/cli/cli.ts';
import { serve } from '../../support/loopback.ts';
import { startNodeWithAllKeys } from '../../support/multichain/multichain.ts';
import '../../support/no-pauses.ts';

const password = randomUUID();
const auth = 'auth: { password: { env: RPC_PASSWORD } }';

describe('a restore of a MultiChain node into another one', () => {
  let cwd = '';
  let network: Network;
  let peers: Peers;
  /** `master` was captured; `fresh` is to replace it; `replica` belongs to somebody else. */
  let master: MockMultiChainNode | undefined;
  let fresh: MockMultiChainNode | undefined;
  let replica: MockMultiChainNode | undefined;
  const cli = (...args: string[]) => runCli(args, { cwd, env: { ...process.env, RPC_PASSWORD: password } });
  const json = async (...args: string[]) => (await cli(...args, '--json')).json();
  const apply = (...more: string[]) => json('restore', 'apply', 'plan.json', ...more);
  const config = (node: MockMultiChainNode | undefined, more = '') =>
    writeFile(
      join(cwd, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - { name: master, protocol: multichain, blockchain: chain-1, rpc: '${node?.origin}', ${auth}${more} }
`,
    );
  const started = async (...keys: Network['keys']): Promise<MockMultiChainNode> => {
    const node: MockMultiChainNode = await startNode({
      chain: network.chain,
      password,
      also: peers.methods(() => node),
    });
    for (const key of keys) node.put({ address: key.address, key, label: '' });
    peers.join(node);
    return node;
  };
  const newKey = () => deriveKey(randomBytes(32), network.chain.parameters);
  const stop = async (node: MockMultiChainNode | undefined) => {
    if (node === undefined) return;
    peers.leave(node);
    await node[Symbol.asyncDispose]();
  };
  /** The config with everything that can prove the fence. */
  const all = () =>
    config(fresh, `, replaces: { rpc: '${master?.origin}', ${auth} }, peers: [{ rpc: '${replica?.origin}', ${auth} }]`);

  beforeEach(async () => {
    cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-fence-'));
    await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
    network = makeNetwork(3);
    peers = makePeers(network.chain);
    master = await started(...network.keys);
    [fresh, replica] = [await started(newKey()), await started(newKey())];
    await config(master);
    expect(await json('backup')).toMatchObject({ code: 'SEALED' });
    await config(fresh);
    expect(await json('restore', 'plan', '--out', 'plan.json')).toMatchObject({
      apply: 'ledgerhold restore apply plan.json',
    });
  });
  afterEach(async () => {
    for (const node of [master, fresh, replica]) await stop(node);
    await rm(cwd, { recursive: true, force: true });
  });

  test('a MultiChain restore is refused while the old node runs, since both could spend the same funds', async () => {
    const [{ address } = { address: '' }] = network.keys;
    for (const more of [[], ['--fenced'], ['--because', 'its machine is gone']]) {
      expect(await apply(...more)).toMatchObject({
        code: 'OLD_NODE_ACTIVE',
        error: { message: expect.stringContaining('the new node is connected to the old node') },
      });
    }
    const preview = await cli('restore', 'apply', 'plan.json', '--dry-run');
    expect([preview.exit, preview.stdout]).toEqual([5, expect.stringContaining('Another node can still act')]);
    expect(fresh?.wallet.size).toBe(1);
    const spend = (node: MockMultiChainNode | undefined) =>
      node?.answer('sendassetfrom', address, 'partner', 'gold', 1);
    expect(() => spend(fresh)).toThrow('not found in this wallet');
    const txid = spend(master);
    expect(peers.mine()).toEqual({ valid: [txid], invalid: [] });
  });

  test('a MultiChain restore is refused while the old node answers RPC calls, even if no peer sees it', async () => {
    if (master !== undefined) peers.leave(master);
    for (const more of [[], ['--fenced'], ['--because', 'its machine is gone']]) {
      expect(await apply(...more)).toMatchObject({
        code: 'OLD_NODE_ACTIVE',
        error: { message: expect.stringContaining(`a node runs at ${master?.origin}`) },
      });
    }
    await config(fresh, `, replaces: { rpc: '${master?.origin}', auth: { password: { env: OTHER_PASSWORD } } }`);
    const { stdout } = await runCli(['restore', 'apply', 'plan.json', '--fenced', '--json'], {
      cwd,
      env: { ...process.env, RPC_PASSWORD: password, OTHER_PASSWORD: randomUUID() },
    });
    expect(stdout).toContain(`a node runs at ${master?.origin}, and refuses the password`);
    expect(fresh?.wallet.size).toBe(1);
  });

  test('a MultiChain restore does not send the RPC password to whatever now listens at the old node’s URL', async () => {
    const { origin } = master ?? { origin: '' };
    await stop(master);
    const headers: IncomingHttpHeaders[] = [];
    await using _stranger = await serve(
      (request, response) => {
        headers.push(request.headers);
        response.writeHead(404).end();
      },
      Number(new URL(origin).port),
    );
    expect(await apply()).toMatchObject({ code: 'FENCE_MISSING' });
    expect(headers).toHaveLength(1);
    expect(headers[0]).not.toHaveProperty('authorization');
  });

  test('a MultiChain restore needs no confirmation once the old node is down and no peer sees it', async () => {
    await all();
    await stop(master);
    expect(await apply('--dry-run')).toMatchObject({ code: 'PREVIEWED', fence: { state: 'fenced', missing: [] } });
    expect(fresh?.wallet.size).toBe(1);
    expect(await apply()).toMatchObject({
      code: 'RESTORED',
      fence: {
        state: 'fenced',
        seen: [
          `nothing answers at the old node’s address, ${master?.origin}`,
          expect.stringContaining('the new node is not connected'),
          expect.stringContaining(`the peer at ${replica?.origin} is not connected`),
        ],
      },
    });
    expect(fresh?.wallet.size).toBe(4);
    expect((await cli('doctor')).stdout).not.toContain('another running node');
    expect(await readNewestTakeover(createFolderVault(join(cwd, 'vault')), 'master')).toMatchObject({
      n: 1,
      to: fresh?.origin,
    });
    // The new node has an identity of its own, and backups continue; those of any other node do not.
    await config(replica);
    expect(await json('backup', '--slot', 'of-another')).toMatchObject({ code: 'IDENTITY_CHANGED' });
    await config(fresh);
    for (const slot of ['first', 'second']) {
      expect(await json('backup', '--slot', slot)).toMatchObject({ code: 'SEALED' });
    }
  });

  test('if anyone can connect to a MultiChain, a restore needs confirmation that the old node is down', async () => {
    Object.assign(network.chain.parameters, { 'anyone-can-connect': true });
    await all();
    expect(await apply('--fenced')).toMatchObject({ code: 'OLD_NODE_ACTIVE' });
    await stop(master);
    expect(await apply()).toMatchObject({
      code: 'FENCE_MISSING',
      error: { message: expect.stringContaining('cannot say who is connected to it') },
    });
    expect(await apply('--fenced')).toMatchObject({ code: 'RESTORED' });
  });

  test('`doctor` and `backup` warn if the config points to a MultiChain node that a restore replaced', async () => {
    await stop(master);
    expect(await apply('--fenced')).toMatchObject({ code: 'RESTORED' });
    expect((await cli('doctor')).stdout).not.toContain('may be the old node');
    master = await started(...network.keys);
    await config(master);
    const warning = `master at ${master.origin} may be the old node: a restore gave its keys to ${fresh?.origin}`;
    expect((await cli('doctor')).stdout).toContain(warning);
    expect((await cli('backup')).stderr).toContain(warning);
  });

  test('a MultiChain restore into a node that lags behind is refused, even as a dry run', async () => {
    await stop(master);
    network.chain.height -= 1;
    expect(await apply('--dry-run')).toMatchObject({ code: 'SET_BLOCK_MISSING' });
    expect(await apply('--fenced')).toMatchObject({ code: 'SET_BLOCK_MISSING' });
    expect(await readNewestTakeover(createFolderVault(join(cwd, 'vault')), 'master')).toBeUndefined();
  });

  test('a backup warns if the replaced MultiChain node comes back after a restore', async () => {
    Object.assign(network.chain.parameters, { 'anyone-can-connect': true });
    await all();
    const port = Number(new URL(master?.origin ?? '').port);
    await stop(master);
    expect(await apply('--fenced')).toMatchObject({ code: 'RESTORED' });
    await using _returned = await startNodeWithAllKeys(network, { password, port });
    expect((await cli('backup', '--slot', 'later')).stderr).toContain('another running node both have the private key');
  });

  test('a MultiChain restore goes ahead if the old node’s port is now used by a node of another chain', async () => {
    const { origin } = master ?? { origin: '' };
    await stop(master);
    const other = makeNetwork(1, 'chain-2');
    await using _stranger = await startNode({ chain: other.chain, password, port: Number(new URL(origin).port) });
    await all();
    expect(await apply()).toMatchObject({
      code: 'RESTORED',
      fence: { seen: expect.arrayContaining([`the node at ${origin} runs another chain`]) },
    });
  });

  test('a MultiChain restore is refused until the old node’s standby is paused', async () => {
    await stop(master);
    await config(fresh, `, standby: { rpc: '${replica?.origin}', ${auth} }`);
    expect(await apply('--fenced')).toMatchObject({
      code: 'OLD_NODE_ACTIVE',
      error: { message: expect.stringContaining('the standby of master is not paused') },
    });
    replica?.answer('pause', 'incoming,mining');
    expect(await apply('--fenced')).toMatchObject({ code: 'RESTORED' });
  });

  test('a MultiChain restore is refused while a peer still sees the unreachable old node', async () => {
    await all();
    // As behind a firewall.
    await master?.[Symbol.asyncDispose]();
    if (fresh !== undefined) peers.leave(fresh);
    expect(await apply('--fenced')).toMatchObject({
      code: 'OLD_NODE_ACTIVE',
      error: { message: expect.stringContaining(`the peer at ${replica?.origin} is connected to the old node`) },
    });
  });

  test('a MultiChain restore proceeds if the old node is stopped and the new one already has its address', async () => {
    await all();
    await stop(master);
    const [key] = network.keys;
    if (fresh === undefined || key === undefined) throw new Error('no node');
    (fresh.wallet as Map<string, unknown>).clear();
    fresh.put({ address: key.address, key, label: '' });
    expect(await apply()).toMatchObject({ code: 'RESTORED', fence: { state: 'fenced' } });
    expect(fresh.answer('getinfo')).toMatchObject({ miningpaused: false });
    const twin = await started(...network.keys);
    expect((await cli('restore', 'apply', 'plan.json')).stderr).toContain('its mining is paused');
    expect(fresh.answer('getinfo')).toMatchObject({ incomingpaused: false, miningpaused: true });
    expect((await cli('doctor')).stdout).toContain(`another running node both have the private key of ${key.address}`);
    await stop(twin);
  });

  test('a MultiChain restore is allowed if the old node is paused and has no send permission', async () => {
    await all();
    master?.answer('pause', 'incoming,mining');
    expect(await apply()).toMatchObject({ code: 'OLD_NODE_ACTIVE' });
    const admin = { ...network.chain.permissions[0], address: network.keys[0]?.address ?? '', type: 'admin' };
    network.chain.permissions = [...network.chain.permissions, admin];
    for (const { address } of network.keys) replica?.answer('revoke', address, 'send');
    // An administrator may send all the same.
    expect(await apply()).toMatchObject({ code: 'OLD_NODE_ACTIVE' });
    replica?.answer('revoke', admin.address, 'admin');
    expect(await apply()).toMatchObject({
      code: 'RESTORED',
      fence: { seen: [expect.stringContaining('is paused, and none of its 3 addresses may send')] },
    });
  });

  test('a MultiChain restore records who confirmed that the old node is stopped', async () => {
    await stop(master);
    expect(await apply()).toMatchObject({
      code: 'FENCE_MISSING',
      error: { message: expect.stringContaining('`replaces` in the config does not name the old node') },
    });
    const { stdout, exit } = await cli(
      'restore',
      'apply',
      'plan.json',
      '--fenced-by',
      'Ana',
      '--because',
      'its disk is shredded',
    );
    expect([exit, stdout]).toEqual([0, expect.stringMatching(/says Ana, as .* on .*: its disk is shredded/)]);
    const takeover = await readNewestTakeover(createFolderVault(join(cwd, 'vault')), 'master');
    expect(takeover).toMatchObject({
      statement: { by: expect.stringContaining('Ana'), because: 'its disk is shredded' },
    });
    expect(takeover && describeTakeover(takeover)).toMatch(
      /^the node at http.*, since .*, with the keys of master\/1; .*says Ana/,
    );
  });

  test('a MultiChain restore is refused if the config names a different target node than the restore plan', async () => {
    await stop(master);
    await config(replica);
    expect(await apply('--fenced')).toMatchObject({
      code: 'USAGE_ERROR',
      error: { message: `the plan is for the node at ${fresh?.origin}, and the config has ${replica?.origin}` },
    });
    expect(replica?.wallet.size).toBe(1);
  });

  test('restoring MultiChain keys to a second node is refused while the first one runs', async () => {
    await stop(master);
    expect(await apply('--fenced')).toMatchObject({ code: 'RESTORED' });
    expect(await apply('--fenced')).toMatchObject({ code: 'RESTORED' });
    const second = (more = '') => config(replica, more);
    await second();
    await json('restore', 'plan', '--out', 'second.json');
    const applySecond = (...more: string[]) => json('restore', 'apply', 'second.json', ...more);
    expect(await applySecond('--fenced')).toMatchObject({
      code: 'OLD_NODE_ACTIVE',
      error: { message: expect.stringContaining(`a node runs at ${fresh?.origin}`) },
    });
    await second(`, replaces: { rpc: '${fresh?.origin}', ${auth} }`);
    expect(await applySecond('--fenced')).toMatchObject({
      code: 'OLD_NODE_ACTIVE',
      error: { message: expect.stringContaining(`the old node runs at ${fresh?.origin}, and is not paused`) },
    });
    expect(replica?.wallet.size).toBe(1);
    await stop(fresh);
    await second();
    expect(await applySecond()).toMatchObject({
      code: 'FENCE_MISSING',
      error: { message: expect.stringContaining(`the node at ${fresh?.origin} received the same keys`) },
    });
    expect(await applySecond('--fenced')).toMatchObject({ code: 'RESTORED' });
  });

  test('a MultiChain restore is refused if the backup lacks keys for configured addresses, and names them', async () => {
    await stop(master);
    const [known, ...missing] = [network.keys[0], newKey(), newKey()].map((key) => key?.address ?? '');
    await config(fresh, `, addresses: [${[known, ...missing].join(', ')}]`);
    const refused = await apply('--fenced');
    expect(refused).toMatchObject({ code: 'KEYS_OF_OTHER_NODE' });
    for (const address of missing) expect(JSON.stringify(refused)).toContain(address);
    expect(JSON.stringify(refused)).not.toContain(known);
    expect(fresh?.wallet.size).toBe(1);
  });
});
