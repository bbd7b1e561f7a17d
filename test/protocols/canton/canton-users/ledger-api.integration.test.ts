import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import type { Artifact } from '#core/sets/receipts.ts';
import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { captureUsers, fetchUsersDocument } from '#protocols/canton/canton-users/capture.ts';
import { parseUsersDocument } from '#protocols/canton/canton-users/document.ts';
import { createLedgerApi, type LedgerApi } from '#protocols/canton/canton-users/ledger-api.ts';
import type { FetchPorts } from '#protocols/contracts/fetched.ts';
import type { Login } from '#protocols/shared/login.ts';
import {
  addParty,
  addUser,
  buildPartyId,
  createEmptyParticipant,
  type LedgerApiOptions,
  type MockLedgerApi,
  startLedgerApi,
} from '#test/fakes/canton/ledger-api.ts';
import { serve } from '#test/support/loopback.ts';

const ports: FetchPorts = {
  http: (urls, settings) => createGuardedHttp(createOriginAllowlist(urls), settings),
  secret: async () => 'client-secret',
  now: () => new Date('2026-11-21T08:00:00Z'),
  signal: new AbortController().signal,
  store: async () => ({}) as Artifact,
  readIdentity: async () => undefined,
  recordAbsence: async (why) => Promise.reject(why),
};

const noPause = { pause: async () => {}, random: () => 0 };
const apiOf = (origin: string): LedgerApi =>
  createLedgerApi({ ledgerApi: `${origin}/`, auth: undefined }, ports, noPause);

const state = createEmptyParticipant();
for (let n = 0; n < 25; n += 1) addUser(state, `user ${n}/a?b`);
for (let n = 0; n < 25; n += 1) addParty(state, buildPartyId(`p${n}`), n % 5 > 0, n % 5 === 1 ? 'partner' : '');
state.providers.set('partner', { identityProviderId: 'partner', issuer: 'https://partner.example' });

const started: MockLedgerApi[] = [];
const start = async (options: LedgerApiOptions) => {
  const server = await startLedgerApi(state, { pageSize: 10, ...options });
  started.push(server);
  return server;
};
afterAll(async () => {
  for (const server of started) await server[Symbol.asyncDispose]();
});

describe('the users of a participant', () => {
  test('a Canton user backup pages through all users, and the parties of every identity provider', async () => {
    const server = await start({});
    const { users, parties } = await fetchUsersDocument(apiOf(server.origin), ports.now);
    expect(users.map(({ user }) => user)).toEqual([...state.users.keys()].map((id) => ({ id })));
    expect(parties.map(({ party }) => party).toSorted()).toEqual(
      [...state.parties].flatMap(([party, { isLocal }]) => (isLocal ? [party] : [])).toSorted(),
    );
    expect(server.calls.filter((call) => call === 'GET /v2/users')).toHaveLength(3);
  });

  test('a Canton user backup succeeds even if a user is deleted while it runs', async () => {
    const server = await start({ fault: (_, path) => (path.includes('user%207%2F') ? 404 : undefined) });
    const { users } = await fetchUsersDocument(apiOf(server.origin), ports.now);
    expect(users).toHaveLength(24);
  });

  test.each([429, 503])('reading a Canton participant’s users is retried after HTTP %s', async (status) => {
    let left = 2;
    const server = await start({
      fault: (_, path) => {
        if (path !== '/v2/packages' || left === 0) return undefined;
        left -= 1;
        return status;
      },
    });
    expect((await fetchUsersDocument(apiOf(server.origin), ports.now)).users).toHaveLength(25);
  });

  test.each([
    [429, 'RpcUnavailable'],
    [503, 'RpcUnavailable'],
    [401, 'LedgerApiRefused'],
    [403, 'LedgerApiRefused'],
    [404, 'NotLedgerApi'],
    [413, 'LedgerApiFailed'],
  ])('a Canton user backup fails if the node keeps answering HTTP %s, with the error %s', async (status, name) => {
    const { origin } = await start({ fault: () => status });
    await expect(fetchUsersDocument(apiOf(origin), ports.now)).rejects.toMatchObject({ name });
  });

  test.each([
    ['another web page', '<html>'],
    ['other JSON', '{"participantId":7}'],
  ])('backing up a Canton node’s users fails if the node’s API address returns %s', async (_, body) => {
    await using other = await serve((_request, response) => response.end(body));
    await expect(fetchUsersDocument(apiOf(other.origin), ports.now)).rejects.toMatchObject({ name: 'NotLedgerApi' });
  });

  test('backing up a Canton node’s users fails if the node’s paginated user list never ends', async () => {
    await using other = await serve(({ url = '' }, response) => {
      if (url.includes('participant-id')) response.end(JSON.stringify({ participantId: state.id }));
      else response.end(JSON.stringify({ identityProviderConfigs: [], users: [], nextPageToken: 'again' }));
    });
    await expect(fetchUsersDocument(apiOf(other.origin), ports.now)).rejects.toThrow('names itself as the next one');
  });
});

describe('logging in to the Ledger API', () => {
  let tokens: Awaited<ReturnType<typeof serve>>;
  let granted: string;
  beforeEach(() => {
    granted = 'admin';
  });
  beforeAll(async () => {
    tokens = await serve((_, response) => {
      response.setHeader('content-type', 'application/json');
      response.end(JSON.stringify({ access_token: granted, token_type: 'Bearer', expires_in: 3600 }));
    });
  });
  afterAll(async () => tokens[Symbol.asyncDispose]());
  const auth = (): Login => ({
    tokenUrl: `${tokens.origin}/token`,
    clientId: 'backup',
    method: 'client_secret_post',
    clientSecret: { env: 'SECRET' },
  });

  test('backing up a Canton node’s users authenticates every API call, and stores a readable list', async () => {
    const server = await start({ admin: 'admin', reader: 'reader' });
    const stored: Buffer[] = [];
    const store: FetchPorts['store'] = async (bytes) => {
      stored.push(Buffer.from(bytes));
      return {} as Artifact;
    };
    await captureUsers({ ledgerApi: server.origin, auth: auth() }, { ...ports, store });
    expect(stored.map((bytes) => parseUsersDocument(bytes).users.length)).toEqual([25]);
  });

  test('a Ledger API token without admin rights fails with advice on what to check', async () => {
    const server = await start({ admin: 'admin', reader: 'reader' });
    granted = 'reader';
    await expect(captureUsers({ ledgerApi: server.origin, auth: auth() }, ports)).rejects.toMatchObject({
      name: 'LedgerApiRefused',
      remedy: expect.stringContaining('ParticipantAdmin'),
    });
  });
});
