import '../../support/no-pauses.ts';
import { describe, expect, test } from '@jest/globals';
import * as z from 'zod';
import { postJson } from '#features/serve/notifications/notify.ts';
import { createHttpCalls } from '#features/shared/ledgers/ledger-ports.ts';
import { diagnoseGatewayAnswer } from '#io/http/gateway.ts';
import { createJsonRpcClient } from '#io/http/json-rpc.ts';
import { createTokenProvider } from '#io/http/oauth.ts';
import { discoverProvider } from '#io/http/oidc.ts';
import { createLedgerApi } from '#protocols/canton/canton-users/ledger-api.ts';
import { fetchIdentities } from '#protocols/canton/splice/identities.ts';
import { fetchScanFacts } from '#protocols/canton/splice/scan.ts';
import { fetchSvIdentities } from '#protocols/canton/splice-sv/identities.ts';
import { captureRejection } from '../../support/errors.ts';
import { GATEWAY_CAUSES, sendNginxPage, toGatewayMessage } from '../../support/gateway-pages.ts';
import { serve } from '../../support/loopback.ts';

const signal = AbortSignal.any([]);
const ports = { ...createHttpCalls(signal), secret: async () => 'a password', now: () => new Date() };
const unsafe = { unsafe: { user: 'ledger-api-user', audience: 'validator' } };

function fetchToken(tokenUrl: string): Promise<string> {
  const auth = { tokenUrl, clientId: 'backup', clientSecret: ports.secret };
  return createTokenProvider(auth, tokenUrl, ports.http([tokenUrl]), ports.now)();
}

describe.each<[string, (url: string) => Promise<unknown>]>([
  [
    'JSON-RPC',
    (url) => createJsonRpcClient({ name: 'node-1', url, http: ports.http([url]) })([{ method: 'm', params: [] }]),
  ],
  ['the Ledger API', (ledgerApi) => createLedgerApi({ ledgerApi }, ports).get('/v2/users', z.object({}))],
  ['a validator', (url) => fetchIdentities({ url, auth: unsafe }, { ...ports, http: ports.http([url]) })],
  ['a super validator', (url) => fetchSvIdentities({ url, auth: unsafe }, ports)],
  ['a token server', fetchToken],
  ['an OpenID provider', discoverProvider],
  ['Scan', async (url) => Promise.reject(new Error((await fetchScanFacts(url, ports.http([url]))).serial))],
])('a proxy in front of %s', (_, call) => {
  test.each(GATEWAY_CAUSES)('its page with status %i is named, with its cause', async (status, cause) => {
    await using proxy = await serve((_request, response) => sendNginxPage(response, status));
    expect((await captureRejection(call(proxy.origin))).message).toMatch(toGatewayMessage(status, cause));
  });
});

test('a proxy in front of a webhook is named, and its Retry-After is honoured', async () => {
  const statuses = [429, 413];
  await using proxy = await serve((_, response) =>
    sendNginxPage(response, statuses.shift() ?? 0, { 'retry-after': '7' }),
  );
  const waits: number[] = [];
  const pause = async (seconds: number) => void waits.push(seconds);
  const options = { key: 'webhook', url: proxy.origin, http: ports.http([proxy.origin]), pause };

  expect((await captureRejection(postJson(options, {}, signal))).message).toMatch(toGatewayMessage(413, 'larger'));
  expect(waits).toEqual([7]);
});

test('a token server that says to slow down is asked again', async () => {
  let calls = 0;
  await using server = await serve((_, response) => {
    calls += 1;
    if (calls <= 3) response.writeHead(429, { 'retry-after': '1' }).end();
    else response.end(JSON.stringify({ access_token: 'granted', token_type: 'Bearer' }));
  });

  expect(await fetchToken(server.origin)).toBe('granted');
});

test.each<[number, string, boolean]>([
  [503, 'no healthy upstream', true],
  [403, 'RBAC: access denied', true],
  [502, '', true],
  [429, '{"message":"API rate limit exceeded"}', true],
  [403, 'invalid host specified', false],
  [503, 'Work queue depth exceeded', false],
  [504, '{"code":"DEADLINE_EXCEEDED","cause":"timeout"}', false],
  [401, '{"error":"invalid_client"}', false],
  [200, '{"message":"hello"}', false],
])('HTTP %i with the body %j is from a gateway: %s', (status, body, isGateway) => {
  const response = { status, headers: new Map([['server', 'envoy']]), body: Buffer.from(body) };
  expect(diagnoseGatewayAnswer(response) !== undefined).toBe(isGateway);
});
