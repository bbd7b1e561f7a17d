import { generateKeyPairSync, type KeyObject, randomUUID, sign } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import Provider from 'oidc-provider';
import { type Loopback, readRequestBody, serve } from '../loopback.ts';

export const HOSTILE_NAME = '<img src=x onerror=alert(1)>\u001b[2J\n`rm`';

const ACCOUNTS: Readonly<Record<string, object>> = {
  viewer: { name: HOSTILE_NAME, groups: ['staff', 'auditors'] },
  operator: { name: 'On call', groups: ['backup-admins'] },
  stranger: { groups: ['staff'] },
};

const LOGIN_FORM = '<form method="post"><input name="account" aria-label="Account"><button>Continue</button></form>';

/** The OpenID provider `oidc-provider`, with the accounts `viewer`, `operator` and `stranger`. */
export interface TestProvider extends Loopback {
  /** `console` for a config. The secret is in `env`. */
  readonly config: object;
  readonly env: Readonly<Record<string, string>>;
  /** Makes the ID tokens have other claims, or another key's signature. */
  forge: { readonly claims?: object; readonly key?: KeyObject } | undefined;
  /** Makes it drop every connection. */
  isDown: boolean;
}

export const createTokenKey = (): KeyObject => generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey;

export async function startProvider(consoleUrl: string): Promise<TestProvider> {
  const key = createTokenKey();
  const secret = randomUUID();
  const server = await serve((request, response) => {
    if (started.isDown) return request.socket.destroy();
    const isInteraction = request.url?.startsWith('/interaction/') === true;
    return isInteraction ? interact(provider, request, response) : provider.callback()(request, response);
  });
  const provider = new Provider(server.origin, {
    clients: [{ client_id: 'ledgerhold', client_secret: secret, redirect_uris: [`${consoleUrl}/auth/callback`] }],
    jwks: { keys: [key.export({ format: 'jwk' })] },
    cookies: { keys: [randomUUID()] },
    claims: { profile: ['name', 'groups'], email: ['email'] },
    features: { devInteractions: { enabled: false } },
    pkce: { required: () => true },
    ttl: { AccessToken: 3600, Grant: 3600, IdToken: 3600, Interaction: 3600, Session: 3600 },
    findAccount: (_ctx, sub) => ({
      accountId: sub,
      claims: () => ({ sub, email: `${sub}@example.test`, ...ACCOUNTS[sub] }),
    }),
  });
  provider.use(async (ctx, next) => {
    await next();
    const body = ctx.body as { id_token?: string } | undefined;
    if (started.forge === undefined || body?.id_token === undefined) return;
    const [header, payload = ''] = body.id_token.split('.');
    const claims = { ...JSON.parse(Buffer.from(payload, 'base64url').toString()), ...started.forge.claims };
    const signed = `${header}.${Buffer.from(JSON.stringify(claims)).toString('base64url')}`;
    body.id_token = `${signed}.${sign('sha256', Buffer.from(signed), started.forge.key ?? key).toString('base64url')}`;
  });
  const oidc = { issuer: server.origin, clientId: 'ledgerhold', clientSecret: { env: 'CONSOLE_SECRET' } };
  const started: TestProvider = {
    ...server,
    config: { url: consoleUrl, oidc, viewers: ['auditors'], operators: ['backup-admins'] },
    env: { CONSOLE_SECRET: secret },
    forge: undefined,
    isDown: false,
  };
  return started;
}

async function interact(provider: Provider, request: IncomingMessage, response: ServerResponse): Promise<void> {
  if (request.method === 'GET') return void response.writeHead(200, { 'content-type': 'text/html' }).end(LOGIN_FORM);
  const accountId = new URLSearchParams(await readRequestBody(request)).get('account') ?? '';
  const grant = new provider.Grant({ accountId, clientId: 'ledgerhold' });
  grant.addOIDCScope('openid profile email');
  const result = { login: { accountId }, consent: { grantId: await grant.save() } };
  await provider.interactionFinished(request, response, result);
}
