import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, describe, expect, test } from '@jest/globals';
import { createGuardedHttp, type Http } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import type { Client } from '#protocols/ethereum/clients.ts';
import { openChainNode } from '#protocols/ethereum/nodes/chain-node.ts';
import type { BlockFault } from '#test/fakes/chain/block-faults.ts';
import type { Dialect } from '#test/fakes/chain/ethereum-dialects.ts';
import type { CallFault, EthereumNodeOptions } from '#test/fakes/chain/ethereum-node.ts';
import { type ObservedNode, SECRET_PATH, startObservedNode } from '#test/support/chain/nodes.ts';
import { buildToyChain, type ToyChain } from '#test/support/chain/toy-chain.ts';
import { captureRejection, dumpError } from '#test/support/errors.ts';

const COUNT = 300;
let chain: ToyChain;
beforeAll(async () => {
  chain = await buildToyChain(Array.from({ length: COUNT }, () => ({})));
});

const LAST = COUNT - 1;
const fixture = (options: Partial<EthereumNodeOptions> = {}, settings: Parameters<typeof startObservedNode>[1] = {}) =>
  startObservedNode({ blocks: chain.blocks, ...options }, settings);

async function read({ node }: ObservedNode, first = 0, last = LAST): Promise<number> {
  let next = first;
  for await (const block of node.streamBlocks(first, last)) {
    if (!Buffer.from(block).equals(chain.blocks[next] ?? new Uint8Array())) throw new Error(`block ${next} differs`);
    next += 1;
  }
  return next - first;
}

/** Methods of the batches that blocks came in, and their sizes. */
const batches = ({ fake }: ObservedNode) =>
  fake.requests
    .map((calls) => ({ method: calls[0]?.method ?? '', size: calls.length }))
    .filter(({ method, size }) => size > 1 && method !== 'web3_clientVersion');

describe('reading blocks from a node', () => {
  test.each<[Dialect, Client, string]>([
    ['geth', 'geth', 'debug_getRawBlock'],
    ['quorum', 'quorum', 'debug_getBlockRlp'],
    ['besu', 'besu', 'debug_getRawBlock'],
    ['json-only', 'geth', 'eth_getBlockByNumber'],
  ])('a block export from %s returns every block in order', async (dialect, client, method) => {
    await using watched = await fixture({ dialect }, { client });
    expect(await read(watched)).toBe(COUNT);
    expect(new Set(batches(watched).map((batch) => batch.method))).toEqual(new Set([method]));
    expect(watched.warnings).toEqual([]);
  });

  test.each<[string, Dialect, string, Client]>([
    ['an unknown client', 'quorum', 'something/v1', 'besu'],
    ['an old geth, which has the older method alone', 'quorum', 'Geth/v1.10.26-stable/linux-amd64/go1.18', 'geth'],
  ])(
    'a block export falls back to the older RPC method for reading blocks from %s',
    async (_, dialect, version, client) => {
      await using watched = await fixture({ dialect, version }, { client });
      expect(await read(watched)).toBe(COUNT);
      expect(batches(watched)[0]?.method).toBe('debug_getBlockRlp');
    },
  );

  test('a block export warns, but continues, if the node runs another client than configured', async () => {
    await using watched = await fixture({ dialect: 'quorum' }, { client: 'besu' });
    expect(await read(watched)).toBe(COUNT);
    expect(watched.warnings).toEqual(['node-1 is quorum, but the config says besu']);
  });

  test.each<[string, CallFault]>([
    ['401', { status: 401, text: 'who are you' }],
    ['403', { status: 403, text: 'method not allowed' }],
    ['404', { status: 404 }],
    ['405', { status: 405 }],
    ['501', { status: 501 }],
    ['a web page', { text: '<html>sign in</html>' }],
    ['a method that is not found', { error: { code: -32601, message: 'no' } }],
    ['a resource that is not found', { error: { code: -32001, message: 'unauthorized' } }],
    ['a custom error', { error: { code: -32000, message: 'this endpoint is for wallets' } }],
    ['nothing', { error: { code: 0, message: '' } }],
  ])('a block export works through a proxy that answers all but eth_ methods with %s', async (_, refusal) => {
    await using watched = await fixture();
    // Who it is, and both ways to get a block raw.
    watched.fake.plan(refusal, refusal, refusal);
    expect(await read(watched)).toBe(COUNT);
    expect(new Set(batches(watched).map(({ method }) => method))).toEqual(new Set(['eth_getBlockByNumber']));
    expect(watched.pauses).toEqual([]);
  });

  test('a block export streams exactly the requested range, one block at a time', async () => {
    await using watched = await fixture();
    expect(await read(watched, 17, 17)).toBe(1);
    expect(await read(watched, 200, LAST)).toBe(100);
    expect(await read(watched, 5, 4)).toBe(0);
  });

  test('the JSON-RPC batch size for reading blocks grows from 8 to at most 100', async () => {
    const long = await buildToyChain(Array.from({ length: 1000 }, () => ({})));
    await using watched = await startObservedNode({ blocks: long.blocks });
    let blocks = 0;
    for await (const _ of watched.node.streamBlocks(0, 999)) blocks += 1;
    expect(blocks).toBe(1000);
    const sizes = batches(watched).map(({ size }) => size);
    expect(sizes[0]).toBe(8);
    expect(Math.max(...sizes)).toBe(100);
  });

  test('large blocks are requested in smaller batches, to limit the size of each response', async () => {
    const large = { more: [new Uint8Array(1 << 20)] };
    const long = await buildToyChain([
      ...Array.from({ length: 8 }, () => ({})),
      ...Array.from({ length: 24 }, () => large),
    ]);
    await using watched = await startObservedNode({ blocks: long.blocks, limits: { answerBytes: 10 << 20 } });
    let blocks = 0;
    for await (const _ of watched.node.streamBlocks(0, 31)) blocks += 1;
    expect(blocks).toBe(32);
    expect(batches(watched).at(-1)?.size).toBeLessThanOrEqual(4);
  });

  test.each<[string, Partial<EthereumNodeOptions>, CallFault[]]>([
    ['refuses more than 10 calls at once with one error object', { limits: { items: 10 } }, []],
    ['refuses more than one call at once', { limits: { items: 1 } }, []],
    ['answers 404 to more than one call at once', { limits: { items: 1, itemsStatus: 404 } }, []],
    ['answers 500 to more than one call at once', { limits: { items: 1, itemsStatus: 500 } }, []],
    ['refuses large requests with 413', { limits: { requestBytes: 800 } }, []],
    ['says response too large for the tail', { limits: { answerBytes: 8000 } }, []],
    ['answers half a batch', {}, [{ answers: 'half' }, { answers: 'half' }]],
    ['answers a batch in reverse order', {}, [{ answers: 'reversed' }]],
    ['answers one bare error object', {}, [{ error: { code: -32005, message: 'no' }, bare: true }]],
    ['hangs up', {}, ['drop', 'drop']],
    ['answers 503', {}, [{ status: 503 }, { status: 429 }]],
    ['is silent once', {}, ['silence']],
    ['stalls in the middle of an answer', {}, ['stall']],
  ])('every block is still downloaded from a node that %s', async (_, options, faults) => {
    const hangs = faults.some((fault) => fault === 'silence' || fault === 'stall');
    await using watched = await fixture({ ...options, silenceMs: 30_000 }, hangs ? { totalMs: 2_000 } : {});
    await read(watched, 0, 0);
    watched.fake.plan(...faults);
    expect(await read(watched)).toBe(COUNT);
  });

  test('reading blocks falls back to single requests if the node refuses JSON-RPC batches', async () => {
    await using watched = await fixture({ limits: { items: 1, itemsStatus: 500 } });
    expect(await read(watched)).toBe(COUNT);
    expect(batches(watched).length).toBeLessThan(25);
  });

  /** A node whose requests are seen as they are made and answered. */
  function seen({ fake }: ObservedNode) {
    const state = { open: 0, most: 0, signals: [] as (AbortSignal | undefined)[] };
    const plain = createGuardedHttp(createOriginAllowlist([fake.url]));
    const http: Http = async (url, call) => {
      state.open += 1;
      state.most = Math.max(state.most, state.open);
      state.signals.push(call?.signal);
      return await plain(url, call).finally(() => {
        state.open -= 1;
      });
    };
    const settings = { name: 'node-2', url: fake.url, client: 'geth' } as const;
    return { state, node: openChainNode({ ...settings, http, pause: async () => {}, random: () => 0 }) };
  }

  test('at most two block requests run at once, however slowly the blocks are consumed', async () => {
    await using watched = await fixture();
    const { node, state } = seen(watched);
    let blocks = 0;
    for await (const _ of node.streamBlocks(0, LAST)) if (++blocks % 50 === 0) await sleep(20);
    expect({ blocks, most: state.most }).toEqual({ blocks: COUNT, most: 2 });
  });

  test('a block export stops requesting blocks from the node once its output is no longer read', async () => {
    await using watched = await fixture({ silenceMs: 5_000 });
    const { node, state } = seen(watched);
    watched.fake.onRequest((before) => (before === 3 ? watched.fake.plan('silence') : undefined));
    for await (const _ of node.streamBlocks(0, LAST)) break;
    while (state.open > 0) await sleep(5);
    expect(state.signals.length).toBeLessThan(6);
  });

  test('an aborted block export fails with the error that was passed to abort()', async () => {
    await using watched = await fixture({ silenceMs: 5_000 });
    await read(watched, 0, 0);
    watched.fake.plan('silence', 'silence');
    const abort = new AbortController();
    const reason = new Error('stopped');
    setTimeout(() => abort.abort(reason), 30);
    const reading = async () => {
      for await (const _ of watched.node.streamBlocks(0, LAST, abort.signal)) continue;
    };
    await expect(reading()).rejects.toBe(reason);
  });
});

describe('a faulty node', () => {
  const OTHER = 40;
  test.each<[string, BlockFault, string]>([
    ['HistoryPruned', 'pruned', 'node-1 has deleted block 70: it does not keep such old blocks'],
    ['BlockMissing', 'null', 'node-1 does not return block 70, although its newest block is 299'],
    ['BlockMissing', '0x', 'although its newest block is 299'],
    ['BlockMissing', 'crashed', 'although its newest block is 299'],
    ['AnswerUnreadable', 'truncated', 'node-1 answers debug_getRawBlock with bytes for block 70 that are not a block'],
    ['AnswerUnreadable', 'odd', 'that is not hexadecimal'],
    ['AnswerUnreadable', 'not hex', 'that is not hexadecimal'],
    ['NotJsonRpc', 'left out', 'node-1 does not speak JSON-RPC'],
    ['NodeRefused', 'too large', 'error -32003: response too large'],
    ['NodeRefused', { error: { code: -32000, message: 'out of luck' } }, 'error -32000: out of luck'],
  ])('reading blocks fails with %s if the node answers %j for one block', async (name, fault, message) => {
    await using watched = await fixture();
    watched.fake.spoil(70, fault);
    const error = await captureRejection(read(watched));
    expect(error).toMatchObject({ name, message: expect.stringContaining(message) });
    expect(dumpError(error)).not.toContain(SECRET_PATH);
  });

  test('downloading blocks fails, before the bad block is passed on, if the node returns the wrong block', async () => {
    await using watched = await fixture();
    watched.fake.spoil(70, { bytes: chain.blocks[OTHER] ?? new Uint8Array() });
    let blocks = 0;
    const reading = async () => {
      for await (const _ of watched.node.streamBlocks(0, LAST)) blocks += 1;
    };
    await expect(reading()).rejects.toMatchObject({
      name: 'OtherBlock',
      message: 'node-1 returns block 40 instead of block 70',
    });
    expect(blocks).toBeLessThanOrEqual(70);
  });

  test('reading a block fails with AnswerUnreadable if the node sends extra bytes after it', async () => {
    await using watched = await fixture();
    watched.fake.spoil(3, { bytes: Buffer.concat([chain.blocks[3] ?? Buffer.alloc(0), Buffer.alloc(1)]) });
    expect(await captureRejection(read(watched))).toMatchObject({ name: 'AnswerUnreadable' });
  });

  test('reading blocks fails with NodeWentBackwards if the node’s head drops below the block being read', async () => {
    await using watched = await fixture();
    watched.fake.onRequest((before) => (before >= 4 ? watched.fake.setHead(60) : undefined));
    expect(await captureRejection(read(watched))).toMatchObject({
      name: 'NodeWentBackwards',
      message: expect.stringMatching(/^node-1 no longer has block \d+: its newest block is 60$/),
    });
  });

  test('reading blocks fails with BlockNotRebuilt if a block’s JSON does not match its hash', async () => {
    await using watched = await fixture({ dialect: 'json-only' });
    watched.fake.spoil(9, { bytes: chain.blocks[9] ?? new Uint8Array(), hash: `0x${'ab'.repeat(32)}` });
    expect(await captureRejection(read(watched))).toMatchObject({ name: 'BlockNotRebuilt' });
  });

  test('an API key that the node echoes is not printed', async () => {
    await using watched = await fixture();
    watched.fake.plan({ error: { code: -32000, message: `invalid key ${SECRET_PATH.slice(0, 12)}` } });
    const error = await captureRejection(watched.node.fetchHead());
    expect(error).toMatchObject({ name: 'NodeRefused', message: expect.stringContaining('invalid key ***') });
  });

  test.each<[string, CallFault]>([
    ['RpcUnavailable', { status: 502 }],
    ['HostUnreachable', 'drop'],
    ['RequestTimedOut', 'silence'],
  ])('a request to a chain node fails with %s after three attempts, with pauses between them', async (name, fault) => {
    await using watched = await fixture({ silenceMs: 30_000 }, { totalMs: fault === 'silence' ? 500 : 20_000 });
    watched.fake.plan(fault, fault, fault);
    const error = await captureRejection(watched.node.fetchHead());
    expect(error).toMatchObject({ name, message: expect.stringContaining('node-1') });
    expect(dumpError(error)).not.toContain(SECRET_PATH);
    expect(watched.pauses).toEqual([1, 4]);
    expect(watched.fake.requests).toHaveLength(3);
  });

  test.each<[string, CallFault]>([
    ['NotJsonRpc', { text: '<html>sign in</html>' }],
    ['NodeRefused', { error: { code: -32000, message: 'no' } }],
    ['RpcRefused', { status: 403 }],
    ['EncodedBody', 'gzip bomb'],
  ])('reading blocks fails with %s at once, since a retry cannot help', async (name, fault) => {
    await using watched = await fixture();
    watched.fake.plan(fault);
    expect(await captureRejection(watched.node.fetchHead())).toMatchObject({ name });
    expect(watched.pauses).toEqual([]);
  });
});

describe('querying a node’s chain', () => {
  test('an Ethereum node’s head block is read over JSON-RPC', async () => {
    await using watched = await fixture();
    expect(await watched.node.fetchHead()).toBe(LAST);
    watched.fake.setHead(0);
    expect(await watched.node.fetchHead()).toBe(0);
  });

  test.each<Dialect>(['geth', 'besu'])(
    'a %s node is asked for its latest finalized block, and may answer that it has none',
    async (dialect) => {
      await using watched = await fixture({ dialect });
      expect(await watched.node.fetchFinalized()).toBeUndefined();
      watched.fake.setFinalized(0);
      expect(await watched.node.fetchFinalized()).toBe(0);
      watched.fake.setFinalized(64);
      expect(await watched.node.fetchFinalized()).toBe(64);
    },
  );

  test('a node that does not support asking for the finalized block is treated as having none', async () => {
    await using watched = await fixture({ dialect: 'quorum' });
    expect(await watched.node.fetchFinalized()).toBeUndefined();
  });

  test('an Ethereum node counts as having no finalized block if only that query gives an internal error', async () => {
    await using watched = await fixture();
    const crashed = { error: { code: -32603, message: 'method handler crashed' } };
    watched.fake.plan(crashed);
    expect(await watched.node.fetchFinalized()).toBeUndefined();
    const internal = { error: { code: -32603, message: 'Internal error' } };
    watched.fake.plan(internal, { answers: 'reversed' }, internal);
    expect(await watched.node.fetchFinalized()).toBeUndefined();
    expect(watched.fake.requests.map(([call]) => call?.params[0])).toEqual([
      'finalized',
      'finalized',
      'latest',
      'finalized',
    ]);
  });

  test('if an Ethereum node answers "invalid block number" for its finalized block, it counts as having none', async () => {
    await using watched = await fixture();
    watched.fake.plan({ error: { code: -32000, message: 'invalid block number' } });
    expect(await watched.node.fetchFinalized()).toBeUndefined();
  });

  test('a failed query is not mistaken for a node without a finalized block', async () => {
    await using watched = await fixture();
    const error = { code: -32603, message: 'internal error' };
    watched.fake.plan({ error }, { error });
    expect(await captureRejection(watched.node.fetchFinalized())).toMatchObject({ name: 'NodeRefused' });
    watched.fake.setFinalized(64);
    watched.fake.plan({ error });
    expect(await watched.node.fetchFinalized()).toBe(64);
  });

  test('block hashes are returned in the requested order, and none for a missing block', async () => {
    await using watched = await fixture();
    watched.fake.plan({ answers: 'reversed' });
    expect(await watched.node.fetchHashes([LAST, 0, 5, COUNT])).toEqual([
      chain.hashes[LAST],
      chain.hashes[0],
      chain.hashes[5],
      undefined,
    ]);
    expect(watched.fake.requests).toHaveLength(1);
    expect(await watched.node.fetchHashes([])).toEqual([]);
  });

  test('fetching a block’s hash fails if the node returns a different block', async () => {
    await using watched = await fixture();
    watched.fake.spoil(7, { bytes: chain.blocks[8] ?? new Uint8Array() });
    expect(await captureRejection(watched.node.fetchHashes([7]))).toMatchObject({ name: 'OtherBlock' });
  });
});
