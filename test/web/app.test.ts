import { beforeAll, describe, expect, test } from '@jest/globals';
import { createConsoleApp } from '#web/app.ts';
import { createLinkSignIn } from '#web/link-sign-in.ts';
import { openToyConsole } from '../support/console/service.ts';
import { buildToyVault, type ToyVault } from '../support/console/toy-vault.ts';

const NOW = new Date('2026-11-21T09:30:00Z');
const HOST = '127.0.0.1:7780';
const VERIFY = { kind: 'verify' };

let toy: ToyVault;
beforeAll(async () => {
  toy = await buildToyVault({ backups: 1, chainBackups: 1, members: 0, now: NOW });
});

async function startApp(allowActions = true) {
  const { service, clock, wait } = await openToyConsole(toy, NOW, allowActions);
  const codes: string[] = [];
  const links = createLinkSignIn(clock, (code) => codes.push(code));
  const app = createConsoleApp(service, links, new Map([['/', { type: 'text/html', text: 'the page' }]]));
  const send = (method: string, path: string, headers: Record<string, string> = {}, body?: unknown) =>
    Promise.resolve(
      app.request(`http://${HOST}${path}`, {
        method,
        headers: { host: HOST, ...headers },
        ...(body !== undefined && { body: typeof body === 'string' ? body : JSON.stringify(body) }),
      }),
    );
  const signIn = (code = codes.at(-1)) => send('POST', '/api/session', {}, { code });
  const { token } = (await (await signIn()).json()) as { token: string };
  const countJobs = async () => (await service.readState()).jobs.length;
  return { send, signIn, codes, wait, countJobs, session: { authorization: `Bearer ${token}` } };
}

describe('sign-in', () => {
  test('a web console sign-in link works only once, and a new link is then printed', async () => {
    const { signIn, codes } = await startApp();
    expect((await signIn(codes[0])).status).toBe(401);
    expect((await signIn('')).status).toBe(401);
    expect(codes).toHaveLength(2);
    expect((await signIn(codes[1])).status).toBe(200);
  });

  test('an unused sign-in link still works the next day', async () => {
    const { signIn, codes, wait } = await startApp();
    wait(24 * 3600);
    expect((await signIn(codes[1])).status).toBe(200);
  });

  test('a web console session ends after 12 hours, or when the user signs out', async () => {
    const old = await startApp();
    expect((await old.send('GET', '/api/state', old.session)).status).toBe(200);
    old.wait(12 * 3600);
    expect((await old.send('GET', '/api/state', old.session)).status).toBe(401);
    const { send, session } = await startApp();
    await send('DELETE', '/api/session', session);
    expect((await send('GET', '/api/state', session)).status).toBe(401);
  });

  test('without a session, the web console allows no reads and no actions', async () => {
    const { send, codes, countJobs } = await startApp();
    const ofAnotherConsole = (await startApp()).session;
    for (const headers of [{}, ofAnotherConsole, { authorization: `Bearer ${codes.at(-1)}` }]) {
      for (const path of ['/api/state', '/api/views/overview', '/api/views/runbook?name=silent'])
        expect((await send('GET', path, headers)).status).toBe(401);
      expect((await send('POST', '/api/actions', headers, VERIFY)).status).toBe(401);
    }
    expect(await countJobs()).toBe(0);
  });
});

describe('a request with a session', () => {
  test.each([
    { host: 'example.com' },
    { host: '127.0.0.1.example.com:7780' },
    { host: 'example.com:7780', origin: 'http://example.com:7780' },
    { origin: 'https://example.com' },
    { origin: 'http://127.0.0.1:3000' },
    { origin: 'null' },
  ])('the web console refuses a request whose headers name another site: %j', async (foreign) => {
    const { send, session, codes, countJobs } = await startApp();
    const headers = { ...session, ...foreign } as Record<string, string>;
    expect((await send('GET', '/', headers)).status).toBe(403);
    expect((await send('GET', '/api/state', headers)).status).toBe(403);
    expect((await send('POST', '/api/actions', headers, VERIFY)).status).toBe(403);
    expect((await send('POST', '/api/session', headers, { code: codes.at(-1) })).status).toBe(403);
    expect([await countJobs(), codes.length]).toEqual([0, 2]);
  });

  test('the web console works through a tunnel on another local port', async () => {
    const { send, session } = await startApp();
    const headers = { ...session, host: 'localhost:9000', origin: 'http://localhost:9000' };
    expect((await send('POST', '/api/actions', headers, VERIFY)).status).toBe(202);
  });

  test.each([
    ['/../package.json', 404],
    ['/..%2f..%2fpackage.json', 404],
    ['/api/views/..%2fstate', 400],
    ['/api/views/constructor', 400],
    ['/api/views/copy', 400],
    ['/api/views/runbook?name=../../README', 400],
    ['/api/views/runbook?name=absent', 400],
    ['/api/views/backups?node=..', 400],
    ['/api/views/backup?node=validator-1&seq=../1', 400],
    ['/api/views/backup?node=validator-1&seq=2', 400],
    ['/api/views/history?node=../sets&format=json', 400],
    ['/api/chain-file?node=settlement&seq=1&name=../../format.json', 400],
    ['/api/chain-file?node=validator-1&seq=1&name=participant.dump.age', 400],
    ['/api/views/report?from=2026-11-21&to=2026-11-01', 400],
  ])('the web console answers the bad request %s with HTTP %d and a suggested fix', async (path, status) => {
    const { send, session } = await startApp();
    const response = await send('GET', path, session);
    expect(response.status).toBe(status);
    expect(await response.json()).toMatchObject({ error: { remedy: expect.stringMatching(/\w/) } });
  });

  test.each([
    [{ kind: 'restore' }, 400],
    [{ kind: 'verify', backup: '../1' }, 400],
    [{ kind: 'verify', identity: 'AGE-SECRET-KEY-1' }, 400],
    [{ kind: 'schedule', node: 'settlement', enabled: true, timesADay: 5 }, 400],
    ['{', 400],
    [{ kind: 'backup', node: 'validator-1' }, 403],
    [{ kind: 'leave' }, 403],
    [{ kind: 'suspend', member: 'a', reason: 'x'.repeat(9000) }, 413],
  ])('the web console rejects invalid or unavailable actions (%#)', async (action, status) => {
    const { send, session, countJobs } = await startApp();
    expect((await send('POST', '/api/actions', session, action)).status).toBe(status);
    expect(await countJobs()).toBe(0);
  });

  test('the console starts no action without --allow-actions', async () => {
    const { send, session, countJobs } = await startApp(false);
    const response = await send('POST', '/api/actions', session, VERIFY);
    expect(await response.json()).toMatchObject({ error: { name: 'ActionNotAllowed' } });
    expect([response.status, await countJobs()]).toEqual([403, 0]);
  });
});

test('the web console’s page loads only from its own server, and cannot be framed or cached', async () => {
  const { headers } = await (await startApp()).send('GET', '/');
  expect(headers.get('content-security-policy')).toMatch(
    /^default-src 'none'; script-src 'self';.*frame-ancestors 'none'/,
  );
  expect(headers.get('cache-control')).toBe('no-store');
});
