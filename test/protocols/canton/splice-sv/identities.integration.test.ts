import '#test/support/no-pauses.ts';
import { expect, test } from '@jest/globals';
import { LedgerholdError } from '#core/errors.ts';
import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import {
  captureSvIdentities,
  fetchSvIdentities,
  parseSvIdentitiesReading,
} from '#protocols/canton/splice-sv/identities.ts';
import { spliceSvOnAws } from '#protocols/canton/splice-sv/on-aws.ts';
import type { FetchPorts } from '#protocols/contracts/fetched.ts';
import { captureRejection, dumpError } from '#test/support/errors.ts';
import { serve } from '#test/support/loopback.ts';
import { buildSvIdentities } from '#test/support/sets/sv-identities.ts';

const SENTINEL = 'sentinelofakey';
const auth = { unsafe: { user: 'sv', audience: 'https://sv.example.com' } };

function portsTo(origin: string, stored: Buffer[] = []): FetchPorts {
  return {
    http: (urls) => {
      expect(urls.every((url) => url.startsWith(origin))).toBe(true);
      return createGuardedHttp(createOriginAllowlist([origin]));
    },
    now: () => new Date('2026-11-21T10:00:00.000Z'),
    signal: AbortSignal.timeout(20_000),
    secret: async () => 'secret',
    readIdentity: async () => undefined,
    store: async (bytes, { content }) => {
      stored.push(Buffer.from(bytes));
      const sha256 = 'ab'.repeat(32) as never;
      return {
        key: 'identities.json',
        size: bytes.length,
        sha256,
        content,
        encodings: [],
        plain: { size: bytes.length },
      };
    },
    recordAbsence: (why) => Promise.reject(why),
  };
}

test('a super validator’s identities are stored byte for byte, with no key in the backup’s metadata', async () => {
  const answer = buildSvIdentities();
  const asked: unknown[] = [];
  await using server = await serve((request, response) => {
    asked.push(request.url);
    response.end(JSON.stringify(answer));
  });
  const stored: Buffer[] = [];
  const captured = await captureSvIdentities({ url: `${server.origin}/api/sv/`, auth }, portsTo(server.origin, stored));
  expect(asked).toEqual(['/api/sv/v0/admin/domain/identities-dump']);
  expect(stored.map(String)).toEqual([JSON.stringify(answer)]);
  const { participant, sequencer, mediator, domain_id: synchronizer } = answer.identities;
  expect(captured).toMatchObject({
    reading: { status: 'known', role: 'identities', identity: participant.id },
    notes: { class: 'plaintext', sequencer: sequencer.id, mediator: mediator.id, synchronizer },
  });
  for (const { keyPair } of sequencer.keys as { keyPair: string }[]) {
    expect(JSON.stringify(captured)).not.toContain(keyPair);
  }
  expect(parseSvIdentitiesReading(stored[0] ?? Buffer.alloc(0))).toEqual(captured.reading);
  expect(parseSvIdentitiesReading(Buffer.from('{}'))).toMatchObject({ status: 'unknown' });
});

const { identities } = buildSvIdentities();

test.each([
  [404, { error: SENTINEL }, 'SvIdentitiesNotServed', 'external'],
  [403, { error: SENTINEL }, 'SvIdentitiesNotServed', 'external'],
  [400, { error: SENTINEL }, 'KeysNotGivenOut', 'external'],
  [400, SENTINEL, 'SvIdentitiesNotServed', 'external'],
  [429, SENTINEL, 'ValidatorFailed', 'external'],
  [503, SENTINEL, 'ValidatorFailed', 'external'],
  [200, null, 'NotSvIdentities', 'violation'],
  [200, identities.participant, 'NotSvIdentities', 'violation'],
  [200, { identities: { ...identities, sequencer: identities.mediator } }, 'NotSvIdentities', 'violation'],
  [200, { identities: { ...identities, mediator: undefined } }, 'NotSvIdentities', 'violation'],
  [200, { identities: { ...identities, participant: { id: SENTINEL } } }, 'NotSvIdentities', 'violation'],
  [200, buildSvIdentities(`PAR::other::1220${'cd'.repeat(32)}`), 'ForeignParticipant', 'violation'],
])(
  'fetching a Splice node’s keys fails on HTTP %i with the body %.40j, raising %s',
  async (status, body, name, kind) => {
    await using server = await serve((_, response) => void response.writeHead(status).end(JSON.stringify(body)));
    const source = { url: `${server.origin}/api/sv`, auth, registered: identities.participant.id };
    const error = await captureRejection(fetchSvIdentities(source, portsTo(server.origin)));
    expect(error).toBeInstanceOf(LedgerholdError);
    expect(error).toMatchObject({ name, kind });
    expect(dumpError(error)).not.toContain(SENTINEL);
  },
);

test('a Lambda fetches a super validator’s identities, with a secret from Secrets Manager', async () => {
  const asked: string[] = [];
  await using server = await serve((request, response) => {
    asked.push(request.url ?? '');
    const token = { access_token: 'token', token_type: 'bearer', expires_in: 600 };
    response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify(request.url === '/token' ? token : buildSvIdentities()));
  });
  const client = { tokenUrl: `${server.origin}/token`, clientId: 'sv' };
  const source = {
    protocol: 'splice-sv',
    at: `${server.origin}/api/sv`,
    settings: { client },
    secrets: { clientSecret: 'arn:x' },
  };
  const captured = await spliceSvOnAws.captures['identities']?.('sv-1', source, portsTo(server.origin));
  expect(captured).toMatchObject({ reading: { identity: identities.participant.id }, notes: { readiness: 'ready' } });
  expect(asked.toSorted()).toEqual([
    '/api/sv/readyz',
    '/api/sv/v0/admin/domain/identities-dump',
    '/api/sv/version',
    '/token',
  ]);
});

test('an SV app that has not finished starting is reported as not ready', async () => {
  await using server = await serve(({ url }, response) =>
    response.writeHead(url?.endsWith('/readyz') ? 503 : 404).end(),
  );
  const fetched = fetchSvIdentities({ url: `${server.origin}/api/sv`, auth }, portsTo(server.origin));
  expect(await captureRejection(fetched)).toMatchObject({ name: 'AppNotReady' });
});

test.each([
  [200, true],
  [403, false],
])('if the SV app’s readiness has the status %i, `keptElsewhere` is advised: %s', async (status, isAdvised) => {
  await using server = await serve(({ url }, response) =>
    response.writeHead(url?.endsWith('/readyz') ? status : 404).end(),
  );
  const fetched = fetchSvIdentities({ url: `${server.origin}/api/sv`, auth }, portsTo(server.origin));
  expect(await captureRejection(fetched)).toMatchObject({
    name: 'SvIdentitiesNotServed',
    remedy: (isAdvised ? expect : expect.not).stringContaining('keptElsewhere'),
  });
});
