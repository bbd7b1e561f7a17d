import type { ConsoleConfig } from '../../config/console.ts';
import { readSecret } from '../../config/secrets.ts';
import { createCache } from '../../io/async/cache.ts';
import * as oidc from '../../io/oidc.ts';
import type { Context } from '../shared/context.ts';
import type { PersonJson } from './contract.ts';

/** Finds out from the config's provider who a person is, and what they may do. */
export interface SignInProvider {
  /** Resolves to the provider's page, and to what `finish` needs. */
  begin(asksAgain: boolean): Promise<{ readonly url: string; readonly challenge: oidc.Challenge }>;
  /** `role` is undefined for a person who is neither a viewer nor an operator. */
  finish(answer: URLSearchParams, challenge: oidc.Challenge): Promise<ClaimedPerson>;
}

type ClaimedPerson = { readonly name: string; readonly role: PersonJson['role'] | undefined };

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
  return {
    name: name === account ? account : `${name} (${account})`,
    role: isListed(operators) ? 'operator' : isListed(viewers) ? 'viewer' : undefined,
  };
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
