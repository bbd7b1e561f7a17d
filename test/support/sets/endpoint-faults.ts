import { randomBytes } from 'node:crypto';
import { sendJson } from '#cli/demo/network/loopback-server.ts';
import { buildIdentitiesDump, type EndpointFault } from '#cli/demo/network/validator-endpoint.ts';

const HUGE_BYTES = 40 * 1024 * 1024;

/** Observed or likely failure modes of a validator's endpoint. */
export const FAULTS = {
  html: (response) =>
    response
      .writeHead(200, { 'content-type': 'text/html' })
      .end('<!doctype html><title>Sign in</title><h1>Sign in</h1>'),
  redirect: (response) => response.writeHead(302, { location: 'http://127.0.0.1:9/elsewhere' }).end(),
  huge: (response) =>
    response.writeHead(200, { 'content-type': 'application/json' }).end(Buffer.alloc(HUGE_BYTES, 0x20)),
  foreign: (response, participant) => {
    const id = `PAR::somebody-else::1220${randomBytes(32).toString('hex')}`;
    sendJson(response, 200, buildIdentitiesDump({ ...participant, id }));
  },
  unauthorized: (response) => sendJson(response, 401, { error: 'Authorization failed' }),
  forbidden: (response) => sendJson(response, 403, { error: 'The user is not a participant admin' }),
  'not-found': (response) => sendJson(response, 404, { error: 'The requested resource could not be found.' }),
  // The default response since Splice 0.10.
  withheld: (response) => sendJson(response, 400, { error: 'Key downloads are disabled' }),
  'server-error': (response) => sendJson(response, 500, { error: 'An internal error occurred' }),
  stall: (response) => response.writeHead(200, { 'content-type': 'application/json' }).write('{"id":'),
  truncated: (response, participant) => {
    const body = JSON.stringify(buildIdentitiesDump(participant));
    response.writeHead(200, { 'content-type': 'application/json', 'content-length': body.length });
    response.write(body.slice(0, body.length / 2), () => response.destroy());
  },
} satisfies Record<string, EndpointFault>;

export type FaultName = keyof typeof FAULTS;
