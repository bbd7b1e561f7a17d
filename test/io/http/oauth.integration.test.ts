import '../../support/no-pauses.ts';
import { createHmac, generateKeyPairSync, verify } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import { describe, expect, test } from '@jest/globals';
import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { createTokenProvider, getUnsafeAuthWarning, UnsafeAuthRefused } from '#io/http/oauth.ts';
import { captureRejection, dumpError } from '../../support/errors.ts';
import { readRequestBody, serve } from '../../support/loopback.ts';

const SENTINEL = 'sentinel-client-secret';
const API = 'https://validator.example/api/validator';

/** A token server that gives each of `answers` in turn, and keeps what it was asked. */
async function tokenServer(...answers: { status?: number; body: unknown; type?: string }[]) {
  const asked: URLSearchParams[] = [];
  const headers: IncomingHttpHeaders[] = [];
  const server = await serve(async (request, response) => {
    headers.push(request.headers);
    asked.push(new URLSearchParams(await readRequestBody(request)));
    const { status = 200, body, type = 'application/json' } = answers.shift() ?? { status: 500, body: '' };
    response.writeHead(status, { 'content-type': type }).end(typeof body === 'string' ? body : JSON.stringify(body));
  });
  const tokenUrl = `${server.origin}/oauth/token`;
  const auth = { tokenUrl, clientId: 'operator', clientSecret: async () => SENTINEL };
  return {
    asked,
    headers,
    auth,
    http: createGuardedHttp(createOriginAllowlist([tokenUrl])),
    [Symbol.asyncDispose]: server[Symbol.asyncDispose],
  };
}

const token = (access_token: string, expires_in?: number) => ({
  body: { access_token, token_type: 'Bearer', ...(expires_in === undefined ? {} : { expires_in }) },
});

describe('OAuth client credentials', () => {
  test('OAuth client credentials are sent in the body, with audience and scope if there are any', async () => {
    await using server = await tokenServer(token('one'), token('two'));
    const now = () => new Date();
    const { auth, http } = server;
    expect(
      await createTokenProvider({ ...auth, audience: 'https://api.example', scope: 'a b' }, API, http, now)(),
    ).toBe('one');
    expect(await createTokenProvider(auth, API, http, now)()).toBe('two');
    const login = { grant_type: 'client_credentials', client_id: 'operator', client_secret: SENTINEL };
    expect(Object.fromEntries(server.asked[0] ?? [])).toEqual({
      ...login,
      audience: 'https://api.example',
      scope: 'a b',
    });
    expect(Object.fromEntries(server.asked[1] ?? [])).toEqual(login);
  });

  test('with client_secret_basic, OAuth credentials are sent URL-encoded in the Authorization header', async () => {
    await using server = await tokenServer(token('one'));
    const auth = { ...server.auth, clientId: 'my client', method: 'client_secret_basic' } as const;
    expect(await createTokenProvider(auth, API, server.http, () => new Date())()).toBe('one');
    const [, sent = ''] = server.headers[0]?.authorization?.split(' ') ?? [];
    expect(Buffer.from(sent, 'base64').toString()).toBe(`my+client:${SENTINEL.replaceAll('-', '%2D')}`);
    expect(Object.fromEntries(server.asked[0] ?? [])).toEqual({ grant_type: 'client_credentials' });
  });

  const newKey = (
    ...[type, options]: ['rsa', { modulusLength: 2048 }] | ['ec', { namedCurve: 'P-256' }] | ['ed25519']
  ) => generateKeyPairSync(type as 'ec', options as { namedCurve: string });

  test.each([
    ['RS256', newKey('rsa', { modulusLength: 2048 })],
    ['ES256', newKey('ec', { namedCurve: 'P-256' })],
    ['EdDSA', newKey('ed25519')],
  ])(
    'an OAuth client can log in with a JWT signed with %s instead of a client secret',
    async (alg, { privateKey, publicKey }) => {
      await using server = await tokenServer(token('one'));
      const pem = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
      const auth = { ...server.auth, method: 'private_key_jwt', keyId: 'k1', clientSecret: async () => pem } as const;
      expect(await createTokenProvider(auth, API, server.http, () => new Date())()).toBe('one');
      const statement = server.asked[0]?.get('client_assertion') ?? '';
      const [head = '', body = '', signature = ''] = statement.split('.');
      const decoded = (part: string) => JSON.parse(Buffer.from(part, 'base64url').toString());
      expect(decoded(head)).toMatchObject({ alg, kid: 'k1' });
      expect(decoded(body)).toMatchObject({ iss: 'operator', sub: 'operator', aud: server.auth.tokenUrl });
      const key = alg === 'ES256' ? ({ key: publicKey, dsaEncoding: 'ieee-p1363' } as const) : publicKey;
      const signed = Buffer.from(`${head}.${body}`);
      expect(verify(alg === 'EdDSA' ? null : 'sha256', signed, key, Buffer.from(signature, 'base64url'))).toBe(true);
      expect(server.asked[0]?.has('client_secret')).toBe(false);
    },
  );

  test('an OAuth login with an invalid private key fails before any request, without printing the key', async () => {
    await using server = await tokenServer(token('one'));
    const error = await captureRejection(
      createTokenProvider({ ...server.auth, method: 'private_key_jwt' }, API, server.http, () => new Date())(),
    );
    expect(error).toMatchObject({ name: 'ClientKeyUnusable' });
    expect(dumpError(error)).not.toContain(SENTINEL);
    expect(server.asked).toEqual([]);
  });

  test('an OAuth token is reused until shortly before it expires', async () => {
    await using server = await tokenServer(token('one', 300), token('two', 300));
    let at = 1_800_000_000_000;
    const bearer = createTokenProvider(server.auth, API, server.http, () => new Date(at));
    expect(await bearer()).toBe('one');
    at += 239_000;
    expect(await bearer()).toBe('one');
    at += 2_000;
    expect(await bearer()).toBe('two');
    expect(server.asked).toHaveLength(2);
  });

  const jwt = `e30.${Buffer.from('{"iat":100,"exp":700}').toString('base64url')}.c2ln`;
  test.each([
    ['for an hour', 'opaque', 3600],
    ['as long as its claims say', jwt, 600],
  ])('an OAuth token without an expiry time is kept %s', async (_, first, seconds) => {
    await using server = await tokenServer(token(first), token('two'));
    let at = 1_800_000_000_000;
    const bearer = createTokenProvider(server.auth, API, server.http, () => new Date(at));
    expect(await bearer()).toBe(first);
    at += (seconds - 61) * 1000;
    expect(await bearer()).toBe(first);
    at += 2_000;
    expect(await bearer()).toBe('two');
  });

  const html = { body: `<html>${SENTINEL}</html>`, type: 'text/html' };
  test.each<[string, { status?: number; body: unknown; type?: string }, string]>([
    ['the client is refused with 401', { status: 401, body: { error: 'invalid_client' } }, 'CredentialsRefused'],
    ['the client is refused with 400', { status: 400, body: { error: 'invalid_client' } }, 'CredentialsRefused'],
    ['the audience is refused with 403', { status: 403, body: { error: 'access_denied' } }, 'CredentialsRefused'],
    [
      'a 400 repeats the request',
      { status: 400, body: { error: SENTINEL, error_description: SENTINEL } },
      'CredentialsRefused',
    ],
    ['the endpoint is not there', { status: 404, ...html }, 'CredentialsRefused'],
    ['the server fails', { status: 503, ...html }, 'TokenServerFailed'],
    ['the server throttles the request', { status: 429, body: { error: 'slow_down' } }, 'TokenServerFailed'],
    ['the server answers 200 with a web page', html, 'NotAToken'],
    ['the response is truncated', { body: `{"access_token":"${SENTINEL}` }, 'NotAToken'],
    ['the token has the wrong type', { body: { access_token: SENTINEL, token_type: 'mac' } }, 'NotAToken'],
    ['the token has no type', { body: { access_token: SENTINEL } }, 'NotAToken'],
    [
      'the token would break a header',
      { body: { access_token: `${SENTINEL}\r\nx: y`, token_type: 'bearer' } },
      'NotAToken',
    ],
    ['the server redirects', { status: 302, body: '' }, 'RedirectRefused'],
  ])('an OAuth login fails with a named error, without showing the secret, if %s', async (_, answer, name) => {
    await using server = await tokenServer(answer);
    const error = await captureRejection(createTokenProvider(server.auth, API, server.http, () => new Date())());
    expect(error.name).toBe(name);
    expect(dumpError(error)).not.toContain(SENTINEL);
  });
});

describe('unsafe auth', () => {
  const unsafe = { user: 'ledger-api-user', audience: 'https://validator.example.com' };
  const never = () => Promise.reject(new Error('called'));
  const at = new Date('2026-11-21T10:00:00.900Z');

  test('Splice’s test-only login mode, `unsafe`, creates a token signed with the fixed secret "unsafe"', async () => {
    const made = await createTokenProvider({ unsafe }, 'http://wallet.localhost/api/validator', never, () => at)();
    const [header = '', claims = '', signature] = made.split('.');
    const read = (part: string) => JSON.parse(Buffer.from(part, 'base64url').toString());
    expect(read(header)).toEqual({ alg: 'HS256', typ: 'JWT' });
    expect(read(claims)).toEqual({ iat: 1_795_255_200, aud: unsafe.audience, sub: unsafe.user });
    expect(signature).toBe(createHmac('sha256', 'unsafe').update(`${header}.${claims}`).digest('base64url'));
  });

  test.each([
    'http://localhost',
    'http://127.0.0.1:5003/x',
    'http://[::1]/',
    'http://wallet.localhost:80/',
    'http://validator:5003',
  ])('Splice’s test-only login mode, `unsafe`, is allowed for the local URL %s', (url) => {
    expect(() => createTokenProvider({ unsafe }, url, never, () => at)).not.toThrow();
  });

  test.each([
    'https://validator.example',
    'http://10.0.0.5',
    'http://localhost.example',
    'http://127.example',
    'http://167772165',
  ])('Splice’s test-only login mode, `unsafe`, is refused for the remote URL %s', (url) => {
    expect(() => createTokenProvider({ unsafe }, url, never, () => at)).toThrow(UnsafeAuthRefused);
  });

  test('using Splice’s test-only login mode, `unsafe`, instead of OAuth gives a warning', () => {
    expect(getUnsafeAuthWarning({ unsafe })).toMatch(/anybody can make/);
    expect(getUnsafeAuthWarning({ tokenUrl: API, clientId: 'a', clientSecret: async () => 'b' })).toBeUndefined();
  });
});
