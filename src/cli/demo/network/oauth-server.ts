import { generateKeyPairSync, type KeyObject, randomUUID, sign, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { listenOnLoopback, readRequestBody, sendJson, type TlsFiles } from './loopback-server.ts';

interface OAuthOptions {
  readonly clientId: string;
  readonly clientSecret: string;
  readonly audience: string;
  readonly now: () => Date;
  readonly tls?: TlsFiles;
}

/** A mock identity provider. Supports only the client credentials grant. */
export interface OAuthServer {
  readonly issuer: string;
  readonly tokenUrl: string;
  /** Whether this server issued `token` and it has not expired. */
  accepts(token: string): boolean;
  stop(): Promise<void>;
}

interface Client {
  readonly id: string;
  readonly secret: string;
}

export async function startOAuthServer(options: OAuthOptions): Promise<OAuthServer> {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const expiryByToken = new Map<string, number>();
  const issueToken = () => {
    const seconds = Math.floor(options.now().getTime() / 1000);
    const expiresIn = 3600;
    // The usual subject of a machine client.
    const subject = `${options.clientId}@clients`;
    const claims = { iss: server.origin, sub: subject, aud: options.audience, iat: seconds, exp: seconds + expiresIn };
    const token = signJwt(privateKey, { ...claims, jti: randomUUID() });
    expiryByToken.set(token, (seconds + expiresIn) * 1000);
    return { access_token: token, token_type: 'Bearer', expires_in: expiresIn };
  };

  const server = await listenOnLoopback((request, response) => {
    handleTokenRequest(request, response, options, issueToken).catch(() => response.destroy());
  }, options.tls);
  return {
    issuer: server.origin,
    tokenUrl: `${server.origin}/oauth/token`,
    accepts: (token) => (expiryByToken.get(token) ?? 0) > options.now().getTime(),
    stop: server.stop,
  };
}

async function handleTokenRequest(
  request: IncomingMessage,
  response: ServerResponse,
  options: OAuthOptions,
  issueToken: () => object,
): Promise<void> {
  if (`${request.method} ${request.url}` !== 'POST /oauth/token')
    return sendJson(response, 404, { error: 'not_found' });
  const form = new URLSearchParams(await readRequestBody(request));
  const client = parseClientCredentials(request.headers.authorization, form);
  if (
    !isEqualInConstantTime(client.id, options.clientId) ||
    !isEqualInConstantTime(client.secret, options.clientSecret)
  ) {
    return sendJson(response, 401, { error: 'invalid_client' });
  }
  if (form.get('grant_type') !== 'client_credentials')
    return sendJson(response, 400, { error: 'unsupported_grant_type' });
  const audience = form.get('audience');
  if (audience !== null && audience !== options.audience) return sendJson(response, 403, { error: 'access_denied' });
  sendJson(response, 200, issueToken());
}

/** RFC 6749, 2.3.1: a form-encoded pair in a Basic header, or two fields of the form. */
export function parseClientCredentials(authorizationHeader: string | undefined, form: URLSearchParams): Client {
  const basic = /^Basic (.+)$/i.exec(authorizationHeader ?? '')?.[1];
  if (basic === undefined) return { id: form.get('client_id') ?? '', secret: form.get('client_secret') ?? '' };
  const [id = '', secret = ''] = Buffer.from(basic, 'base64').toString().split(':');
  const decodeFormComponent = (encodedText: string) => decodeURIComponent(encodedText.replaceAll('+', ' '));
  return { id: decodeFormComponent(id), secret: decodeFormComponent(secret) };
}

function isEqualInConstantTime(a: string, b: string): boolean {
  const left = Buffer.from(a);
  const right = Buffer.from(b);
  return left.length === right.length && timingSafeEqual(left, right);
}

const encodeBase64UrlJson = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');

/** Every token begins with it. */
export const TOKEN_HEADER = encodeBase64UrlJson({ alg: 'ES256', typ: 'JWT' });

function signJwt(key: KeyObject, claims: object): string {
  const signed = `${TOKEN_HEADER}.${encodeBase64UrlJson(claims)}`;
  return `${signed}.${sign('sha256', Buffer.from(signed), { key, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`;
}
