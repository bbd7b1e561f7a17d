import { readSecret } from '#config/secrets.ts';
import type { ConsoleConfig } from '#config/sections/console.ts';
import { createCache } from '#io/async/cache.ts';
import * as oidc from '#io/http/oidc.ts';
import type { Context } from '../shared/context.ts';
import type { PersonJson } from './contract.ts';

/** Finds out from the config's provider who a person is, and what they may do. */
export interface SignInProvider {
  /** Resolves to the provider's page, and to what `finish` needs. */
  begin(asksAgain: boolean): Promise<{ readonly url: string; readonly challenge: oidc.Challenge }>;
  /** `role` is undefined for a person who is neither a viewer nor an operator. */
  finish(answer: URLSearchParams, challenge: oidc.Challenge): Promise<ClaimedPerson>;
}

interface ClaimedPerson {
  readonly name: string;
  readonly role: PersonJson['role'] | undefined;
  /** For the log, if there is no role: what the provider has sent, and what to correct. */
  readonly whyRefused?: string;
  /** How long ago the person logged in at the provider, by the provider's own clock. Undefined if it does not say. */
  readonly loginAgeSeconds: number | undefined;
}

/** Short, so that a provider that is down is noticed here; but strangers cannot make us call it more often. */
const DISCOVERY_REUSE = { maxAgeMs: 2000, failureMs: 2000 };
/** Together they fit into the 200 characters in which a record names a person and a machine. */
const MAX_LENGTH = { name: 30, account: 64 };

export function createIdentityProvider(
  ctx: Pick<Context, 'clock' | 'secrets'>,
  config: ConsoleConfig,
  redirectUri: string,
): SignInProvider {
  const cache = createCache(ctx.clock);
  const { issuer, clientSecret: secret } = config.oidc;
  const connect = () =>
    cache.read('provider', DISCOVERY_REUSE, async () => {
      const clientSecret = secret && (await readSecret(secret, ctx.secrets));
      return [await oidc.discoverProvider(issuer), { ...config.oidc, clientSecret, redirectUri }] as const;
    });
  const isComplete = (claims: oidc.Claims) =>
    readClaim(claims, config.claim) !== undefined && (claims['email'] ?? claims['preferred_username']) !== undefined;
  return {
    begin: async (asksAgain) => oidc.beginSignIn(...(await connect()), asksAgain),
    finish: async (answer, challenge) =>
      toPerson(await oidc.finishSignIn(...(await connect()), { answer, challenge }, isComplete), config),
  };
}

/** People can often choose their display name, so the name that is recorded also has their account. */
export function toPerson(
  given: oidc.Claims,
  { claim, viewers, operators }: Pick<ConsoleConfig, 'claim' | 'viewers' | 'operators'>,
): ClaimedPerson {
  // Anybody can give such an address. Some providers write the flag as text.
  const isUnverified = given['email_verified'] === false || given['email_verified'] === 'false';
  const claims: oidc.Claims = isUnverified ? { ...given, email: undefined } : given;
  const values = [readClaim(claims, claim)].flat();
  const isListed = (listed: readonly string[]) => listed.some((each) => values.includes(each));
  const accounts = [claims['email'], claims['preferred_username'], claims.sub];
  const [account = 'unnamed'] = accounts.flatMap((each) => toPlainText(each, MAX_LENGTH.account) ?? []);
  const name = toPlainText(claims['name'], MAX_LENGTH.name) ?? account;
  const role = isListed(operators) ? 'operator' : isListed(viewers) ? 'viewer' : undefined;
  const { iat, auth_time: loginTime } = claims;
  return {
    name: name === account ? account : `${name} (${account})`,
    role,
    ...(role === undefined && { whyRefused: explainRefusal(claims, claim) }),
    loginAgeSeconds: typeof iat === 'number' && typeof loginTime === 'number' ? iat - loginTime : undefined,
  };
}

function explainRefusal(claims: oidc.Claims, claim: string): string {
  const value = readClaim(claims, claim) ?? undefined;
  if (value !== undefined)
    return `the claim ${claim} has none of console.viewers and console.operators. It has: ${formatNames([value].flat())}`;
  if (readClaim(claims, `_claim_names.${claim}`) !== undefined)
    return `the provider sent a link instead of the claim ${claim}, as Entra does for a person with too many groups. Use app roles`;
  const sent = Object.keys(claims).filter((name) => claims[name] !== undefined);
  return `the provider sent no claim ${claim}, or no verified one. Make it send that, or correct console.claim or console.oidc.scope. It sent: ${formatNames(sent)}`;
}

/** Keeps a line of the log short, even for a person with hundreds of groups. */
const MAX_LOGGED_NAMES = 25;

function formatNames(values: readonly unknown[]): string {
  const names = values.flatMap((each) => toPlainText(each, MAX_LENGTH.account) ?? []);
  return (
    [...names.slice(0, MAX_LOGGED_NAMES), ...(names.length > MAX_LOGGED_NAMES ? ['…'] : [])].join(', ') || 'no name'
  );
}

/** A claim's name may have dots itself, as a URL does. Otherwise they lead into nested objects. */
const readClaim = (claims: oidc.Claims, name: string): unknown =>
  claims[name] ?? name.split('.').reduce<unknown>((outer, key) => (outer as oidc.Claims | undefined)?.[key], claims);

/** One short line that cannot steer a terminal, reverse the text after it, or pass for a command. */
function toPlainText(value: unknown, maxLength: number): string | undefined {
  if (typeof value !== 'string') return undefined;
  const text = value.replace(/[\p{Cc}\p{Cf}\s`]+/gu, ' ').trim();
  return text.slice(0, maxLength).toWellFormed() || undefined;
}
