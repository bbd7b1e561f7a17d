import { randomBytes } from 'node:crypto';
import { text } from 'node:stream/consumers';
import { describe, expect, test } from '@jest/globals';
import { evaluateInvariants } from '#core/sets/positions.ts';
import type { Captured } from '#core/sets/receipts.ts';
import { derivePrivateKeyAddress } from '#protocols/multichain/addresses.ts';
import { captureKeys } from '#protocols/multichain/capture-keys.ts';
import { parseKeysReading } from '#protocols/multichain/document.ts';
import { createKeysComponent } from '#protocols/multichain/keys.ts';
import { multichain } from '#protocols/multichain/multichain.ts';
import { toStateReading as stateReadingOf } from '#protocols/multichain/state/reading.ts';
import { deriveKey, deriveScriptAddress } from '../../fakes/multichain/codec.ts';
import { makeNetwork, type Network } from '../../fakes/multichain/network.ts';
import { type MockMultiChainNode, type NodeOptions, Refusal, startNode } from '../../fakes/multichain/node.ts';
import { serve } from '../../support/loopback.ts';
import {
  buildNodeConfig,
  createFetchPorts,
  password,
  startNodeWithAllKeys,
} from '../../support/multichain/multichain.ts';
import '../../support/no-pauses.ts';
import { captureRejection, dumpError } from '../../support/errors.ts';

interface Stored {
  readonly keys: readonly { readonly address: string; readonly key: string }[];
  readonly watchOnly: readonly { readonly address: string }[];
}

const capture = async (node: MockMultiChainNode, more?: object): Promise<Stored> => {
  const stored: Buffer[] = [];
  await createKeysComponent(buildNodeConfig(node.origin, more)).capture(createFetchPorts(stored));
  const [bytes = Buffer.of()] = stored;
  expect(parseKeysReading(bytes)).toMatchObject({
    status: 'known',
    role: 'keys',
    counters: [{ value: '40' }, { name: 'private-keys' }],
  });
  return JSON.parse(bytes.toString()) as Stored;
};

describe('the address of a key', () => {
  test('MultiChain address derivation matches a second implementation, for any address format', () => {
    for (let n = 0; n < 20; n += 1) {
      const { chain, keys } = makeNetwork(1);
      const [key] = keys;
      expect(derivePrivateKeyAddress(key?.text ?? '', chain.parameters)).toBe(key?.address);
      expect(derivePrivateKeyAddress(key?.text ?? '', makeNetwork(0).chain.parameters)).toBeUndefined();
    }
  });
});

describe('backing up a wallet', () => {
  test('a wallet backup includes addresses created while it runs', async () => {
    const network = makeNetwork(8);
    const [watched, ...late] = [0, 1, 2].map(() => deriveKey(randomBytes(32), network.chain.parameters));
    if (watched === undefined) throw new Error('no key');
    let dumped = 0;
    const before = (method: string) => {
      if (method !== 'dumpprivkey') return;
      dumped += 1;
      const key = late.pop();
      if (key !== undefined) node.put({ address: key.address, key, label: '' });
      // What was watched only becomes the node's own meanwhile.
      if (dumped === 8) node.put({ address: watched.address, key: watched, label: '' });
    };
    await using node = await startNodeWithAllKeys(network, { before });
    node.put({ address: watched.address, label: 'partner' });
    const { keys, watchOnly } = await capture(node);
    expect(keys.map(({ address }) => address).sort()).toEqual([...node.wallet.keys()].sort());
    expect(keys.length).toBe(11);
    expect(watchOnly).toEqual([]);
  });

  test('a wallet backup gives up on a wallet that keeps changing', async () => {
    const network = makeNetwork(1);
    const before = (method: string) => {
      const key = deriveKey(randomBytes(32), network.chain.parameters);
      if (method === 'dumpprivkey') node.put({ address: key.address, key, label: '' });
    };
    await using node = await startNodeWithAllKeys(network, { before });
    await expect(capture(node)).rejects.toMatchObject({ name: 'WalletChanging' });
  });

  test('a wallet backup waits for a node whose request queue is full', async () => {
    const busy = [false, true, false, true];
    await using node = await startNodeWithAllKeys(makeNetwork(3), { isBusy: () => busy.shift() ?? false });
    expect((await capture(node)).keys.length).toBe(3);
    expect(busy).toEqual([]);
  });

  const refusing = (of: string, code: number, message: string) => ({
    before: (method: string) => {
      if (method === of) throw new Refusal(code, message);
    },
  });

  test.each<[string, Partial<NodeOptions>, object]>([
    ['NodeStarting', refusing('getblockchainparams', -28, 'Loading block index...'), {}],
    ['WalletLocked', refusing('dumpprivkey', -13, 'Error: Please enter the wallet passphrase'), {}],
    ['WrongChainName', {}, { blockchain: 'chain-2' }],
    ['WalletCallFailed', refusing('getwalletinfo', -702, 'Method not available with -offline runtime parameter'), {}],
    ['NotMultiChain', { fixed: { getblockchainparams: { 'chain-name': 'chain-1' } } }, {}],
    ['NotMultiChain', { fixed: { getinfo: 5 } }, {}],
    ['KeyOfOtherAddress', { fixed: { dumpprivkey: 'VEurfDfrJ87N8B8n7bUeLQQnLeJ56wek43afgY6wgrZMR2zL36wqhgAj' } }, {}],
  ])(
    'a MultiChain wallet backup that fails with %s stores nothing, and reveals no secret',
    async (name, options, more) => {
      await using node = await startNodeWithAllKeys(makeNetwork(3), options);
      const stored: Buffer[] = [];
      const error = await captureRejection(
        createKeysComponent(buildNodeConfig(node.origin, more)).capture(createFetchPorts(stored)),
      );
      expect(error).toMatchObject({ name });
      expect(stored).toEqual([]);
      for (const secret of [password, ...[...node.wallet.values()].flatMap(({ key }) => key?.text ?? [])]) {
        expect(dumpError(error)).not.toContain(secret);
      }
    },
  );

  test('a wallet backup refuses a node that lost its wallet.dat but still lists its addresses', async () => {
    const network = makeNetwork(2);
    await using node = await startNodeWithAllKeys(network);
    for (const { address } of network.keys) node.put({ address, isLost: true });
    await expect(capture(node)).rejects.toMatchObject({
      name: 'NoPrivateKeys',
      message: expect.stringContaining('lists 2 addresses'),
      remedy: expect.stringMatching(/users hold the keys elsewhere.*wallet\.dat/),
    });
  });

  test('a wallet backup includes the key of a configured address that the node does not list', async () => {
    const network = makeNetwork(2);
    await using listing = await startNodeWithAllKeys({ ...network, keys: network.keys.slice(1) });
    const fixed = { listaddresses: listing.answer('listaddresses', '*', true, 2000, 0) };
    await using node = await startNodeWithAllKeys(network, { fixed });
    const [change] = network.keys;
    const foreign = deriveKey(randomBytes(32), network.chain.parameters).address;
    const { keys } = await capture(node, { addresses: [change?.address, foreign] });
    expect(keys.slice(1)).toEqual([{ address: change?.address, key: change?.text, unlisted: true }]);
  });

  test('backing up an already unlocked MultiChain wallet does not change when it relocks', async () => {
    await using node = await startNodeWithAllKeys(makeNetwork(1), { passphrase: password });
    node.answer('walletpassphrase', password, 86_400);
    const before = node.answer('getwalletinfo');
    await capture(node, { walletPassphrase: { env: 'PASSWORD' } });
    expect(node.answer('getwalletinfo')).toEqual(before);
  });

  test('a backup relocks an encrypted MultiChain wallet only if it was locked before', async () => {
    await using node = await startNodeWithAllKeys(makeNetwork(2), { passphrase: password, isDamaged: true });
    const more = { walletPassphrase: { env: 'PASSWORD' } };
    expect((await capture(node, more)).keys).toHaveLength(2);
    expect(node.calls.get('walletlock')).toBe(1);
    node.answer('walletpassphrase', password, 86_400);
    await capture(node, more);
    expect(node.calls.get('walletlock')).toBe(1);
  });

  test('a MultiChain wallet backup includes a script address that the wallet tracks but has no key for', async () => {
    const network = makeNetwork(1);
    await using node = await startNodeWithAllKeys(network);
    const address = deriveScriptAddress('51', network.chain.parameters);
    node.answer('importaddress', address, 'escrow');
    expect(await capture(node)).toMatchObject({ watchOnly: [{ address, label: 'escrow' }], scripts: [] });
  });

  test('a wallet backup succeeds while a newly issued asset is still unconfirmed', async () => {
    const network = makeNetwork(1);
    const [{ address } = { address: '' }] = network.keys;
    network.chain.balances.set(address, { block: 41, balance: [{ name: 'silver', assetref: null, qty: 5 }] });
    await using node = await startNodeWithAllKeys(network);
    expect(await capture(node)).toMatchObject({ balances: { [address]: [{ name: 'silver', qty: 5 }] } });
  });

  test('a wallet backup stores nothing if the node exits meanwhile', async () => {
    const ends = (method: string) => {
      if (method === 'dumpprivkey') void node[Symbol.asyncDispose]();
    };
    const node = await startNodeWithAllKeys(makeNetwork(2), { before: ends });
    const stored: Buffer[] = [];
    const capturing = createKeysComponent(buildNodeConfig(node.origin)).capture(createFetchPorts(stored));
    await expect(capturing).rejects.toMatchObject({ name: 'HostUnreachable' });
    expect(stored).toEqual([]);
  });

  test('a wallet backup stores a key once if the node lists its address twice', async () => {
    const network = makeNetwork(3);
    await using node = await startNodeWithAllKeys(network);
    const twice = [node.answer('listaddresses', '*', true, 2000, 0)].flat();
    await using other = await startNodeWithAllKeys(network, { fixed: { listaddresses: [...twice, ...twice] } });
    expect((await capture(other)).keys.length).toBe(3);
  });

  test('a wallet backup stores nothing from a truncated response', async () => {
    await using node = await startNodeWithAllKeys(makeNetwork(3));
    await using proxy = await serve(async (request, response) => {
      const { headers, method = '' } = request;
      const body = await text(request);
      const authorization = headers.authorization ?? '';
      const answer = await fetch(node.origin, { method, headers: { authorization }, body });
      const whole = await answer.text();
      response.writeHead(answer.status).end(body.includes('dumpprivkey') ? whole.slice(0, -40) : whole);
    });
    const stored: Buffer[] = [];
    const error = await captureRejection(
      createKeysComponent(buildNodeConfig(proxy.origin)).capture(createFetchPorts(stored)),
    );
    expect(error).toMatchObject({ name: 'NotJsonRpc' });
    expect(stored).toEqual([]);
  });

  test('a MultiChain wallet backup with a wrong RPC password fails with RpcRefused', async () => {
    await using node = await startNodeWithAllKeys(makeNetwork(1));
    const capturing = createKeysComponent(buildNodeConfig(node.origin)).capture(createFetchPorts([], 'wrong'));
    await expect(capturing).rejects.toMatchObject({ name: 'RpcRefused' });
  });

  test('a wallet backup fails if the node returns the wrong key for an address', async () => {
    const network = makeNetwork(2);
    const [one, other] = network.keys;
    if (one === undefined || other === undefined) throw new Error('no keys');
    await using node = await startNodeWithAllKeys(network);
    node.put({ address: one.address, key: { ...one, text: other.text } });
    const error = await captureRejection(capture(node));
    expect(error).toMatchObject({ name: 'KeyOfOtherAddress', message: expect.stringContaining(one.address) });
  });
});

describe('restoring a wallet’s keys', () => {
  const captured = async (network: Network, prepare?: (node: MockMultiChainNode) => void): Promise<Buffer> => {
    const stored: Buffer[] = [];
    await using node = await startNodeWithAllKeys(network);
    prepare?.(node);
    await createKeysComponent(buildNodeConfig(node.origin)).capture(createFetchPorts(stored));
    return stored[0] ?? Buffer.of();
  };
  const putBack = async (node: MockMultiChainNode, bytes: Buffer, more?: object) =>
    await createKeysComponent(buildNodeConfig(node.origin, more)).restoreIntoNode?.(bytes, createFetchPorts([]));

  test('a key restore continues after an interruption, and then rescans the chain', async () => {
    const network = makeNetwork(5);
    const bytes = await captured(network);
    let isCut = true;
    const before = (method: string) => {
      if (method === 'listaddresses' && node.wallet.size > 0 && isCut) throw new Refusal(-1, 'the line is cut');
    };
    await using node = await startNode({ chain: network.chain, password, before });
    // Known, but never looked for in the chain: importing it again does not change that.
    const texts = network.keys.map(({ text }) => text);
    node.answer('importprivkey', texts, '', false);
    await expect(putBack(node, bytes)).rejects.toMatchObject({ name: 'WalletCallFailed' });
    isCut = false;
    expect(node.answer('getmultibalances')).toEqual({ total: [] });
    expect(await putBack(node, bytes)).toMatchObject({ keys: '0 imported, 5 already there' });
    const [total] = (node.answer('getmultibalances') as { total: { qty: number }[] }).total;
    expect(total?.qty).toBe(1 + 2 + 3 + 4 + 5);
  });

  test('restoring MultiChain keys leaves a wallet address that is not in the backup unchanged', async () => {
    const network = makeNetwork(2);
    const bytes = await captured(network);
    const other = deriveKey(randomBytes(32), network.chain.parameters);
    await using node = await startNode({ chain: network.chain, password });
    node.put({ address: other.address, key: other, label: 'mine' });
    expect(await putBack(node, bytes)).toMatchObject({
      others: '1 address that is not in the backup was left unchanged',
    });
    expect(node.wallet.get(other.address)).toMatchObject({ key: other, label: 'mine' });
  });

  test('a MultiChain restore lets a node spend from a multi-signature address that it could only watch', async () => {
    const network = makeNetwork(2);
    const members = network.keys.map(({ address }) => address);
    let address = '';
    const bytes = await captured(network, (old) => {
      address = String(old.answer('addmultisigaddress', 2, members));
    });
    await using node = await startNode({ chain: network.chain, password });
    node.answer('importaddress', [...members, address]);
    expect(await putBack(node, bytes)).toMatchObject({ watchOnly: '1 imported, 0 already there' });
    expect(node.answer('validateaddress', address)).toMatchObject({ ismine: true, script: 'multisig' });

    await using deaf = await startNode({ chain: network.chain, password, fixed: { addmultisigaddress: address } });
    deaf.answer('importaddress', address);
    await expect(putBack(deaf, bytes)).rejects.toMatchObject({ name: 'ImportIncomplete' });
  });

  test('a node that lost its wallet.dat gets its keys restored, and can be backed up again', async () => {
    const network = makeNetwork(2);
    const [watched = '', later = ''] = [0, 1].map(() => deriveKey(randomBytes(32), network.chain.parameters).address);
    const bytes = await captured(network, (old) => old.answer('importaddress', watched));
    await using node = await startNode({ chain: network.chain, password });
    for (const address of [...network.keys.map((key) => key.address), watched, later]) {
      node.put({ address, isLost: true });
    }
    expect(await putBack(node, bytes)).toMatchObject({ watchOnly: '1 imported, 0 already there' });
    expect((await capture(node)).watchOnly).toEqual([{ address: watched }]);
  });

  test('a MultiChain key restore reports data streams that the node cannot subscribe to yet', async () => {
    const network = makeNetwork(1);
    const bytes = await captured(network, (old) => old.answer('subscribe', ['root', 'mail', 'gold']));
    const chain = { ...network.chain, streams: network.chain.streams.slice(0, 1), assets: [] };
    await using node = await startNode({ chain, password });
    expect(await putBack(node, bytes)).toMatchObject({
      subscriptions: '1 added',
      missing: expect.stringMatching(/has not seen yet \(2\): mail, gold\./),
    });
  });

  test('restoring a MultiChain wallet’s keys reports new blocks and changed balances since the backup', async () => {
    const network = makeNetwork(2);
    const bytes = await captured(network);
    const [{ address } = { address: '' }] = network.keys;
    // A transaction of which only the peers know.
    const balance = [{ name: 'gold', assetref: '20-6490-53241', qty: 70 }];
    network.chain.balances.set(address, { block: 41, balance });
    network.chain.height = 41;
    await using node = await startNode({ chain: network.chain, password });
    expect(await putBack(node, bytes)).toMatchObject({
      chain: 'at block 41; the backup was made at block 40',
      balances: `changed for 1 address since the backup (block 40), such as ${address}`,
    });
    expect(node.answer('getaddressbalances', address)).toEqual(balance);
  });

  test.each([
    ['is at block 8', { height: 8 }],
    ['is on another branch', { height: 53, hashAt: () => 'ab'.repeat(32) }],
  ])(
    'restoring MultiChain keys into a node that %s is refused unless the missing block is accepted',
    async (found, view) => {
      const network = makeNetwork(1);
      network.chain.permissions = network.chain.permissions.map((each) => ({ ...each, type: 'mine' }));
      const bytes = await captured(network);
      const fixed = { getpeerinfo: [{}] };
      await using node = await startNode({ chain: { ...network.chain, ...view }, password, fixed });
      const error = await captureRejection(putBack(node, bytes));
      expect(error).toMatchObject({
        name: 'SetBlockMissing',
        message: expect.stringContaining(`master ${found}, and lacks block 40`),
      });
      expect(dumpError(error).includes('addnode')).toBe(!('hashAt' in view));
      const [, lostBlock] = /lostBlock: '(\w+)'/.exec(dumpError(error)) ?? [];
      await expect(putBack(node, bytes, { lostBlock: 'cd'.repeat(32) })).rejects.toMatchObject({
        name: 'SetBlockMissing',
      });
      expect(node.wallet.size).toBe(0);
      expect(await putBack(node, bytes, { lostBlock })).toMatchObject({
        mining: expect.stringContaining('it lacks block 40 of the backup'),
      });
      expect(node.answer('getinfo')).toMatchObject({ miningpaused: true });
    },
  );

  describe('if blocks of the backup, which ends with block 40, were replaced', () => {
    const network = makeNetwork(1);
    const forkAt = (first: number, height = 45) => ({
      ...network.chain,
      height,
      hashAt: (at: number) => at.toString(16).padStart(64, at < first ? '0' : 'f'),
    });
    const nameInConfig = ({ origin }: MockMultiChainNode) => ({ rpc: origin, auth: { password: { env: 'PASSWORD' } } });

    test.each([40, 31])('from block %d on, a restore continues only when a configured peer agrees', async (first) => {
      const bytes = await captured(network);
      await using node = await startNode({ chain: forkAt(first), password });
      await using peer = await startNode({ chain: forkAt(first), password });

      await expect(putBack(node, bytes)).rejects.toMatchObject({
        name: 'SetBlocksReplaced',
        message: expect.stringContaining('up to block 40, were replaced'),
        remedy: expect.stringMatching(/^Add another running node of the chain to `peers`.*lostBlock/),
      });
      expect(node.wallet.size).toBe(0);

      const keys = createKeysComponent(buildNodeConfig(node.origin, { peers: [nameInConfig(peer)] }));
      expect(await keys.preflight?.(bytes, createFetchPorts([]))).toEqual([
        expect.stringContaining(`were replaced, and the peer at ${peer.origin} confirms`),
      ]);
      expect(await putBack(node, bytes, { standby: nameInConfig(peer) })).toMatchObject({
        keys: '1 imported, 0 already there',
      });
    });

    const sameIdentity = { fixed: { getruntimeparams: { handshakelocal: 'replica' } } };

    test.each([
      ['has not reached them', 'SetBlocksReplaced', { chain: forkAt(40, 39) }],
      ['does not accept the password', 'SetBlocksReplaced', { chain: forkAt(40), password: 'another' }],
      ['is the node itself', 'SetBlocksReplaced', { chain: forkAt(40), ...sameIdentity }],
      ['still has them', 'SurvivorForked', { chain: network.chain }],
    ])('a peer that %s confirms nothing', async (_, name, options) => {
      const bytes = await captured(network);
      await using node = await startNode({ chain: forkAt(40), password, ...sameIdentity });
      await using peer = await startNode({ password, ...options });

      await expect(putBack(node, bytes, { peers: [nameInConfig(peer)] })).rejects.toMatchObject({ name });
      expect(node.wallet.size).toBe(0);
    });

    test.each([
      ['more than ten were replaced', 30, {}, 'is on another branch'],
      ['an earlier release took the backup', 40, { settledBlock: undefined }, 'Either the backup’s newest blocks were'],
    ])('no peer’s word is enough if %s', async (_, first, change, text) => {
      const bytes = Buffer.from(JSON.stringify({ ...JSON.parse(String(await captured(network))), ...change }));
      await using node = await startNode({ chain: forkAt(first), password });
      await using peer = await startNode({ chain: forkAt(first), password });

      await expect(putBack(node, bytes, { peers: [nameInConfig(peer)] })).rejects.toMatchObject({
        name: 'SetBlockMissing',
        message: expect.stringContaining(text),
      });
    });
  });

  test('restoring a MultiChain node’s keys is refused while another node has more blocks than it', async () => {
    const network = makeNetwork(1);
    const bytes = await captured(network);
    const fixed = { getpeerinfo: [{ startingheight: 3, synced_headers: 45 }] };
    await using node = await startNode({ chain: network.chain, password, fixed });
    await expect(putBack(node, bytes)).rejects.toMatchObject({ name: 'SurvivorAhead' });
    await using alone = await startNode({ chain: network.chain, password });
    await using survivor = await startNode({ chain: { ...network.chain, height: 45 }, password });
    const other = { rpc: survivor.origin, auth: { password: { env: 'PASSWORD' } } };
    for (const more of [{ peers: [other] }, { standby: other }, { replaces: other }]) {
      await expect(putBack(alone, bytes, more)).rejects.toMatchObject({
        name: 'SurvivorAhead',
        message: expect.stringContaining('master is behind, at block 40'),
      });
    }
    expect([node.wallet.size, alone.wallet.size]).toEqual([0, 0]);
  });

  test.each([42, 50])('a MultiChain key restore is refused if a peer is on a fork (height %d)', async (height) => {
    const network = makeNetwork(1);
    const bytes = await captured(network);
    await using node = await startNode({ chain: { ...network.chain, height: 45 }, password });
    const branch = { ...network.chain, height, hashAt: () => 'ab'.repeat(32) };
    await using survivor = await startNode({ chain: branch, password });
    const peers = [{ rpc: survivor.origin, auth: { password: { env: 'PASSWORD' } } }];
    const error = await captureRejection(putBack(node, bytes, { peers }));
    expect(error).toMatchObject({ name: 'SurvivorForked', remedy: expect.stringMatching(/^Do not connect/) });
    expect(node.wallet.size).toBe(0);
  });

  test('a MultiChain key restore warns if the target node has no peers or no wallet encryption', async () => {
    const network = makeNetwork(1);
    network.chain.permissions = network.chain.permissions.map((each) => ({ ...each, type: 'mine' }));
    const more = { walletPassphrase: { env: 'PASSWORD' } };
    const stored: Buffer[] = [];
    await using old = await startNodeWithAllKeys(network, { passphrase: password, isDamaged: true });
    await createKeysComponent(buildNodeConfig(old.origin, more)).capture(createFetchPorts(stored));
    await using node = await startNode({ chain: network.chain, password });
    expect(
      await createKeysComponent(buildNodeConfig(node.origin, more)).preflight?.(
        Buffer.concat(stored),
        createFetchPorts([]),
      ),
    ).toEqual([
      expect.stringContaining('stores the keys unencrypted'),
      expect.stringContaining('may exist: it has no peer'),
    ]);
  });

  test.each([
    ['mine', [], true],
    ['mine', [{ startingheight: -1 }], true],
    ['mine', [{}], false],
    ['send', [], false],
  ])(
    'a restored MultiChain node is paused only if it may mine and has no peers (permission %s, peers %j)',
    async (type, getpeerinfo, miningpaused) => {
      const network = makeNetwork(1);
      network.chain.permissions = network.chain.permissions.map((each) => ({ ...each, type }));
      const bytes = await captured(network);
      await using node = await startNode({ chain: network.chain, password, fixed: { getpeerinfo } });
      await putBack(node, bytes);
      expect(node.answer('getinfo')).toMatchObject({ miningpaused, incomingpaused: false });
    },
  );

  test('restoring MultiChain keys is refused if the node is on another chain or the backup is damaged', async () => {
    const network = makeNetwork(2);
    const bytes = await captured(network);
    await using stranger = await startNode({ chain: makeNetwork(0).chain, password });
    await expect(putBack(stranger, bytes)).rejects.toMatchObject({ name: 'OtherChain' });
    await using node = await startNode({ chain: network.chain, password });
    const [one, other] = network.keys.map(({ address }) => address);
    const swapped = bytes.toString().replace(`"address":"${one}"`, `"address":"${other}"`);
    for (const damaged of [swapped, bytes.toString().slice(0, -9), '{}']) {
      await expect(putBack(node, Buffer.from(damaged))).rejects.toMatchObject({ name: 'KeysDamaged' });
      expect(parseKeysReading(Buffer.from(damaged))).toMatchObject({ status: 'unknown' });
    }
    expect([stranger.wallet.size, node.wallet.size]).toEqual([0, 0]);
  });

  test('restoring MultiChain keys fails as incomplete if the node does not rescan the chain', async () => {
    const network = makeNetwork(2);
    const bytes = await captured(network);
    const fixed = { importaddress: null };
    await using node = await startNode({ chain: network.chain, password, fixed });
    const texts = network.keys.map(({ text }) => text);
    node.answer('importprivkey', texts, '', false);
    await expect(putBack(node, bytes)).rejects.toMatchObject({ name: 'ImportIncomplete' });
  });
});

describe('keys that are backed up after a copy of wallet.dat', () => {
  const { chain, keys } = makeNetwork(4);
  const addresses = keys.map(({ address }) => address);
  const copied = addresses.slice(0, 3);
  const verdict = ({ reading }: Captured, own: readonly string[]) => {
    const record = { chain: 'chain-1', height: 40, hash: '00', keys: own.length, identity: 'id' };
    const state = stateReadingOf({ format: 'ledgerhold/multichain-state/1', ...record }, own);
    const named = reading?.status === 'known' ? { ...reading, identity: 'id' } : reading;
    const readings = [
      { component: 'state', role: 'state', reading: state },
      { component: 'keys', role: 'keys', reading: named },
    ];
    return evaluateInvariants({ laws: multichain.laws, sameIdentity: multichain.sameIdentity, readings });
  };

  test('verification finds a key for each of the wallet’s addresses, and rejects another wallet’s keys', async () => {
    await using node = await startNodeWithAllKeys({ chain, keys });
    const stored: Buffer[] = [];
    const captured = await captureKeys(buildNodeConfig(node.origin), createFetchPorts(stored), copied);
    expect(verdict(captured, copied)).toMatchObject({ status: 'proven' });
    expect(verdict(captured, addresses.slice(1))).toMatchObject({ status: 'unknown' });
    // As a deep verification reads it.
    expect(parseKeysReading(stored[0] ?? Buffer.of())).toEqual(captured.reading);
  });

  test('a key backup includes addresses that are in wallet.dat but that the node does not list', async () => {
    await using node = await startNodeWithAllKeys({ chain, keys });
    const [, ...rest] = [node.answer('listaddresses', '*', true, 2000, 0)].flat();
    await using other = await startNodeWithAllKeys({ chain, keys }, { fixed: { listaddresses: rest } });
    const captured = await captureKeys(buildNodeConfig(other.origin), createFetchPorts([]), copied);
    expect(captured.notes).toMatchObject({ keys: '4' });
    expect(verdict(captured, copied)).toMatchObject({ status: 'proven' });
  });

  test('a key backup fails if it lacks a key that is in wallet.dat, and names the address', async () => {
    await using node = await startNodeWithAllKeys({ chain, keys: keys.slice(1) });
    const stored: Buffer[] = [];
    const capturing = captureKeys(buildNodeConfig(node.origin), createFetchPorts(stored), copied);
    await expect(capturing).rejects.toMatchObject({
      name: 'CopiedKeyMissing',
      message: expect.stringContaining(`those of ${addresses[0]};`),
    });
    expect(stored).toEqual([]);
  });
});
