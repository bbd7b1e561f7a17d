import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals';
import { ConsoleConfig } from '#config/sections/console.ts';
import { createIdentityProvider } from '#features/console/people.ts';
import { createConsoleApp } from '#web/app.ts';
import { createOidcSignIn } from '#web/oidc-sign-in.ts';
import { createTokenKey, startProvider, type TestProvider } from '../support/console/provider.ts';
import { openToyConsole } from '../support/console/service.ts';
import { buildToyVault, type ToyVault } from '../support/console/toy-vault.ts';

const ORIGIN = 'https://tools.example.test';
const URL_OF_CONSOLE = `${ORIGIN}/backups`;
const VERIFY = { method: 'POST', body: '{"kind":"verify"}' };
const FORGED = {
  host: 'evil.example',
  forwarded: 'host=evil.example;proto=http',
  'x-forwarded-host': 'evil.example',
  'x-forwarded-proto': 'http',
  'x-forwarded-prefix': '//evil.example',
  'x-forwarded-for': '127.0.0.1',
  'x-forwarded-user': 'operator',
  'x-forwarded-groups': 'backup-admins',
};

let toy: ToyVault;
let provider: TestProvider;
beforeAll(async () => {
  toy = await buildToyVault({ backups: 1, chainBackups: 1, members: 0, now: new Date() });
  provider = await startProvider(URL_OF_CONSOLE);
});
afterEach(() => void Object.assign(provider, { forge: undefined, isDown: false }));
afterAll(async () => provider[Symbol.asyncDispose]());

/** The console in this process, and a client that keeps cookies. */
async function startConsole(env = provider.env) {
  const { service, clock, wait } = await openToyConsole(toy, new Date(), true);
  const log: string[] = [];
  const secrets = { env, readFile: async () => '', secretsManager: async () => '' };
  const ctx = { clock, secrets, report: ({ message }: { message: string }) => void log.push(message) };
  const config = ConsoleConfig.parse(provider.config);
  const people = createIdentityProvider(ctx, config, `${URL_OF_CONSOLE}/auth/callback`);
  const app = createConsoleApp(service, createOidcSignIn(ctx, config, people), new Map(), '/backups');
  const cookies = new Map<string, string>();
  const getCookies = () => [...cookies].map((pair) => pair.join('=')).join('; ');
  const send = async (path: string, init: RequestInit = {}, headers: Record<string, string> = {}) => {
    const url = new URL(path, `${URL_OF_CONSOLE}/`);
    const request = new Request(url, { ...init, redirect: 'manual', headers: { cookie: getCookies(), ...headers } });
    const response = await (url.origin === ORIGIN ? app.fetch(request) : fetch(request));
    for (const [, name = '', value = ''] of response.headers.getSetCookie().map((each) => /(.*?)=([^;]*)/.exec(each)!))
      cookies.set(name, value);
    return response;
  };
  const follow = async (...args: Parameters<typeof send>) =>
    new URL((await send(...args)).headers.get('location') ?? '', provider.origin).href;
  /** Resolves to the address to which the provider sends the browser back. */
  const authorize = async (account: string, query = '') => {
    const form = await follow(await follow(`auth/login${query}`));
    return follow(await follow(form, { method: 'POST', body: `account=${account}` }));
  };
  return {
    send,
    follow,
    authorize,
    getCookies,
    wait,
    log,
    service,
    signIn: async (account: string) => send(await authorize(account)),
    getStatus: async (...args: Parameters<typeof send>) => (await send(...args)).status,
  };
}

test('an operator signs in to the web console with PKCE, and returns to the requested page', async () => {
  const { send, follow, authorize, log, service } = await startConsole();
  expect(await follow('auth/login')).toMatch(/code_challenge_method=S256/);
  const response = await send(await authorize('operator', '?view=chain%2Fsettlement'));
  expect(log).toEqual(['console: On call (operator@example.test) signed in as operator']);
  expect(response.headers.get('location')).toBe(`${URL_OF_CONSOLE}/#/chain/settlement`);
  expect(response.headers.getSetCookie().at(-1)).toMatch(/; Path=\/backups; HttpOnly; Secure; SameSite=Lax$/);
  expect(await (await send('api/actions', VERIFY)).json()).toMatchObject({ by: 'On call (operator@example.test)' });
  await service.waitUntilIdle();
});

test('the web console works whether or not a reverse proxy strips its URL prefix', async () => {
  const { signIn, getStatus } = await startConsole();
  await signIn('viewer');
  for (const path of ['/backups/api/state', '/api/state', `${ORIGIN}//api/state`])
    expect(await getStatus(path)).toBe(200);
});

test('a viewer can read the console, but cannot act, download or clear the cache', async () => {
  const { signIn, send, getStatus, service } = await startConsole();
  await signIn('viewer');
  expect(await (await send('api/state')).json()).toMatchObject({ person: { role: 'viewer' }, actions: [] });
  expect(await getStatus('api/views/overview')).toBe(200);
  expect(await getStatus('api/actions', VERIFY, FORGED)).toBe(403);
  expect(await getStatus('api/refresh', { method: 'POST' })).toBe(403);
  expect(await getStatus('api/chain-file?node=settlement&seq=1&name=a')).toBe(403);
  expect((await service.readState()).jobs).toEqual([]);
});

test('a single sign-on session in the web console ends on sign-out or after 8 hours', async () => {
  const out = await startConsole();
  await out.signIn('operator');
  const cookie = out.getCookies();
  expect(await out.getStatus('api/session', { method: 'DELETE' })).toBe(200);
  expect(await out.getStatus('api/state', {}, { cookie })).toBe(401);
  expect(await out.follow('auth/login')).toContain('prompt=login');
  const old = await startConsole();
  await old.signIn('operator');
  old.wait(8 * 3600);
  expect(await old.getStatus('api/state')).toBe(401);
});

describe('after a sign-out', () => {
  async function signInAndOut() {
    const started = await startConsole();
    await started.signIn('operator');
    await started.send('api/session', { method: 'DELETE' });
    started.wait(600);
    return started;
  }

  test('the page says that the provider’s session remains, and a new login is accepted', async () => {
    const { send, signIn, getStatus, log } = await signInAndOut();
    expect(await (await send('api/state')).text()).toContain('does not end the session at your identity provider');
    expect([(await signIn('operator')).status, await getStatus('api/state')]).toEqual([302, 200]);
    expect(log.join()).not.toContain('auth_time');
  });

  test('a login from before it is refused each time, if the provider ignores the request for a new one', async () => {
    const { follow, getStatus } = await signInAndOut();
    provider.forge = { claims: { auth_time: Math.floor(Date.now() / 1000) - 700 } };
    for (let attempt = 0; attempt < 2; attempt++) {
      const callback = await follow((await follow('auth/login')).replace('&prompt=login&max_age=0', ''));
      expect([await getStatus(callback), await getStatus('api/state')]).toEqual([403, 401]);
    }
  });

  test('a provider that does not give the time of the login locks nobody out, but the log warns of it', async () => {
    const { signIn, log } = await signInAndOut();
    provider.forge = { claims: { auth_time: undefined } };
    expect((await signIn('operator')).status).toBe(302);
    expect(log.join()).toContain('no auth_time');
  });
});

describe('sign-in is refused', () => {
  test.each([
    ['an expired token', () => ({ claims: { exp: Math.floor(Date.now() / 1000) - 600 } }), /"exp"/],
    ['another client’s token', () => ({ claims: { aud: 'another' } }), /"aud"/],
    ['another issuer’s token', () => ({ claims: { iss: 'https://evil.example' } }), /"iss"/],
    ['another sign-in’s token', () => ({ claims: { nonce: 'another' } }), /"nonce"/],
    ['a token that another key has signed', () => ({ key: createTokenKey() }), /signature/],
  ])('the web console refuses single sign-on with %s', async (_name, forge, reason) => {
    const { signIn, getStatus, log } = await startConsole();
    provider.forge = forge();
    expect([(await signIn('operator')).status, await getStatus('api/state')]).toEqual([403, 401]);
    expect(log).toEqual([expect.stringMatching(reason)]);
  });

  test('sign-in is refused if its callback is altered, reused, expired or opened in another browser', async () => {
    const { authorize, getStatus, getCookies, wait } = await startConsole();
    const callback = await authorize('operator');
    const cookie = getCookies();
    expect(await getStatus(callback.replace('state=', 'state=x'))).toBe(400);
    expect(await getStatus(callback, {}, { cookie: '' })).toBe(400);
    expect(await getStatus('api/state')).toBe(401);
    expect(await getStatus(callback)).toBe(302);
    expect(await getStatus(callback, {}, { cookie })).toBe(403);
    wait(16 * 60);
    expect(await getStatus(callback, {}, { cookie })).toBe(400);
  });

  test('console sign-in is refused for a user who is neither a viewer nor an operator', async () => {
    const { signIn, getStatus } = await startConsole();
    expect(await (await signIn('stranger')).text()).toContain('stranger@example.test is neither a viewer nor');
    expect(await getStatus('api/state')).toBe(401);
  });

  test('X-Forwarded headers neither sign anybody in nor change the console’s URLs', async () => {
    const { getStatus, follow, authorize } = await startConsole();
    expect(await getStatus('api/state', {}, FORGED)).toBe(401);
    expect(await follow('auth/login', {}, FORGED)).toContain(encodeURIComponent(`${URL_OF_CONSOLE}/auth/callback`));
    expect(await follow(await authorize('viewer'), {}, FORGED)).toBe(`${URL_OF_CONSOLE}/#/`);
  });

  test('sign-in is refused with a wrong or missing client secret, which is reported only in the log', async () => {
    const wrong = await startConsole({ CONSOLE_SECRET: 'wrong' });
    expect([(await wrong.signIn('operator')).status, wrong.log]).toEqual([
      403,
      [expect.stringMatching(/invalid_client/)],
    ]);
    const missing = await startConsole({});
    expect(await (await missing.send('auth/login')).text()).not.toContain('CONSOLE_SECRET');
    expect(missing.log).toEqual([expect.stringMatching(/CONSOLE_SECRET is not set/)]);
  });

  test('an identity provider outage blocks new sign-ins until it ends, but not existing sessions', async () => {
    const { signIn, getStatus, wait } = await startConsole();
    await signIn('viewer');
    provider.isDown = true;
    wait(5);
    expect([await getStatus('auth/login'), await getStatus('api/state')]).toEqual([502, 200]);
    provider.isDown = false;
    wait(5);
    expect(await getStatus('auth/login')).toBe(302);
  });
});

test.each(['https://evil.example', '//evil.example', '/\\evil.example', '../other', 'a\r\nb'])(
  'web console sign-in rejects the unsafe return address %j',
  async (view) => {
    const response = await (await startConsole()).send(`auth/login?${new URLSearchParams({ view }).toString()}`);
    expect([response.status, response.headers.get('location')]).toEqual([400, null]);
  },
);

test.each([{ origin: 'https://evil.example', ...FORGED }, { origin: 'null' }, { 'sec-fetch-site': 'same-site' }])(
  'the web console rejects cross-site requests (CSRF, case %#)',
  async (headers) => {
    const { signIn, getStatus, service } = await startConsole();
    await signIn('operator');
    expect(await getStatus('api/actions', VERIFY, headers as Record<string, string>)).toBe(403);
    expect((await service.readState()).jobs).toEqual([]);
  },
);
