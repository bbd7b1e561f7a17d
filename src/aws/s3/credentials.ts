import type { S3Client } from '@aws-sdk/client-s3';
import { getErrorMessage } from '#core/errors.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { listErrorCodes, retryDuringOutage } from '#io/async/outages.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** Temporary credentials in the environment, which nothing can replace while the process runs. */
export interface EnvironmentSession {
  /** Only some tools state it, such as `aws configure export-credentials`. */
  readonly expiresAt: Date | undefined;
}

const USE_PROFILE =
  'Unset AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN, and set AWS_PROFILE to a profile that renews its credentials: one with `role_arn`, `sso_session` or `credential_process`.';

/** The session that the AWS SDK takes from the environment, if any. That of a Lambda function outlasts its invocation. */
export function findEnvironmentSession(env: Environment): EnvironmentSession | undefined {
  const hasSession = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN'].every((name) => env[name]);
  if (!hasSession || env['AWS_PROFILE'] || env['AWS_LAMBDA_FUNCTION_NAME']) return undefined;

  const expiresMs = Date.parse(env['AWS_CREDENTIAL_EXPIRATION'] ?? '');
  return { expiresAt: Number.isNaN(expiresMs) ? undefined : new Date(expiresMs) };
}

/** A restore may not ask for bytes for several minutes, and must still send its last request in time. */
const EXPIRY_MARGIN_MS = 10 * 60_000;

export const mayExpireSoon = ({ expiresAt }: EnvironmentSession, now: Date): boolean =>
  expiresAt === undefined || expiresAt.getTime() - now.getTime() < EXPIRY_MARGIN_MS;

export function describeEnvironmentSession(url: string, { expiresAt }: EnvironmentSession): string {
  const when = expiresAt === undefined ? 'often after an hour' : `at ${expiresAt.toISOString()}`;
  return `the session credentials for ${url} are in the environment, where they cannot be renewed. A restore stops if they expire, ${when}. ${USE_PROFILE}`;
}

/** Undefined unless the client has a session that is written into a profile. The SDK knows the expiry of all others. */
export async function describeProfileSession(url: string, client: S3Client): Promise<string | undefined> {
  // The first request reports credentials that cannot be loaded.
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it only adds advice
  const credentials = await client.config.credentials().catch(() => undefined);
  const isWritten = credentials !== undefined && 'CREDENTIALS_PROFILE' in Object(Reflect.get(credentials, '$source'));
  if (!isWritten || credentials.sessionToken === undefined || credentials.expiration !== undefined) return undefined;

  return `the session credentials for ${url} are written into a profile, and cannot be renewed automatically. If they expire, a restore waits until you replace them in that file. To avoid that, use a profile with \`role_arn\`, \`sso_session\` or \`credential_process\`.`;
}

const EXPIRED_SESSION = /^(ExpiredToken|InvalidToken|TokenRefreshRequired)/;

/** Gives the refusal of an expired session its remedy. With another such session, a new run could fail alike. */
export function explainExpiredSession(client: S3Client, url: string): void {
  client.middlewareStack.add(
    (next) => (args) =>
      next(args).catch((cause: unknown) => {
        const code = listErrorCodes(cause).find((each) => EXPIRED_SESSION.test(each));
        if (code === undefined) throw cause;

        throw new VaultUnavailable(
          `${url} refused the session credentials in the environment, which cannot be renewed: ${getErrorMessage(cause)} (${code})`,
          `${USE_PROFILE} Then run the command again.`,
          { cause },
        );
      }),
    { step: 'initialize', priority: 'high', name: 'explainExpiredSession' },
  );
}

const isFailedRenewal = (error: unknown): boolean =>
  listErrorCodes(error).some((code) => code === 'CredentialsProviderError' || code === 'TokenProviderError');

/** Makes a long transfer wait for credentials that have worked before, as until `aws sso login` is run again. */
export function waitForRenewals(client: S3Client, url: string): void {
  client.middlewareStack.add(
    (next) => (args) => retryDuringOutage(`the login for ${url}`, () => next(args), { isOutage: isFailedRenewal }),
    { step: 'initialize', priority: 'high', name: 'waitForRenewals' },
  );
}
