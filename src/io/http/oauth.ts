import { createHmac, createPrivateKey, type KeyObject } from 'node:crypto';
import * as oauth from 'oauth4webapi';
import * as z from 'zod';
import { defineError, type LedgerholdError } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { isLoopbackHost } from '#core/parsing/loopback.ts';
import { attributeToGateway, diagnoseGatewayAnswer } from './gateway.ts';
import type { Http, HttpCall, HttpResponse } from './http.ts';
import { withRateLimitRetry } from './paced-http.ts';
import { createTokenCache, isValid, type Token, type TokenCache } from './token-cache.ts';

/**
 * How a client authenticates, with the names from OAuth's registry: a secret in the body or in the
 * `Authorization` header, or a token signed with its private key.
 */
type ClientMethod = 'client_secret_post' | 'client_secret_basic' | 'private_key_jwt';

/** Login of a program at an OAuth 2 server (client credentials, RFC 6749 §4.4). */
interface ClientCredentials {
  readonly tokenUrl: string;
  readonly clientId: string;
  /** Read once for each operation that needs a token. For `private_key_jwt`, the private key in PEM. */
  readonly clientSecret: () => Promise<string>;
  /** Default: `client_secret_post`. */
  readonly method?: ClientMethod | undefined;
  /** The server's id for the private key. */
  readonly keyId?: string | undefined;
  readonly audience?: string | undefined;
  readonly scope?: string | undefined;
}

/** For a validator without authentication: it accepts any token that is signed with the word `unsafe`. */
interface UnsafeAuth {
  readonly unsafe: { readonly user: string; readonly audience: string };
}

export type Auth = ClientCredentials | UnsafeAuth;

/**
 * Resolves to a token for the `Authorization: Bearer` header. With `refused`, it resolves to a replacement for that
 * token, or to the same one if another would be refused too.
 */
export type TokenProvider = (signal?: AbortSignal, refused?: string) => Promise<string>;

/** A token is not used in the last minute before it expires, so that it does not expire during a call. */
const EXPIRY_MARGIN_MS = 60_000;

/** For a token that states no lifetime. If that is too long, the node refuses it, and it is replaced. */
const DEFAULT_LIFETIME_SECONDS = 3600;

/** A token that this provider has just received was not revoked: the node refuses the client. */
const FRESH_MS = 60_000;

/**
 * Gets tokens for the calls of one operation to `url`. `cache` keeps each until shortly before it expires. Throws
 * `UnsafeAuthRefused`. A call rejects with `CredentialsRefused`, `TokenServerFailed`, `NotAToken`, or an error of
 * `http`. No error has a secret.
 */
export function createTokenProvider(
  auth: Auth,
  url: string,
  http: Http,
  now: () => Date,
  cache: TokenCache = createTokenCache(),
): TokenProvider {
  if ('unsafe' in auth) {
    const called = URL.parse(url);
    if (called === null || !isLocalHost(called.hostname)) throw new UnsafeAuthRefused(called?.origin ?? 'this URL');
    return async (_, refused) => refused ?? signJwtWithWellKnownSecret(auth.unsafe.user, auth.unsafe.audience, now());
  }

  const client = JSON.stringify([
    auth.tokenUrl,
    auth.clientId,
    auth.method ?? 'client_secret_post',
    auth.keyId,
    auth.audience,
    auth.scope,
  ]);
  let current: Token | undefined;
  let fetchedAt = Number.NEGATIVE_INFINITY;
  let pending: Promise<Token> | undefined;

  const findToken = async (signal: AbortSignal | undefined, refused: string | undefined): Promise<Token> => {
    const secret = await auth.clientSecret();
    const fetch = async (): Promise<Token> => {
      const token = await fetchToken(auth, secret, http, now, signal);
      fetchedAt = now().getTime();
      return token;
    };
    current = await cache({ client, secret, refused, now, fetch });
    return current;
  };

  return async (signal, refused) => {
    const isFresh = now().getTime() - fetchedAt < FRESH_MS;
    if (isValid(current, now()) && (current.value !== refused || isFresh)) return current.value;

    // Parallel calls share one request, and its failure.
    pending ??= findToken(signal, refused).finally(() => {
      pending = undefined;
    });
    return (await pending).value;
  };
}

/**
 * Sends a request with a token. If the node refuses a kept token, which may have been revoked, sends it once more with a
 * new one. Resolves to the last response and its token.
 */
export async function sendWithToken(
  provider: TokenProvider,
  signal: AbortSignal | undefined,
  send: (headers: { readonly authorization: string }) => Promise<HttpResponse>,
): Promise<{ readonly response: HttpResponse; readonly token: string }> {
  const token = await provider(signal);
  const response = await send({ authorization: `Bearer ${token}` });
  if (response.status !== 401 && response.status !== 403) return { response, token };

  const replacement = await provider(signal, token);
  if (replacement === token) return { response, token };
  return { response: await send({ authorization: `Bearer ${replacement}` }), token: replacement };
}

/** This machine, or a name without a domain, as a service has in the network of its containers. */
const isLocalHost = (hostname: string): boolean => isLoopbackHost(hostname) || /^[\w-]+$/.test(hostname);

/** Returns a warning if `auth` uses self-signed test tokens (secret `unsafe`), which anybody can forge. */
export function getUnsafeAuthWarning(auth: object): string | undefined {
  if (!('unsafe' in auth)) return undefined;
  return (
    'This validator accepts tokens that anybody can make (auth: unsafe): everybody who reaches its port can get its keys. ' +
    'Turn on authentication before the validator has anything of value.'
  );
}

async function fetchToken(
  auth: ClientCredentials,
  secret: string,
  http: Http,
  now: () => Date,
  signal: AbortSignal | undefined,
): Promise<Token> {
  const server = { issuer: new URL(auth.tokenUrl).origin, token_endpoint: auth.tokenUrl };
  const client = { client_id: auth.clientId };
  const requestedAt = now().getTime();
  const parameters = Object.entries({ audience: auth.audience, scope: auth.scope }).filter(hasDefinedValue);
  const response = await oauth.clientCredentialsGrantRequest(
    server,
    client,
    createClientAuth(auth, secret),
    parameters,
    {
      [oauth.customFetch]: (url, { method, headers, body }) =>
        callTokenServer(http, url, { method, headers, body: String(body), ...(signal && { signal }) }),
      // Turns off the OAuth library's HTTPS check: our HTTP client enforces which origins may use plain HTTP.
      [oauth.allowInsecureRequests]: true,
    },
  );
  const { status } = response;
  const where = server.issuer + new URL(auth.tokenUrl).pathname;
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- an answer without a token is thrown below
  const body: unknown = await response.json().catch(() => undefined);
  const granted = TokenResponse.safeParse(body);
  if (status !== 200 || !granted.success) throw toTokenError(where, auth.clientId, status, body);
  const { access_token, expires_in } = granted.data;
  const lifetimeMs = (expires_in ?? readJwtLifetime(access_token) ?? DEFAULT_LIFETIME_SECONDS) * 1000;
  const usableUntil = requestedAt + lifetimeMs - Math.min(EXPIRY_MARGIN_MS, lifetimeMs / 2);
  return { value: access_token, requestedAt, usableUntil };
}

const JwtTimes = z.object({ iat: z.number(), exp: z.number() });

/** In seconds. Both times are the server's, so the clock of this machine does not matter. */
function readJwtLifetime(token: string): number | undefined {
  const claims = JwtTimes.safeParse(tryParseJson(Buffer.from(token.split('.')[1] ?? '', 'base64url'))).data;
  return claims && claims.exp - claims.iat;
}

/**
 * A successful token response (RFC 6749 §5.1). The library's own parser also covers other grant types, and would
 * double what the library adds to a Lambda's bundle.
 */
const TokenResponse = z.object({
  access_token: z.string().regex(/^[\x21-\x7e]+$/),
  token_type: z.string().regex(/^bearer$/i),
  /** Some servers write the number as text. */
  expires_in: z.coerce.number().min(0).optional(),
});

function createClientAuth({ method, keyId, tokenUrl }: ClientCredentials, secret: string): oauth.ClientAuth {
  if (method === 'client_secret_basic') return oauth.ClientSecretBasic(secret);
  if (method !== 'private_key_jwt') return oauth.ClientSecretPost(secret);
  return oauth.PrivateKeyJwt(
    { key: importSigningKey(secret), ...(keyId !== undefined && { kid: keyId }) },
    {
      [oauth.modifyAssertion]: (header, payload) => {
        // The token's audience is the token endpoint's URL, as RFC 7523 §3 allows: the server's issuer id is unknown.
        payload['aud'] = tokenUrl;
        // Servers expect the name from RFC 8037.
        if (header['alg'] === 'Ed25519') header['alg'] = 'EdDSA';
      },
    },
  );
}

/** WebCrypto algorithms by `asymmetricKeyType`, followed by the curve name for EC keys. */
const KEY_ALGORITHMS: Readonly<Record<string, Parameters<KeyObject['toCryptoKey']>[0]>> = {
  rsa: { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' },
  'ec prime256v1': { name: 'ECDSA', namedCurve: 'P-256' },
  'ec secp384r1': { name: 'ECDSA', namedCurve: 'P-384' },
  'ec secp521r1': { name: 'ECDSA', namedCurve: 'P-521' },
  ed25519: { name: 'Ed25519' },
};

function importSigningKey(pem: string): oauth.CryptoKey {
  let key: KeyObject;
  try {
    key = createPrivateKey(pem);
  } catch {
    // Without the cause, which may quote the key.
    throw new ClientKeyUnusable('it is not a private key in PEM without a password');
  }
  const { asymmetricKeyType = '', asymmetricKeyDetails } = key;
  const type = [asymmetricKeyType, asymmetricKeyDetails?.namedCurve].filter((part) => part !== undefined).join(' ');
  const algorithm = KEY_ALGORITHMS[type];
  if (algorithm === undefined) throw new ClientKeyUnusable(`it has the type ${type}`);
  return key.toCryptoKey(algorithm, false, ['sign']);
}

const hasDefinedValue = (entry: [string, string | undefined]): entry is [string, string] => entry[1] !== undefined;

/** Waits for a rate limit, and rejects the answer of a proxy with the error that its status would have. */
async function callTokenServer(http: Http, url: string, call: HttpCall): Promise<Response> {
  const response = await withRateLimitRetry(http)(url, call);
  if (diagnoseGatewayAnswer(response) === undefined) return consumeAsResponse(response);

  const where = url.replace(/[?#].*/, '');
  const error = Object.assign(toTokenError(where, '', response.status, undefined), { remedy: 'Check auth.tokenUrl.' });
  throw attributeToGateway(error, `the token server ${where}`, response);
}

export function consumeAsResponse({ status, headers, body }: HttpResponse): Response {
  const text = body.toString();
  body.fill(0);
  return new Response([204, 205].includes(status) ? null : text, { status, headers: [...headers] });
}

/** Errors from RFC 6749 §5.2, and some from providers. No other text from the server is repeated. */
const KnownError = z.enum([
  'invalid_request',
  'invalid_client',
  'invalid_grant',
  'unauthorized_client',
  'unsupported_grant_type',
  'invalid_scope',
  'invalid_target',
  'access_denied',
]);
const ErrorResponse = z.object({ error: KnownError });

function toTokenError(tokenEndpointLabel: string, clientId: string, status: number, body: unknown): LedgerholdError {
  if (status === 200) return new NotAToken(tokenEndpointLabel);
  if (status === 429 || status >= 500) return new TokenServerFailed(tokenEndpointLabel, status);
  const reason = ErrorResponse.safeParse(body).data?.error ?? 'unknown reason';
  return new CredentialsRefused(`${tokenEndpointLabel} refused client '${clientId}' (HTTP ${status}, ${reason})`);
}

/**
 * Signs a token as `get-token.py` in Splice's compose deployment does: HS256 with the claims `iat`, `aud` and `sub`.
 */
function signJwtWithWellKnownSecret(sub: string, aud: string, issuedAt: Date): string {
  const encodeJsonAsBase64url = (part: unknown) => Buffer.from(JSON.stringify(part)).toString('base64url');
  const signed = `${encodeJsonAsBase64url({ alg: 'HS256', typ: 'JWT' })}.${encodeJsonAsBase64url({ iat: Math.floor(issuedAt.getTime() / 1000), aud, sub })}`;
  return `${signed}.${createHmac('sha256', 'unsafe').update(signed).digest('base64url')}`;
}

export const CredentialsRefused = defineError('CredentialsRefused', 'usage', (message: string) => [
  message,
  "Check the node's auth in the config: tokenUrl, client id, client secret, audience, scope, and method: " +
    'some servers, such as Okta, want client_secret_basic.',
]);

export const ClientKeyUnusable = defineError('ClientKeyUnusable', 'usage', (why: string) => [
  `the private key for the token server cannot be used: ${why}`,
  'Give an RSA, P-256, P-384, P-521 or Ed25519 key as auth.privateKey, in PEM.',
]);

export const TokenServerFailed = defineError('TokenServerFailed', 'external', (where: string, status: number) => [
  `the token server ${where} answered ${status}`,
  'Check that server. The same call may succeed later.',
]);

export const NotAToken = defineError('NotAToken', 'violation', (where: string) => [
  `the token server ${where} answered 200, but without a bearer token`,
  'Check auth.tokenUrl: it must be the token endpoint, not the login page for people.',
]);

export const UnsafeAuthRefused = defineError('UnsafeAuthRefused', 'usage', (origin: string) => [
  `auth: unsafe is only for a validator on this machine or in the same network of containers (localhost, *.localhost, 127.0.0.1, or a name without a dot), not for ${origin}`,
  'Turn on authentication at that validator, and give tokenUrl, clientId and clientSecret.',
]);
