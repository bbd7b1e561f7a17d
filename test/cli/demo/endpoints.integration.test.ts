import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { type OAuthServer, startOAuthServer } from '#cli/demo/network/oauth-server.ts';
import { createDemoParticipant } from '#cli/demo/network/participant.ts';
import { startValidatorEndpoint, type ValidatorEndpoint } from '#cli/demo/network/validator-endpoint.ts';
import { FAULTS } from '../../support/sets/endpoint-faults.ts';

const who = createDemoParticipant('demo-validator');
const client = { clientId: 'backup', clientSecret: 'a secret: of+many %signs', audience: 'https://validator.example' };
let now: Date;
let oauth: OAuthServer;
let endpoint: ValidatorEndpoint;

beforeEach(async () => {
  now = new Date('2026-11-21T08:00:00Z');
  oauth = await startOAuthServer({ ...client, now: () => now });
  endpoint = await startValidatorEndpoint({ participant: who, accepts: oauth.accepts });
});
afterEach(() => Promise.all([oauth.stop(), endpoint.stop()]));

const tokenFor = async (form: Record<string, string>, headers: Record<string, string> = {}) => {
  const response = await fetch(oauth.tokenUrl, { method: 'POST', body: new URLSearchParams(form), headers });
  return { status: response.status, body: (await response.json()) as Record<string, string> };
};
const grant = { grant_type: 'client_credentials', audience: client.audience };
const goodToken = async () => {
  const { body } = await tokenFor({ ...grant, client_id: client.clientId, client_secret: client.clientSecret });
  return String(body.access_token);
};
const identities = (token: string) =>
  fetch(`${endpoint.url}/v0/admin/participant/identities`, {
    headers: { authorization: `Bearer ${token}` },
    redirect: 'manual',
  });

describe('the mock OAuth2 server', () => {
  test('the mock OAuth2 server issues a token for its client and audience', async () => {
    const [, claims] = (await goodToken()).split('.');
    expect(JSON.parse(Buffer.from(`${claims}`, 'base64url').toString())).toMatchObject({
      sub: 'backup@clients',
      aud: client.audience,
    });
  });

  test('the mock OAuth2 server accepts client credentials in the form or in a Basic header', async () => {
    const pair = [client.clientId, client.clientSecret].map(encodeURIComponent).join(':');
    const { status } = await tokenFor(grant, { authorization: `Basic ${Buffer.from(pair).toString('base64')}` });
    expect(status).toBe(200);
  });

  test.each([
    ['a wrong secret', { ...grant, client_id: 'backup', client_secret: 'wrong' }, 401],
    [
      'another grant',
      { ...grant, grant_type: 'password', client_id: 'backup', client_secret: client.clientSecret },
      400,
    ],
    ['another audience', { ...grant, audience: 'x', client_id: 'backup', client_secret: client.clientSecret }, 403],
  ])('the mock OAuth2 server refuses %s', async (_, form, status) => {
    expect(await tokenFor(form)).toMatchObject({ status, body: { error: expect.any(String) } });
  });

  test('the mock OAuth2 server no longer accepts a token that has expired', async () => {
    const token = await goodToken();
    expect(oauth.accepts(token)).toBe(true);
    now = new Date('2026-11-21T09:00:01Z');
    expect(oauth.accepts(token)).toBe(false);
  });
});

describe('the mock validator', () => {
  test('the mock validator serves the identities to an administrator only', async () => {
    expect((await identities('nobody')).status).toBe(401);
    const dump = (await (await identities(await goodToken())).json()) as { id: string; keys: { keyPair: string }[] };
    expect(dump.id).toMatch(/^PAR::demo-validator::1220[0-9a-f]{64}$/);
    expect(dump.keys.map(({ keyPair }) => keyPair)).toEqual(
      who.keys.map(({ keyPair }) => Buffer.from(keyPair).toString('base64')),
    );
  });

  test.each([
    ['html', 200],
    ['redirect', 302],
    ['foreign', 200],
    ['forbidden', 403],
    ['not-found', 404],
    ['server-error', 500],
  ] as const)('the mock validator can be configured to answer with %s', async (fault, status) => {
    endpoint.fail(FAULTS[fault]);
    const response = await identities(await goodToken());
    await response.text();
    expect(response.status).toBe(status);
  });

  test('the mock validator can cut its response short', async () => {
    endpoint.fail(FAULTS.truncated);
    const token = await goodToken();
    await expect(identities(token).then((response) => response.text())).rejects.toThrow();
  });

  test('the mock validator shuts down even while a response is stalled', async () => {
    endpoint.fail(FAULTS.stall);
    const response = await identities(await goodToken());
    await endpoint.stop();
    await expect(response.text()).rejects.toThrow();
  });
});
