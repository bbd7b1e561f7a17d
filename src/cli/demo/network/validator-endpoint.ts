import { randomBytes } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import { listenOnLoopback, sendJson, type TlsFiles } from './loopback-server.ts';
import type { DemoKey, DemoParticipant } from './participant.ts';

/** Observed or likely failure modes of a validator's endpoint. */
export type EndpointFault =
  | 'html'
  | 'redirect'
  | 'huge'
  | 'foreign'
  | 'unauthorized'
  | 'forbidden'
  | 'not-found'
  | 'withheld'
  | 'server-error'
  | 'stall'
  | 'truncated';

interface EndpointOptions {
  readonly participant: DemoParticipant;
  /** `plaintext`: unencrypted keys, Canton's default. `kms`: only the ids of keys in an external service. */
  readonly keys?: 'plaintext' | 'kms';
  /** Whether a bearer token belongs to an administrator. */
  readonly accepts: (token: string) => boolean;
  readonly tls?: TlsFiles;
}

/** A mock of a Splice validator's admin API, which serves the participant's identities. */
export interface ValidatorEndpoint {
  /** The `url` of `identities` in a config. It ends in `/api/validator`. */
  readonly url: string;
  /** Injects this fault into all further responses. Pass undefined to respond normally again. */
  fail(fault: EndpointFault | undefined): void;
  /** Number of requests for the identities. */
  readonly requestCount: number;
  stop(): Promise<void>;
}

const HUGE_BYTES = 40 * 1024 * 1024;
/** Most of a new participant's dump (2.2 kB) is the snapshot of its topology. */
const SNAPSHOT_BYTES = 1200;

export async function startValidatorEndpoint(options: EndpointOptions): Promise<ValidatorEndpoint> {
  let fault: EndpointFault | undefined;
  let requestCount = 0;
  const server = await listenOnLoopback((request, response) => {
    const path = request.url?.replace(/^\/api\/validator/, '');
    if (path === '/readyz' || path === '/livez') return response.writeHead(200).end();
    if (path !== '/v0/admin/participant/identities') return sendJson(response, 404, { error: `no resource ${path}` });
    requestCount += 1;
    const token = /^Bearer (.+)$/.exec(request.headers.authorization ?? '')?.[1];
    if (token === undefined || !options.accepts(token))
      return sendJson(response, 401, { error: 'Authorization failed' });
    if (fault !== undefined) return FAULTS[fault](response, options);
    sendJson(response, 200, buildIdentitiesDump(options.participant, options.keys ?? 'plaintext'));
  }, options.tls);
  return {
    url: `${server.origin}/api/validator`,
    fail(next) {
      fault = next;
    },
    get requestCount() {
      return requestCount;
    },
    stop: server.stop,
  };
}

/** `NodeIdentitiesDump` from Splice's OpenAPI. The snapshot is different in each answer, as in a real validator. */
export function buildIdentitiesDump({ id, keys }: DemoParticipant, keyStorage: 'plaintext' | 'kms') {
  return {
    id,
    keys: keyStorage === 'kms' ? keys.map(toKmsKey) : keys.map(toPlaintextKey),
    authorizedStoreSnapshot: randomBytes(SNAPSHOT_BYTES).toString('base64'),
    version: '0.6.14',
  };
}

const toPlaintextKey = ({ keyPair, name }: DemoKey) => ({ keyPair: Buffer.from(keyPair).toString('base64'), name });

const toKmsKey = ({ purpose, name, fingerprint }: DemoKey) => ({
  type: purpose === 'encryption' ? 'encryption' : 'signing',
  keyId: `arn:aws:kms:eu-central-1:000000000000:key/${fingerprint.slice(4, 36)}`,
  name,
});

const FAULTS: Record<EndpointFault, (response: ServerResponse, options: EndpointOptions) => void> = {
  html: (response) =>
    response
      .writeHead(200, { 'content-type': 'text/html' })
      .end('<!doctype html><title>Sign in</title><h1>Sign in</h1>'),
  redirect: (response) => response.writeHead(302, { location: 'http://127.0.0.1:9/elsewhere' }).end(),
  huge: (response) =>
    response.writeHead(200, { 'content-type': 'application/json' }).end(Buffer.alloc(HUGE_BYTES, 0x20)),
  foreign: (response, { participant, keys }) => {
    const id = `PAR::somebody-else::1220${randomBytes(32).toString('hex')}`;
    sendJson(response, 200, buildIdentitiesDump({ ...participant, id }, keys ?? 'plaintext'));
  },
  unauthorized: (response) => sendJson(response, 401, { error: 'Authorization failed' }),
  forbidden: (response) => sendJson(response, 403, { error: 'The user is not a participant admin' }),
  'not-found': (response) => sendJson(response, 404, { error: 'The requested resource could not be found.' }),
  // The default response since Splice 0.10.
  withheld: (response) => sendJson(response, 400, { error: 'Key downloads are disabled' }),
  'server-error': (response) => sendJson(response, 500, { error: 'An internal error occurred' }),
  stall: (response) => response.writeHead(200, { 'content-type': 'application/json' }).write('{"id":'),
  truncated: (response, { participant, keys }) => {
    const body = JSON.stringify(buildIdentitiesDump(participant, keys ?? 'plaintext'));
    response.writeHead(200, { 'content-type': 'application/json', 'content-length': body.length });
    response.write(body.slice(0, body.length / 2), () => response.destroy());
  },
};
