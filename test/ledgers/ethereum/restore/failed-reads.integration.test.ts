import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { checkNode } from '#ledgers/ethereum/restore/check.ts';
import { checkNodeDown } from '#ledgers/ethereum/restore/conditions.ts';
import { withDatadirLock } from '#ledgers/ethereum/restore/datadir-lock.ts';
import { checkOnlyCopy } from '#ledgers/ethereum/restore/identity.ts';
import type { Job } from '#ledgers/ethereum/restore/job.ts';
import { checkOneBranch, checkSurvivingBlocks } from '#ledgers/ethereum/restore/late-blocks.ts';
import { listSavedBlockFiles } from '#ledgers/ethereum/restore/saved-blocks.ts';
import { toNamedNode } from '#ledgers/ethereum/restore/survey.ts';
import { serve } from '#test/support/loopback.ts';

let dir: string;
beforeEach(() => void (dir = mkdtempSync(join(tmpdir(), 'lh-failed-reads-'))));
afterEach(() => rmSync(dir, { recursive: true }));

test('a holder’s file that cannot be read keeps a second restore out', async () => {
  const work = join(dir, 'data/work');
  mkdirSync(join(work, 'holder-other'), { recursive: true });

  await expect(withDatadirLock(work, async () => {})).rejects.toMatchObject({ name: 'FileUnreadable' });
});

test('a folder of saved blocks that cannot be listed does not count as empty', async () => {
  writeFileSync(join(dir, 'file'), '');

  expect(await listSavedBlockFiles({ folder: join(dir, 'none'), node: 'chain' })).toEqual([]);
  await expect(listSavedBlockFiles({ folder: join(dir, 'file'), node: 'chain' })).rejects.toMatchObject({
    name: 'FileUnreadable',
  });
});

const HASH = `0x${'ab'.repeat(32)}`;

test.each<[object, string, string]>([
  [{ result: '0x0' }, 'ready', 'has block 5'],
  [{ result: null }, 'crashed', 'without its state'],
  [{ error: { code: -32000, message: 'World state unavailable' } }, 'crashed', 'without its state'],
  [{ error: { code: -32000, message: 'missing trie node ab (path )' } }, 'crashed', 'without its state'],
  [{ error: { code: -32603, message: 'Internal error' } }, 'unknown', 'Internal error'],
  [{ error: { code: -32601, message: 'Method not found' } }, 'ready', 'its state was not checked'],
])('a validator that has the block, and answers %j for a balance, is %s', async (balance, state, text) => {
  const answer = ({ id, method, params }: { id: number; method: string; params: unknown[] }) => {
    if (method === 'eth_getBalance') return { jsonrpc: '2.0', id, ...balance };
    const block = params[0] === '0x5' ? { number: '0x5', hash: HASH } : null;
    return { jsonrpc: '2.0', id, result: method === 'eth_blockNumber' ? '0x5' : block };
  };
  await using server = await serve(async (request, response) => {
    const body = Object(await json(request));
    response.setHeader('content-type', 'application/json').setHeader('connection', 'close');
    response.end(JSON.stringify(Array.isArray(body) ? body.map(answer) : answer(body)));
  });
  const node = toNamedNode('--rpc', server.origin, AbortSignal.any([]));

  expect(await checkNode(node, 5, new Map([[5, HASH]]))).toMatchObject({ state, text: expect.stringContaining(text) });
});

type Handler = Parameters<typeof serve>[0];

const answerWith =
  (status: number, body = ''): Handler =>
  (_, response) =>
    response.writeHead(status, { connection: 'close' }).end(body);

/** Only the height gets through. */
const filterMethods =
  (status: number): Handler =>
  async (request, response) => {
    const { id, method } = Object(await json(request));
    response.writeHead(method === 'eth_blockNumber' ? 200 : status, { connection: 'close' });
    response.end(method === 'eth_blockNumber' ? JSON.stringify({ jsonrpc: '2.0', id, result: '0x5' }) : '');
  };

const toNode = (origin: string) => toNamedNode('--rpc', origin, AbortSignal.any([]));

/** The other node for the checks of the blocks and the key, and the own one for the check of the stop. */
async function checkBeforeStart(origin: string) {
  const plan = { node: 'chain', head: { number: 5 }, createdAt: '2026-11-01T00:00:00Z' };
  const ctx = {
    resolvePath: (path: string) => join(dir, path),
    clock: { now: () => new Date() },
    config: { nodes: [] },
  };
  const job = {
    ctx,
    plan,
    file: 'plan.json',
    others: [toNode(origin)],
    identity: { id: 'ab'.repeat(64) },
  } as never as Job;
  const last = { number: 5, hash: HASH };

  const seen = await Promise.all([
    checkOneBranch(job, last),
    checkSurvivingBlocks(job, last),
    checkOnlyCopy(job),
    checkNodeDown({ ...job, own: toNode(origin) }, { ctx } as never),
  ]);
  return seen.map(({ state, unread }) => unread?.name ?? state);
}

test.each<[string, Handler, string]>([
  ['fails with 500', answerWith(500), 'RpcUnavailable'],
  ['is too busy', answerWith(503), 'RpcUnavailable'],
  ['refuses the login', answerWith(401), 'RpcRefused'],
  ['drops the connection', (request) => request.socket.destroy(), 'HostUnreachable'],
  ['hangs', () => {}, 'RequestTimedOut'],
  ['is gone behind its proxy', answerWith(502), 'done'],
  ['is gone behind its load balancer', answerWith(503, 'no healthy upstream'), 'done'],
  ['has lost its route', answerWith(404), 'done'],
])('the checks before a start tell whether a node is absent if it %s', async (_, handler, expected) => {
  await using server = await serve(handler);

  expect(await checkBeforeStart(server.origin)).toEqual(Array(4).fill(expected));
});

test('a node whose port is closed needs no confirmation', async () => {
  const server = await serve(() => {});
  await server[Symbol.asyncDispose]();

  expect(await checkBeforeStart(server.origin)).toEqual(Array(4).fill('done'));
});

test.each([
  ['is overloaded', 500, 'RpcUnavailable'],
  ['has a gateway that forbids it', 403, undefined],
])('the search for a second copy asks for the id of a node that %s', async (_, status, failure) => {
  await using server = await serve(filterMethods(status));
  const job = { others: [toNode(server.origin)], identity: { id: 'ab'.repeat(64) } } as unknown as Job;

  expect((await checkOnlyCopy(job)).unread?.name).toBe(failure);
});
