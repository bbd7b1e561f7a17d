import { parseClientCredentials } from '#cli/demo/network/oauth-server.ts';
import { buildIdentitiesDump } from '#cli/demo/network/validator-endpoint.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { createToyChain, type RpcRequest } from './chain.ts';
import { deriveBytes, deriveParticipant, readSecret } from './participant.ts';

/** A request to a function URL. */
interface UrlEvent {
  readonly rawPath: string;
  readonly headers: { readonly authorization?: string };
  readonly body?: string | null;
  readonly isBase64Encoded?: boolean;
}

const chain = createToyChain();

const respond = (statusCode: number, json: unknown) => ({
  statusCode,
  headers: { 'content-type': 'application/json' },
  body: JSON.stringify(json),
});

/** The trial's Lambda that plays a token server, a Splice validator's API and, at any other path, a node of the chain. */
export async function handler({ rawPath, headers, body, isBase64Encoded }: UrlEvent) {
  const text = Buffer.from(body ?? '', isBase64Encoded === true ? 'base64' : 'utf8').toString();
  const token = deriveBytes('token').toString('hex');
  if (rawPath === '/oauth/token') {
    return parseClientCredentials(headers.authorization, new URLSearchParams(text)).secret === readSecret()
      ? respond(200, { access_token: token, token_type: 'Bearer', expires_in: 3600 })
      : respond(401, { error: 'invalid_client' });
  }
  if (rawPath === '/api/validator/v0/admin/participant/identities') {
    return headers.authorization === `Bearer ${token}`
      ? respond(200, buildIdentitiesDump(deriveParticipant()))
      : respond(401, { error: 'Authorization failed' });
  }
  const calls = tryParseJson(text) as RpcRequest | RpcRequest[] | null | undefined;
  const answer = await chain;
  // The validator's health checks have no body.
  return respond(200, Array.isArray(calls) ? calls.map(answer) : calls ? answer(calls) : {});
}
