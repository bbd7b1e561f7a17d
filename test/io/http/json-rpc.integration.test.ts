import { describe, expect, test } from '@jest/globals';
import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { createJsonRpcClient, type RpcBatch } from '#io/http/json-rpc.ts';
import { captureRejection, dumpError } from '../../support/errors.ts';
import { readRequestBody, serve } from '../../support/loopback.ts';

interface Request {
  readonly id: number;
  readonly method: string;
}
/** Answers what `reply` makes of the parsed body; text is sent as it is. */
async function asked(
  count: number,
  reply: (body: Request | Request[]) => unknown,
  { status = 200, maxBytes = 100_000, errorsHaveStatus = false } = {},
): Promise<RpcBatch> {
  await using server = await serve(async (request, response) => {
    const answer = reply(JSON.parse(await readRequestBody(request)) as Request | Request[]);
    response.writeHead(status).end(typeof answer === 'string' ? answer : JSON.stringify(answer));
  });
  const http = createGuardedHttp(createOriginAllowlist([server.origin]), { maxBytes });
  const rpc = createJsonRpcClient({
    name: 'validator-1',
    url: `${server.origin}/key/secret-path`,
    errorsHaveStatus,
    http,
  });
  return await rpc(Array.from({ length: count }, (_, n) => ({ method: `m${n}`, params: [] })));
}

const echo = ({ id, method }: Request) => ({ jsonrpc: '2.0', id, result: method });
const list = (body: Request | Request[]): Request[] => [body].flat();
const outcomesOf = (batch: RpcBatch) => (batch.kind === 'answers' ? batch.outcomes : batch.why);

describe('calls over JSON-RPC', () => {
  test('several JSON-RPC calls are sent as one batch, and a single call without an array', async () => {
    expect(outcomesOf(await asked(2, (body) => (Array.isArray(body) ? body.map(echo) : 'bare')))).toEqual([
      { result: 'm0' },
      { result: 'm1' },
    ]);
    expect(outcomesOf(await asked(1, (body) => (Array.isArray(body) ? 'array' : echo(body))))).toEqual([
      { result: 'm0' },
    ]);
  });

  test('JSON-RPC responses are matched by id in any order, and a missing one stays unanswered', async () => {
    const batch = await asked(3, (body) => [...list(body).slice(1).map(echo).reverse(), { id: 99_999, result: 'old' }]);
    expect(outcomesOf(batch)).toEqual([undefined, { result: 'm1' }, { result: 'm2' }]);
  });

  test('JSON-RPC responses are matched even if the server returns ids as strings', async () => {
    const batch = await asked(2, (body) => list(body).map((one) => ({ ...echo(one), id: String(one.id) })));
    expect(outcomesOf(batch)).toEqual([{ result: 'm0' }, { result: 'm1' }]);
  });

  test('a JSON-RPC batch can mix errors and results, and unprintable characters are removed', async () => {
    const error = { code: -32003, message: `too\nlarge\u001b[31m ${'x'.repeat(500)}` };
    const batch = await asked(2, (body) => list(body).map((one, at) => (at === 0 ? echo(one) : { id: one.id, error })));
    const [, second] = batch.kind === 'answers' ? batch.outcomes : [];
    expect(second).toMatchObject({
      error: { code: -32003, message: expect.stringMatching(/^too large \[31m x{185}$/) },
    });
  });

  test.each<[string, (body: Request | Request[]) => unknown, number]>([
    ['413', () => 'too large', 413],
    ['400', () => 'no batches', 400],
    ['404, for a path that takes single calls alone', () => 'no batches', 404],
    ['422', () => 'no batches', 422],
    [
      'one error with the id of the first call, as geth',
      (body) => [{ id: list(body)[0]?.id, error: { code: -32600, message: 'batch too large' } }],
      200,
    ],
    ['one error object in an array', () => [{ id: null, error: { code: -32600, message: 'batch too large' } }], 200],
    ['one bare error object', () => ({ id: null, error: { code: -32005, message: 'too many' } }), 200],
    ['more bytes than are read', () => 'x'.repeat(200_000), 200],
  ])(
    'a batch of JSON-RPC calls is treated as too large for the server if the reply is %s',
    async (_, reply, status) => {
      expect(await asked(2, reply, { status })).toMatchObject({ kind: 'too much', why: expect.any(String) });
    },
  );

  test('an error or oversized response to a single JSON-RPC call is not reported as "batch too large"', async () => {
    const batch = await asked(1, () => ({ id: null, error: { code: -32600, message: 'no' } }));
    expect(outcomesOf(batch)).toEqual([{ error: { code: -32600, message: 'no' } }]);
    await expect(asked(1, () => 'x'.repeat(200_000))).rejects.toMatchObject({ name: 'BodyTooLarge' });
  });

  test.each<[string, string, (body: Request | Request[]) => unknown, number]>([
    ['NotJsonRpc', 'HTML', () => '<html>', 200],
    ['NotJsonRpc', 'a number', () => '5', 200],
    ['NotJsonRpc', 'neither result nor error', (body) => list(body).map(({ id }) => ({ id })), 200],
    ['NotJsonRpc', 'one call twice', (body) => [...list(body), ...list(body)].map(echo), 200],
    ['RpcRefused', '401', () => 'no', 401],
    ['RpcRefused', '404', () => 'no', 404],
    ['RpcUnavailable', '429', () => 'slowly', 429],
    ['RpcUnavailable', '503', () => 'no', 503],
  ])('a JSON-RPC call fails with %s if the server answers %s, and hides the URL', async (name, _, reply, status) => {
    const error = await captureRejection(asked(status === 404 ? 1 : 2, reply, { status }));
    expect(error).toMatchObject({ name, message: expect.stringContaining('validator-1') });
    expect(dumpError(error)).not.toContain('secret-path');
  });

  test('JSON-RPC errors are parsed even if the server sends them with an HTTP error status', async () => {
    const error = { code: -28, message: 'starting' };
    const behavior = { status: 500, errorsHaveStatus: true };
    expect(outcomesOf(await asked(1, () => ({ result: null, error, id: 0 }), behavior))).toEqual([{ error }]);
    expect(await asked(2, () => ({ result: null, error, id: 0 }), behavior)).toMatchObject({ kind: 'too much' });
    for (const reply of ['Work queue depth exceeded', '{"result":1}', '{ cut']) {
      await expect(asked(1, () => reply, behavior)).rejects.toMatchObject({ name: 'RpcUnavailable' });
    }
    await expect(asked(1, () => ({ error }), { status: 500 })).rejects.toMatchObject({ name: 'RpcUnavailable' });
  });

  test('JSON-RPC ids change with each request, so that a stale response matches nothing', async () => {
    const seen: number[] = [];
    await using server = await serve(async (request, response) => {
      const body = JSON.parse(await readRequestBody(request)) as Request;
      response.end(JSON.stringify({ ...echo(body), id: seen[0] ?? body.id }));
      seen.push(body.id);
    });
    const rpc = createJsonRpcClient({
      name: 'n',
      url: server.origin,
      http: createGuardedHttp(createOriginAllowlist([server.origin])),
    });
    const call = [{ method: 'm', params: [] }];
    expect(outcomesOf(await rpc(call))).toEqual([{ result: 'm' }]);
    expect(outcomesOf(await rpc(call))).toEqual([undefined]);
  });
});
