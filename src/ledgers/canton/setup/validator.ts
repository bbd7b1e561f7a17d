import type { DatabaseReader } from '#core/aws/probe.ts';
import { readOrElse } from '#core/errors.ts';
import { addSecret, type DiscoveryContext, type DiscoveryRequest } from '#features/setup/discover/discovery.ts';
import { createHttpCalls } from '#features/shared/ledgers/ledger-ports.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { CredentialsRefused, UnsafeAuthRefused } from '#io/http/oauth.ts';
import { fetchIdentities } from '#protocols/canton/splice/identities.ts';
import { KeysNotGivenOut, NotAnAdministrator } from '#protocols/canton/splice/identities-errors.ts';
import { ServiceUrl } from '#protocols/schema/values.ts';

/** The defaults of Splice's docker compose. */
const DEFAULT_AUDIENCE = 'https://canton.network.global';
const OLDER_AUDIENCE = 'https://validator.example.com';
const USERS = ['administrator', 'ledger-api-user'];

export const IN_DATABASE = { keptElsewhere: 'in the participant’s database, or in its KMS' };

/** Has each backup check the keys, if the participant's dump will have them unencrypted. */
export async function preferDump(identities: FoundIdentities, participant: DatabaseReader): Promise<FoundIdentities> {
  const { keptElsewhere, ...login } = identities;
  if (keptElsewhere === undefined) return identities;
  const { keys = [], kmsKeys = [] } =
    (await readOrElse(
      () => participant.readInventory(),
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the config then claims nothing about the dump’s keys
      () => undefined,
    )) ?? {};
  return keys.length > 0 && kmsKeys.length === 0 ? { fromDump: true, ...login } : identities;
}

interface FoundIdentities {
  readonly url?: string;
  readonly fromDump?: true;
  readonly keptElsewhere?: string;
  readonly auth?: object;
}

const SIGN_IN = 'Give the validator’s own OAuth 2 client: --token-url, --client-id, and VALIDATOR_CLIENT_SECRET.';

interface Validator {
  readonly name: string;
  readonly participant: string | undefined;
  readonly url: string | undefined;
}

/** Resolves to the config's `identities`, after the validator has accepted its login. */
export async function findIdentities(
  ctx: DiscoveryContext,
  request: DiscoveryRequest,
  { name, participant, url: given }: Validator,
  files: Map<string, string>,
): Promise<FoundIdentities> {
  const address = given ?? (await ctx.ask?.(`Address of ${name}, such as http://wallet.localhost (Enter: none): `));
  if (address === undefined || address === '') {
    const message = `${name}: without its http address, its keys are backed up only inside the participant’s database. See docs/protocols/splice.md.`;
    ctx.report({ type: 'warning', message });
    return IN_DATABASE;
  }
  if (!ServiceUrl.safeParse(address).success)
    throw new UsageError(
      `the address of ${name} is not valid`,
      'Write it like http://wallet.localhost, without a login.',
    );
  const url = new URL(address).pathname === '/' ? new URL('/api/validator', address).href : address;
  const audience = request.audience ?? DEFAULT_AUDIENCE;
  const tryLogin = async (auth: Parameters<typeof fetchIdentities>[0]['auth'], ...origins: string[]) => {
    const http = createHttpCalls(ctx.signal).http([url, ...origins]);
    const calls = { http, now: () => ctx.clock.now(), signal: ctx.signal };
    try {
      (await fetchIdentities({ url, auth, registered: participant }, calls)).body.fill(0);
      return { url };
    } catch (error) {
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the warning says so
      if (!(error instanceof KeysNotGivenOut)) throw error;
      const message = `${name} does not export its keys, so they are backed up only inside the participant’s database. See docs/protocols/splice.md.`;
      ctx.report({ type: 'warning', message });
      return { ...IN_DATABASE, url };
    }
  };
  const audiences = request.audience === undefined ? [DEFAULT_AUDIENCE, OLDER_AUDIENCE] : [audience];
  const stockLogins = USERS.flatMap((user) => audiences.map((each) => ({ unsafe: { user, audience: each } })));
  for (const auth of request.tokenUrl === undefined ? stockLogins : []) {
    try {
      return { ...(await tryLogin(auth)), auth };
    } catch (error) {
      if (!(error instanceof NotAnAdministrator || error instanceof UnsafeAuthRefused)) throw error;
    }
  }
  const require = async (value: string | undefined, what: string, isSecret = false) => {
    const answer = value ?? (await ctx.ask?.(`${name}’s OAuth 2 ${what}: `, { isSecret })) ?? '';
    if (answer === '') throw new UsageError(`${name} needs a login, and its ${what} is missing`, SIGN_IN);
    return answer;
  };
  const tokenUrl = await require(request.tokenUrl, 'token URL');
  if (!ServiceUrl.safeParse(tokenUrl).success) throw new UsageError('the token URL is not a web address', SIGN_IN);
  const client = { tokenUrl, clientId: await require(request.clientId, 'client id'), audience };
  const secret = await require(ctx.childEnv['VALIDATOR_CLIENT_SECRET'], 'client secret', true);
  const accepted = await tryLogin({ ...client, clientSecret: async () => secret }, tokenUrl).catch((error: unknown) => {
    if (!(error instanceof CredentialsRefused)) throw error;
    throw new UsageError(
      error.message,
      `Check --client-id, VALIDATOR_CLIENT_SECRET, and --audience, which was ${audience}.`,
    );
  });
  return { ...accepted, auth: { ...client, clientSecret: addSecret(files, `${name}-client-secret`, secret) } };
}
