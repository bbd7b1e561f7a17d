import type { UserParty } from '#core/aws/probe.ts';
import type { WalletBinding } from '#core/restore/notices.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';

/** The validator whose users are bound. */
export interface WalletHost {
  readonly node: string;
  /** The node's `identities.url`. */
  readonly url: string | undefined;
  /** The namespace of its participant. Undefined if it is not known. */
  readonly namespace: string | undefined;
}

/** The party that `/v0/register` gives a user. Source: `sanitizeUserIdToPartyString` in `SpliceLedgerConnection.scala`. */
export function deriveParty(user: string, namespace: string): string {
  const escapeUnit = (unit: string) => (unit === '_' ? '__' : `_${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
  return `${user.replace(/[^a-zA-Z0-9: -]/g, escapeUnit)}::${namespace}`;
}

/** The URL of a super validator is that of its SV app, which has no wallets. */
const getApiUrl = ({ url }: WalletHost): string =>
  /^.*\/api\/validator(?=\/*$)/.exec(url ?? '')?.[0] ?? 'https://WALLET_HOST/api/validator';

const formatPost = (url: string, tokenVariable: string, body: object): string =>
  `curl -X POST -H "Authorization: Bearer $${tokenVariable}" -H 'Content-Type: application/json' -d ${quoteShellArg(JSON.stringify(body))} ${quoteShellArg(url)}`;

export function buildWalletBinding(host: WalletHost, { user, party }: UserParty): WalletBinding {
  const { node, namespace } = host;
  const call = {
    method: 'POST',
    url: `${getApiUrl(host)}/v0/admin/users`,
    body: { name: user, party_id: party },
  } as const;
  const mayRegister = namespace !== undefined && deriveParty(user, namespace) === party;
  return { node, user, party, mayRegister, call, command: formatPost(call.url, 'ADMIN_TOKEN', call.body) };
}

/** The same call, for a user whose party the operator must look up. */
export const formatBindingTemplate = (host: WalletHost): string =>
  buildWalletBinding(host, { user: 'USER', party: 'PARTY' }).command;

export const formatRegistration = (host: WalletHost): string =>
  formatPost(`${getApiUrl(host)}/v0/register`, 'TOKEN', {});

/** Users choose their names, which must not control the terminal. */
export const formatName = (name: string): string => name.replace(/[\p{Cc}\p{Cf}]/gu, '?');

export const formatUsers = (wallets: readonly UserParty[]): string =>
  wallets.map(({ user }) => formatName(user)).join(', ');

export const sortByUser = <T extends UserParty>(wallets: readonly T[]): T[] =>
  wallets.toSorted((a, b) => Number(a.user > b.user) - Number(a.user < b.user));

export const ADMIN_TOKEN_HINT = 'ADMIN_TOKEN is a token of the validator app’s own user, as for the identities';

/** Lists the wallets in a validator app's database. The schema is that of Splice's Compose files and charts. */
export const WALLETS_SQL =
  'SELECT user_name, user_party FROM validator.validator_acs_store WHERE user_name IS NOT NULL';

export const WHY_NOT_REGISTER =
  'Registering, also in the wallet’s web page, derives the party from the user’s name, and Splice never changes a user’s party afterwards';
