import { createHash, randomBytes } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import { type Loopback, serve } from '../support/loopback.ts';
import { buildIdentitiesDump, buildParticipantId } from '../support/sets/identities.ts';

/** Status and body of a validator's errors for an unavailable data snapshot. The error names are Splice's. */
export const REFUSALS = {
  pruned: [400, { error: 'UNAVAILABLE_ACS_SNAPSHOT(9,0): the state was pruned' }],
  'not-reached': [429, { error: 'INVALID_ACS_SNAPSHOT_TIMESTAMP(2,0): the timestamp is not clean yet' }],
  busy: [429, 'Too Many Requests: Server is busy, please try again later'],
  pruning: [503, { error: 'INCONSISTENT_ACS_SNAPSHOT(1,0): pruned meanwhile' }],
  gone: [404, { error: 'The requested resource could not be found.' }],
  'bad-request': [400, { error: 'INVALID_ARGUMENT: migration_id' }],
  'cut-off': [504, '<h1>504 Gateway Time-out</h1>'],
  forbidden: [403, { error: 'Authorization failed' }],
} as const satisfies Record<string, readonly [number, object | string]>;

export interface SpliceValidator extends Loopback {
  /** The `url` of `identities` in a config. */
  readonly url: string;
  /** Queries for data snapshots, in order. */
  readonly asked: URLSearchParams[];
}

interface Behaviour {
  readonly version?: string;
  /** Errors to return for the first requests, in order. */
  readonly refuses?: readonly (keyof typeof REFUSALS)[];
  /** Writes the response once `refuses` is used up. */
  readonly answer?: (response: ServerResponse) => void;
}

/** Starts a fake of the data snapshot API of a Splice validator (0.4 to 0.6.1). */
export async function startSpliceValidator({
  version = '0.5.18',
  refuses = [],
  answer = (response) => void response.end(JSON.stringify(buildDataSnapshot())),
}: Behaviour = {}): Promise<SpliceValidator> {
  const asked: URLSearchParams[] = [];
  const server = await serve((request, response) => {
    const url = new URL(request.url ?? '', 'http://here');
    if (url.pathname === '/api/validator/version') return response.end(JSON.stringify({ version, commit_ts: '' }));
    const token = request.headers.authorization ?? '';
    if (url.pathname !== '/api/validator/v0/admin/domain/data-snapshot' || !token.startsWith('Bearer ey'))
      return response.writeHead(404).end();
    asked.push(url.searchParams);
    const refusal = refuses[asked.length - 1];
    if (refusal === undefined) return answer(response);
    const [status, body] = REFUSALS[refusal];
    return response.writeHead(status).end(typeof body === 'string' ? body : JSON.stringify(body));
  });
  return Object.assign(server, { url: `${server.origin}/api/validator`, asked });
}

const hash = (bytes: Buffer): string => createHash('sha256').update(bytes).digest('hex');

/** An answer as in Splice's OpenAPI, with throw-away keys. */
export function buildDataSnapshot({
  at = '2026-12-23T19:12:02Z',
  acsBytes = 3000,
  participant = buildIdentitiesDump('alice'),
} = {}) {
  const dar = randomBytes(500);
  return {
    migration_id: 4,
    data_snapshot: {
      participant,
      participant_users: {
        identityProviders: [],
        users: [
          { id: 'administrator', rights: [{ kind: 'participantAdmin' }], annotations: [{ key: 'a"}]\\', value: '{' }] },
        ],
      },
      acs_snapshot: randomBytes(acsBytes).toString('base64'),
      acs_timestamp: at,
      dars: [{ hash: hash(dar), content: dar.toString('base64') }],
      migration_id: 4,
      domain_id: buildParticipantId('global-domain').slice('PAR::'.length),
      created_at: '2026-12-23T23:09:59Z',
    },
  };
}
