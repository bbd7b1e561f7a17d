import '#test/support/no-pauses.ts';
import type { RequestListener } from 'node:http';
import { describe, expect, test } from '@jest/globals';
import type { Artifact, Captured } from '#core/sets/receipts.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { createGuardedHttp, type HttpSettings } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { captureIdentities, fetchIdentities, type StoreSecret } from '#protocols/canton/splice/identities.ts';
import { parseIdentitiesFacts } from '#protocols/canton/splice/identities-schema.ts';
import { captureRejection, dumpError } from '#test/support/errors.ts';
import { type Loopback, serve } from '#test/support/loopback.ts';
import { buildIdentitiesDump, buildKmsDump, buildParticipantId } from '#test/support/sets/identities.ts';

const SENTINEL = 'sentinelofakey';
const unsafe = { user: 'ledger-api-user', audience: 'https://validator.example.com' };
const clock = () => new Date('2026-11-21T10:00:00.000Z');

const callsTo = ({ origin }: Loopback, settings?: HttpSettings) => ({
  http: createGuardedHttp(createOriginAllowlist([origin]), settings),
  now: clock,
});
const sourceAt = ({ origin }: Loopback) => ({ url: `${origin}/api/validator/`, auth: { unsafe } });

const answering =
  (body: unknown, status = 200): RequestListener =>
  (_, response) => {
    response.writeHead(status).end(typeof body === 'string' ? body : JSON.stringify(body));
  };

async function outcomeOf(handler: RequestListener, settings?: HttpSettings, registered?: string) {
  await using server = await serve(handler);
  const error = await captureRejection(fetchIdentities({ ...sourceAt(server), registered }, callsTo(server, settings)));
  expect(dumpError(error)).not.toContain(SENTINEL);
  return error;
}

describe('fetchIdentities', () => {
  test('fetching a Splice node’s keys sends a bearer token, and returns them with a secret-free summary', async () => {
    const dump = buildIdentitiesDump();
    const text = JSON.stringify(dump, null, 2);
    const asked: unknown[] = [];
    await using server = await serve((request, response) => {
      asked.push(request.method, request.url, request.headers.authorization?.slice(0, 10));
      response.end(text);
    });
    const { body, ...facts } = await fetchIdentities({ ...sourceAt(server), registered: dump.id }, callsTo(server));
    expect(asked).toEqual(['GET', '/api/validator/v0/admin/participant/identities', 'Bearer eyJ']);
    expect(body.toString()).toBe(text);
    expect(facts).toMatchObject({ id: dump.id, class: 'plaintext', keys: 3, kmsKeys: [], version: '0.6.7' });
    for (const { keyPair } of dump.keys as { keyPair: string }[]) expect(JSON.stringify(facts)).not.toContain(keyPair);
  });

  test.each([
    [['ledger-api', 'account'], 'audience is ledger-api, account, although validator was requested'],
    [undefined, 'has no audience, although validator was requested'],
    ['validator', 'audience is validator'],
    ['two\nlines', 'audience is two\\nlines, although validator was requested'],
    [7, 'a proxy forbids this path'],
  ])('the error about a refused token shows its audience %j, and nothing else of it', async (aud, ending) => {
    const payload = Buffer.from(JSON.stringify({ aud, sub: SENTINEL })).toString('base64url');
    const grant = answering({ token_type: 'Bearer', access_token: `header.${payload}.${SENTINEL}` });
    await using server = await serve((request, response) =>
      (request.url === '/token' ? grant : answering('', 401))(request, response),
    );
    const client = { clientId: 'backend', clientSecret: async () => SENTINEL, audience: 'validator' };
    const auth = { ...client, tokenUrl: `${server.origin}/token` };

    const error = await captureRejection(fetchIdentities({ ...sourceAt(server), auth }, callsTo(server)));

    expect(error.name).toBe('NotAnAdministrator');
    expect(error.message.slice(-ending.length)).toBe(ending);
    expect(dumpError(error)).not.toMatch(new RegExp(`${SENTINEL}|${payload}`));
  });

  const factsOf = async (dump: object) => {
    await using server = await serve(answering(dump));
    return await fetchIdentities(sourceAt(server), callsTo(server));
  };

  test('fetching a Splice node’s keys detects keys that are held in a KMS, and lists their ids', async () => {
    const kmsKeys = ['key-of-encryption', 'key-of-namespace', 'key-of-signing'];
    expect(await factsOf(buildKmsDump())).toMatchObject({ class: 'kms', kmsKeys });
  });

  test('fetching a Splice node’s keys accepts a key whose name is null', async () => {
    for (const dump of [buildIdentitiesDump(), buildKmsDump()]) {
      const [first, ...others] = dump.keys;
      expect(await factsOf({ ...dump, keys: [{ ...first, name: null }, ...others] })).toMatchObject({ keys: 3 });
    }
  });

  test('the checksum of a node’s identity export depends only on the node’s id and keys', async () => {
    const dump = buildIdentitiesDump();
    const { fingerprint } = await factsOf(dump);
    const again = {
      ...dump,
      keys: dump.keys.toReversed(),
      authorizedStoreSnapshot: 'AAAA'.repeat(600),
      version: '0.7.1',
    };
    expect((await factsOf(again)).fingerprint).toBe(fingerprint);
    expect((await factsOf({ ...dump, keys: buildIdentitiesDump().keys })).fingerprint).not.toBe(fingerprint);
    expect((await factsOf({ ...dump, id: buildParticipantId('bob') })).fingerprint).not.toBe(fingerprint);
  });

  test('identities that are not JSON, as in a file for `splice recover --from`, are refused with a position', () => {
    const fail = (why: string): never => {
      throw new Error(why);
    };
    const file = Buffer.from(`{\n  "id": ${SENTINEL}\n}`);
    expect(() => parseIdentitiesFacts(file, sha256, fail)).toThrow(
      /^it is not JSON: line 2, column 9: text must be in double quotes$/,
    );
  });

  test('a hand-made identities dump may lack a version, and unknown fields are ignored', async () => {
    const { version, ...dump } = buildIdentitiesDump();
    expect(await factsOf({ ...dump, future: true })).toMatchObject({ version: undefined });
  });

  test.each([
    [200, 'IdentitiesNotServed', true],
    [404, 'IdentitiesNotServed', false],
    [503, 'AppNotReady', false],
  ])(
    'a 404 from an app whose readiness is %i raises %s, and advises `keptElsewhere`: %s',
    async (readiness, name, advises) => {
      const error = await outcomeOf(({ url }, response) =>
        response.writeHead(url?.endsWith('/readyz') ? readiness : 404).end(),
      );
      expect(error).toMatchObject({ name, remedy: (advises ? expect : expect.not).stringContaining('keptElsewhere') });
    },
  );

  test.each([
    ['401', answering({ error: SENTINEL }, 401), 'NotAnAdministrator', 'usage'],
    ['403', answering({ error: SENTINEL }, 403), 'NotAnAdministrator', 'usage'],
    ['404', answering({ error: SENTINEL }, 404), 'IdentitiesNotServed', 'external'],
    ['429', answering(SENTINEL, 429), 'ValidatorFailed', 'external'],
    ['500', answering(SENTINEL, 500), 'ValidatorFailed', 'external'],
    ['503', answering(SENTINEL, 503), 'ValidatorFailed', 'external'],
    ['400', answering(SENTINEL, 400), 'NotIdentities', 'violation'],
    [
      '400 of Splice',
      answering({ error: `secret key downloads are disabled ${SENTINEL}` }, 400),
      'KeysNotGivenOut',
      'external',
    ],
    ['405', answering({ error: SENTINEL }, 405), 'IdentitiesNotServed', 'external'],
    ['204', answering('', 204), 'NotIdentities', 'violation'],
    [
      'a redirect',
      (_, response) => void response.writeHead(302, { location: `/${SENTINEL}` }).end(),
      'RedirectRefused',
      'violation',
    ],
    ['HTML', answering(`<!doctype html><p>${SENTINEL}`), 'NotIdentities', 'violation'],
    ['nothing', answering(''), 'NotIdentities', 'violation'],
    ['the JSON value null', answering('null'), 'NotIdentities', 'violation'],
    [
      'truncated JSON',
      answering(JSON.stringify({ ...buildIdentitiesDump(), version: SENTINEL }).slice(0, -3)),
      'NotIdentities',
      'violation',
    ],
    [
      'invalid UTF-8',
      (_, response) => void response.end(Buffer.from([0x22, 0xff, 0x22])),
      'NotIdentities',
      'violation',
    ],
    [
      'another document',
      answering({ identities: { participant: buildIdentitiesDump() } }),
      'NotIdentities',
      'violation',
    ],
    [
      'a sequencer’s identities',
      answering({ ...buildIdentitiesDump(), id: buildParticipantId(SENTINEL).replace('PAR', 'SEQ') }),
      'NotIdentities',
      'violation',
    ],
    ['a dump without keys', answering({ ...buildIdentitiesDump(), keys: [] }), 'NotIdentities', 'violation'],
    [
      'a dump without a topology snapshot',
      answering({ ...buildIdentitiesDump(), authorizedStoreSnapshot: '' }),
      'NotIdentities',
      'violation',
    ],
    [
      'a key without its encryption',
      answering({ ...buildIdentitiesDump(), keys: buildIdentitiesDump().keys.slice(0, 2) }),
      'NotIdentities',
      'violation',
    ],
    [
      'keys half in KMS',
      answering({ ...buildIdentitiesDump(), keys: [...buildIdentitiesDump().keys, ...buildKmsDump().keys] }),
      'NotIdentities',
      'violation',
    ],
    [
      'almost nothing',
      answering({
        ...buildIdentitiesDump('a', 9),
        keys: [{ keyPair: 'AAAA' }, { keyPair: 'AAAB' }, { keyPair: 'AAAC' }],
      }),
      'NotIdentities',
      'violation',
    ],
    ['40 MB', (_, response) => void response.end(Buffer.alloc(40_000_000)), 'BodyTooLarge', 'violation'],
  ] satisfies [string, RequestListener, string, string][])(
    '%s from the identities endpoint gives a specific error, without printing the response',
    async (_, handler, name, kind) => {
      expect(await outcomeOf(handler)).toMatchObject({ name, kind });
    },
  );

  test.each(['A', 'AAA', 'AA=A', 'AAAA\n', 'AA-_', ' AAAA', 'AB==', ''])(
    'the key %j in an identities dump is rejected as invalid base64',
    async (keyPair) => {
      const { keys, ...dump } = buildIdentitiesDump();
      const error = await outcomeOf(answering({ ...dump, keys: [{ keyPair, name: 'namespace' }, ...keys.slice(1)] }));
      expect(error).toMatchObject({ name: 'NotIdentities', message: expect.stringContaining('keys.0') });
    },
  );

  test('an identities response that stalls is cut off at the deadline', async () => {
    const error = await outcomeOf((_, response) => void response.write('{"id":'), { totalMs: 100 });
    expect(error).toMatchObject({ name: 'RequestTimedOut', kind: 'external' });
  });

  test('a key export from a different Splice node than the configured one is refused, naming both nodes', async () => {
    const error = await outcomeOf(answering(buildIdentitiesDump('mallory')), {}, buildParticipantId('alice'));
    expect(error).toMatchObject({ name: 'ForeignParticipant', kind: 'violation' });
    expect(error.message).toContain(buildParticipantId('mallory'));
    expect(error.message).toContain(buildParticipantId('alice'));
  });
});

describe('captureIdentities', () => {
  const artifact: Artifact = {
    key: 'sets/n/runs/s/1/identities.json.zst.age',
    size: 5,
    sha256: sha256(Buffer.from('stored')),
    content: 'splice-identities-json',
    encodings: ['zstd', 'age'],
    plain: { size: 4, sha256: sha256(Buffer.from('plain')) },
  };

  test('a backup stores a Splice node’s keys once, wipes them from memory, and returns no secret', async () => {
    const dump = buildKmsDump();
    await using server = await serve(answering(dump));
    const given: Uint8Array[] = [];
    const copies: string[] = [];
    const store: StoreSecret = async (bytes, form) => {
      expect(form).toEqual({ content: 'splice-identities-json', compress: true });
      given.push(bytes);
      copies.push(Buffer.from(bytes).toString());
      return artifact;
    };
    const captured = await captureIdentities(sourceAt(server), callsTo(server), store);
    expect(JSON.parse(copies[0] ?? '')).toEqual(dump);
    expect(given).toHaveLength(1);
    expect(given[0]?.every((byte) => byte === 0)).toBe(true);
    expect(captured).toEqual({
      startedAt: clock().toISOString(),
      endedAt: clock().toISOString(),
      artifacts: [artifact],
      reading: { status: 'known', role: 'identities', identity: dump.id, counters: [] },
      versions: { splice: '0.6.7' },
      notes: {
        class: 'kms',
        keys: '3',
        kmsKeys: 'key-of-encryption key-of-namespace key-of-signing',
        fingerprint: expect.stringMatching(/^[0-9a-f]{64}$/),
      },
    });
  });

  test('a backup never stores an invalid export of a Splice node’s keys', async () => {
    await using server = await serve(answering({ ...buildIdentitiesDump(), keys: [] }));
    const store = () => Promise.reject(new Error('stored'));
    await expect(captureIdentities(sourceAt(server), callsTo(server), store)).rejects.toMatchObject({
      name: 'NotIdentities',
    });
  });

  test('a validator’s databases are still backed up if it refuses to export its identities', async () => {
    await using server = await serve(answering({ error: 'secret key downloads are disabled' }, 400));
    const store = () => Promise.reject(new Error('stored'));
    const instead = { startedAt: clock().toISOString(), notes: { absent: 'missing' } } as unknown as Captured;
    const messages: string[] = [];
    const captured = await captureIdentities(sourceAt(server), callsTo(server), store, async ({ name, remedy }) => {
      messages.push(name, remedy);
      return instead;
    });
    expect(captured).toBe(instead);
    expect(messages[0]).toBe('KeysNotGivenOut');
    for (const setting of ['enableKeyDownload: true', '--enable-key-download', 'KMS', 'keptElsewhere'])
      expect(messages[1]).toContain(setting);
  });

  test('an aborted download of a node’s identities is not reported as missing identities', async () => {
    await using server = await serve((_, response) => void response.write('{"id":'));
    const given = AbortSignal.abort(new Error('given up'));
    const without = () => Promise.reject(new Error('went on without'));
    const capture = captureIdentities(sourceAt(server), { ...callsTo(server), signal: given }, without, without);
    await expect(capture).rejects.toThrow('given up');
  });

  test('a backup wipes a Splice node’s keys from memory even if storing them fails', async () => {
    await using server = await serve(answering(buildIdentitiesDump()));
    let given: Uint8Array = Buffer.alloc(0);
    const store = (bytes: Uint8Array) => {
      given = bytes;
      return Promise.reject(new Error('disk full'));
    };
    await expect(captureIdentities(sourceAt(server), callsTo(server), store)).rejects.toThrow('disk full');
    expect(given.length).toBeGreaterThan(1000);
    expect(given.every((byte) => byte === 0)).toBe(true);
  });
});
