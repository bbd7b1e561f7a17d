import { beforeAll, expect, test } from '@jest/globals';
import { createGuardedHttp, type Http, type HttpResponse } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { openChainNode } from '#protocols/ethereum/nodes/chain-node.ts';
import { startFakeEthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { buildToyChain, type ToyChain } from '#test/support/chain/toy-chain.ts';

const COUNT = 600;
let chain: ToyChain;
beforeAll(async () => {
  chain = await buildToyChain(Array.from({ length: COUNT }, () => ({})));
});

interface Call {
  readonly id: number;
  readonly params: readonly unknown[];
}

/** Decides for each request. `forward` sends some of its calls to the node, and resolves to their outcomes. */
type Gateway = (calls: Call[], forward: (calls: Call[]) => Promise<unknown[]>) => Promise<unknown>;

const TOO_MANY: HttpResponse = { status: 429, headers: new Map([['retry-after', '20']]), body: Buffer.alloc(0) };

/** Exports the chain, and resolves to the sizes of the batches that reached the node. Pauses are skipped. */
async function exportThrough(gateway: Gateway): Promise<number[]> {
  await using fake = await startFakeEthereumNode({ blocks: chain.blocks });
  const direct = createGuardedHttp(createOriginAllowlist([fake.url]));
  const forwarded: Call[][] = [];
  const forward = async (calls: Call[]): Promise<unknown[]> => {
    forwarded.push(calls);
    return JSON.parse((await direct(fake.url, { method: 'POST', body: JSON.stringify(calls) })).body.toString());
  };
  const http: Http = async (_, call) => {
    const answer = await gateway([JSON.parse(call?.body ?? '')].flat(), forward);
    return answer === TOO_MANY
      ? TOO_MANY
      : { status: 200, headers: new Map(), body: Buffer.from(JSON.stringify(answer)) };
  };
  const timing = { pause: async () => {}, random: () => 0.5 };
  const node = openChainNode({ name: 'node-1', url: fake.url, client: 'geth', http, ...timing });

  const blocks = await Array.fromAsync(node.streamBlocks(0, COUNT - 1));
  expect(Buffer.concat(blocks).equals(Buffer.concat(chain.blocks))).toBe(true);

  // The first two requests detect the client and its method.
  const batches = forwarded.slice(2);
  expect(batches.flat()).toHaveLength(COUNT);
  return batches.map(({ length }) => length);
}

test.each<[string, unknown]>([
  ['HTTP 429', TOO_MANY],
  ['one error for the batch', { id: null, error: { code: -32005, message: 'rate limit exceeded' } }],
])('a limit of requests that answers %s makes no batch smaller, and no block is fetched twice', async (_, refusal) => {
  const unlimited = await exportThrough((calls, forward) => forward(calls));
  const refused = new Set<unknown>();

  const limited = await exportThrough(async (calls, forward) => {
    const firstBlock = calls[0]?.params[0];
    if (calls.length === 1 || refused.has(firstBlock)) return forward(calls);
    refused.add(firstBlock);
    return refusal;
  });
  expect(refused.size).toBe(limited.length);
  expect(limited.length).toBeLessThanOrEqual(unlimited.length + 1);
});

test('the blocks that a limit of calls lets through are kept', async () => {
  const error = { code: -32005, message: 'limit exceeded' };
  const sizes = await exportThrough(async (calls, forward) => [
    ...(await forward(calls.slice(0, 60))),
    ...calls.slice(60).map(({ id }) => ({ id, error })),
  ]);

  expect(Math.max(...sizes)).toBe(60);
});

test('batches shrink if a limit of calls never lets a large one pass', async () => {
  const sizes = await exportThrough(async (calls, forward) => (calls.length > 70 ? TOO_MANY : forward(calls)));
  expect(sizes.length).toBeLessThan(25);
});
