import * as oauth from 'oauth4webapi';
import { defineError, getErrorMessage, LedgerholdError } from '#core/errors.ts';
import { attributeToGateway, describeAnswer, diagnoseGatewayAnswer } from './gateway.ts';
import { createGuardedHttp } from './http.ts';
import { consumeAsResponse, TokenServerFailed } from './oauth.ts';
import { withRateLimitRetry } from './paced-http.ts';

/** A web application as it is registered at an OpenID Connect provider. */
export interface OidcClient {
  readonly issuer: string;
  readonly clientId: string;
  /** Undefined for a public client. */
  readonly clientSecret: string | undefined;
  readonly method?: 'client_secret_post' | 'client_secret_basic' | undefined;
  readonly scope: string;
  readonly redirectUri: string;
}

/** The random values that tie the provider's answer to the browser that asked for it. */
export type Challenge = Readonly<Record<'state' | 'nonce' | 'verifier', string>>;

export type Claims = Readonly<Record<string, unknown>> & { readonly sub: string };

export type OidcProvider = oauth.AuthorizationServer;

export const SignInRefused = defineError('SignInRefused', 'refused');

/** Reads the provider's endpoints. Like `finishSignIn`, rejects with `SignInRefused` or an error of the network. */
export async function discoverProvider(issuer: string): Promise<OidcProvider> {
  const url = new URL(issuer);
  try {
    return await oauth.processDiscoveryResponse(url, await oauth.discoveryRequest(url, createTransport({ issuer })));
  } catch (error) {
    throw toSignInError(error, `${issuer} is not an OpenID Connect issuer`, 'Correct console.oidc.issuer.');
  }
}

/** Begins the code flow with PKCE. With `asksAgain`, the provider is asked not to reuse its own session. */
export async function beginSignIn(provider: OidcProvider, client: OidcClient, asksAgain: boolean) {
  const challenge: Challenge = {
    state: oauth.generateRandomState(),
    nonce: oauth.generateRandomNonce(),
    verifier: oauth.generateRandomCodeVerifier(),
  };
  const url = new URL(provider.authorization_endpoint ?? provider.issuer);
  const parameters = {
    response_type: 'code',
    client_id: client.clientId,
    redirect_uri: client.redirectUri,
    scope: [...new Set(['openid', ...client.scope.split(' ')])].join(' '),
    state: challenge.state,
    nonce: challenge.nonce,
    code_challenge: await oauth.calculatePKCECodeChallenge(challenge.verifier),
    code_challenge_method: 'S256',
    // `max_age` also obliges the provider to say when the person logged in, in `auth_time`.
    ...(asksAgain && { prompt: 'login', max_age: '0' }),
  };
  for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value);
  return { url: url.href, challenge };
}

/**
 * Exchanges the code in `answer` for an ID token, verifies that, and resolves to its claims. Unless they are
 * `isComplete`, those of the UserInfo endpoint are added. No token is kept.
 */
export async function finishSignIn(
  provider: OidcProvider,
  { clientId, clientSecret, method, redirectUri }: OidcClient,
  { answer, challenge }: { readonly answer: URLSearchParams; readonly challenge: Challenge },
  isComplete: (claims: Claims) => boolean,
): Promise<Claims> {
  const client = { client_id: clientId };
  const sendSecret = method === 'client_secret_basic' ? oauth.ClientSecretBasic : oauth.ClientSecretPost;
  const auth = clientSecret === undefined ? oauth.None() : sendSecret(clientSecret);
  const http = createTransport(provider);
  try {
    const code = oauth.validateAuthResponse(provider, client, answer, challenge.state);
    const { verifier, nonce: expectedNonce } = challenge;
    const reply = await oauth.authorizationCodeGrantRequest(provider, client, auth, code, redirectUri, verifier, http);
    const tokens = await oauth.processAuthorizationCodeResponse(provider, client, reply, { expectedNonce });
    await oauth.validateApplicationLevelSignature(provider, reply, http);
    // An expected nonce makes the library require an ID token.
    const claims = oauth.getValidatedIdTokenClaims(tokens) as Claims;
    if (isComplete(claims) || provider.userinfo_endpoint === undefined) return claims;
    const info = await oauth.userInfoRequest(provider, client, tokens.access_token, http);
    return { ...(await oauth.processUserInfoResponse(provider, client, claims.sub, info)), ...claims };
  } catch (error) {
    const remedy = 'If it happens again, compare console.oidc with the client at the provider, and check the clocks.';
    throw toSignInError(error, `the answer of ${provider.issuer} does not sign anybody in`, remedy);
  }
}

/** Calls the issuer's own origin, and by HTTPS the public hosts of its endpoints. Follows no redirect. */
function createTransport({ issuer, token_endpoint, jwks_uri, userinfo_endpoint }: OidcProvider) {
  const hosts = [token_endpoint, jwks_uri, userinfo_endpoint].flatMap((url) => URL.parse(url ?? '')?.hostname ?? []);
  const http = createGuardedHttp({ origins: [new URL(issuer).origin], hosts }, { totalMs: 10_000 });
  return {
    async [oauth.customFetch](
      url: string,
      call: oauth.CustomFetchOptions<'GET' | 'POST', URLSearchParams | undefined>,
    ) {
      const { method, headers, body } = call;
      const response = await withRateLimitRetry(http)(url, {
        method,
        headers,
        ...(method === 'POST' && { body: String(body) }),
      });
      if (response.status === 429 || response.status >= 500)
        throw attributeToGateway(new TokenServerFailed(url, response.status), url, response);

      const gateway = diagnoseGatewayAnswer(response);
      if (gateway !== undefined) throw new SignInRefused(describeAnswer(url, response), gateway.remedy);
      return consumeAsResponse(response);
    },
    // The allow-list decides where plain HTTP may be used.
    [oauth.allowInsecureRequests]: true,
  };
}

/** Without the cause, which may hold a token. */
function toSignInError(error: unknown, message: string, remedy: string): LedgerholdError {
  if (error instanceof LedgerholdError) return error;
  const isStated = error instanceof oauth.ResponseBodyError || error instanceof oauth.AuthorizationResponseError;
  const reason = isStated && /^\w{1,40}$/.test(error.error) ? error.error : getErrorMessage(error);
  return new SignInRefused(`${message}: ${reason}`, remedy);
}
