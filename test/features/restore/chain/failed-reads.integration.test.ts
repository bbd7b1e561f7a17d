import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { checkNode } from '../../../../src/features/restore/ledgers/chain/check.ts';
import { withDatadirLock } from '../../../../src/features/restore/ledgers/chain/datadir-lock.ts';
import { checkOnlyCopy } from '../../../../src/features/restore/ledgers/chain/identity.ts';
import type { Job } from '../../../../src/features/restore/ledgers/chain/job.ts';
import { listSavedBlockFiles } from '../../../../src/features/restore/ledgers/chain/saved-blocks.ts';
import { toNamedNode } from '../../../../src/features/restore/ledgers/chain/survey.ts';
import { serve } from '../../../support/loopback.ts';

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

test.each([
  ['is overloaded', 200, 500, 'unknown'],
  ['has a gateway that forbids it', 200, 403, 'done'],
  ['is gone behind its proxy', 502, 502, 'done'],
])('the search for a second copy asks for the id of a node that %s', async (_, ofHeight, ofOthers, state) => {
  await using server = await serve(async (request, response) => {
    const { id, method } = Object(await json(request));
    const status = method === 'eth_blockNumber' ? ofHeight : ofOthers;
    response.writeHead(status, { 'content-type': 'application/json', connection: 'close' });
    response.end(status === 200 ? JSON.stringify({ jsonrpc: '2.0', id, result: '0x5' }) : '');
  });

  const node = toNamedNode('--rpc', server.origin, AbortSignal.any([]));
  const job = { others: [node], identity: { id: 'ab'.repeat(64) } } as unknown as Job;

  expect(await checkOnlyCopy(job)).toMatchObject({ state });
});
