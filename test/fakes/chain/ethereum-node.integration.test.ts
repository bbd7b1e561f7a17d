import { beforeAll, describe, expect, test } from '@jest/globals';
import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { buildToyChain, buildToyTransactions, type ToyChain } from '../../support/chain/toy-chain.ts';
import { captureRejection } from '../../support/errors.ts';
import type { Dialect } from './ethereum-dialects.ts';
import { type EthereumNode, startFakeEthereumNode } from './ethereum-node.ts';

let chain: ToyChain;
beforeAll(async () => {
  chain = await buildToyChain([{}, { transactions: buildToyTransactions(1) }, {}]);
});

async function post(node: EthereumNode, body: unknown, totalMs = 20_000): Promise<{ status: number; body: unknown }> {
  const http = createGuardedHttp(createOriginAllowlist([node.url]), { totalMs });
  const { status, body: bytes } = await http(node.url, { method: 'POST', body: JSON.stringify(body) });
  return { status, body: status === 200 ? (JSON.parse(bytes.toString()) as unknown) : bytes.toString() };
}
const call = (method: string, ...params: unknown[]) => ({ jsonrpc: '2.0', id: 7, method, params });
const getBlockHex = (number: number) => Buffer.from(chain.blocks[number] ?? []).toString('hex');

async function callNode(dialect: Dialect, method: string, ...params: unknown[]) {
  await using node = await startFakeEthereumNode({ blocks: chain.blocks, dialect });
  return (await post(node, call(method, ...params))).body;
}

describe('the fake of an Ethereum node', () => {
  test('the fake Ethereum node returns raw blocks like the real client', async () => {
    expect(await callNode('geth', 'debug_getRawBlock', '0x1')).toMatchObject({ id: 7, result: `0x${getBlockHex(1)}` });
    expect(await callNode('quorum', 'debug_getBlockRlp', 1)).toMatchObject({ result: getBlockHex(1) });
    expect(await callNode('quorum', 'debug_getBlockRlp', '0x1')).toMatchObject({ error: { code: -32602 } });
    expect(await callNode('geth', 'debug_getBlockRlp', 1)).toMatchObject({ error: { code: -32601 } });
    expect(await callNode('json-only', 'debug_getRawBlock', '0x1')).toMatchObject({ error: { code: -32601 } });
  });

  test('the fake Ethereum node answers a request for a missing block like the real client', async () => {
    expect(await callNode('geth', 'debug_getRawBlock', '0x3')).toMatchObject({ result: '0x' });
    expect(await callNode('besu', 'debug_getRawBlock', '0x3')).toMatchObject({ result: null });
    expect(await callNode('quorum', 'debug_getBlockRlp', 3)).toMatchObject({
      error: { message: 'block #3 not found' },
    });
  });

  test('the fake Ethereum node returns a block by number, and null for a block that it does not have yet', async () => {
    await using node = await startFakeEthereumNode({ blocks: chain.blocks });
    const shown = await post(node, call('eth_getBlockByNumber', '0x1', true));
    expect(shown.body).toMatchObject({ result: { number: '0x1', hash: chain.hashes[1], parentHash: chain.hashes[0] } });
    node.setHead(0);
    expect((await post(node, call('eth_getBlockByNumber', '0x1', true))).body).toMatchObject({ result: null });
    expect((await post(node, call('eth_blockNumber'))).body).toMatchObject({ result: '0x0' });
  });

  test('the fake Ethereum node produces injected faults in order, and then recovers', async () => {
    await using node = await startFakeEthereumNode({ blocks: chain.blocks, silenceMs: 30_000 });
    const batch = [1, 2].map((id) => ({ ...call('eth_blockNumber'), id }));
    node.plan({ status: 413, text: 'too large' }, { answers: 'half' }, { error: { code: -32600, message: 'no' } });
    node.plan('drop', 'silence', 'stall', 'gzip bomb');
    expect(await post(node, batch)).toEqual({ status: 413, body: 'too large' });
    expect((await post(node, batch)).body).toMatchObject([{ id: 1 }]);
    expect((await post(node, batch)).body).toMatchObject([{ id: null, error: { code: -32600 } }]);
    expect(await captureRejection(post(node, batch))).toMatchObject({ name: 'HostUnreachable' });
    for (const _ of ['silence', 'stall'])
      expect(await captureRejection(post(node, batch, 500))).toMatchObject({ name: 'RequestTimedOut' });
    expect(await captureRejection(post(node, batch))).toMatchObject({ name: 'EncodedBody' });
    expect((await post(node, batch)).body).toMatchObject([{ id: 1 }, { id: 2 }]);
    expect(node.requests).toHaveLength(8);
  });

  test('the fake Ethereum node answers "response too large" only for the batch items that do not fit', async () => {
    await using node = await startFakeEthereumNode({
      blocks: chain.blocks,
      limits: { answerBytes: 2 * getBlockHex(0).length },
    });
    const batch = [0, 1, 2].map((id) => ({ ...call('debug_getRawBlock', `0x${id}`), id }));
    const { body } = await post(node, batch);
    expect(body).toMatchObject([
      { result: `0x${getBlockHex(0)}` },
      { error: { code: -32003 } },
      { error: { code: -32003 } },
    ]);
  });
});
