import { DemoUnavailable } from './errors.ts';

/** The trial and its removal. */
const NEEDED_HOURS = 4;

export interface ResolvedCredentials {
  readonly accessKeyId: string;
  readonly sessionToken?: string | undefined;
  readonly expiration?: Date | undefined;
}

/**
 * Credentials that end early would leave the trial in the account. Throws `DemoUnavailable` if they are known to, and
 * returns a warning if that cannot be known.
 */
export function checkCredentialsLast(
  { accessKeyId, sessionToken, expiration }: ResolvedCredentials,
  env: NodeJS.ProcessEnv,
  now: Date,
): string | undefined {
  if (sessionToken === undefined) return undefined;
  // The SDK renews those of a profile, for as long as the login behind it lasts.
  if (accessKeyId !== env['AWS_ACCESS_KEY_ID'] || expiration === undefined)
    return `Your credentials are temporary. If your login ends within ${NEEDED_HOURS} hours, the trial stays in the account until you remove it.`;
  if (expiration.getTime() - now.getTime() >= NEEDED_HOURS * 3_600_000) return undefined;
  throw new DemoUnavailable(
    `the credentials in your environment expire at ${expiration.toISOString()}, and the trial and its removal can take ${NEEDED_HOURS} hours`,
    'Use a profile with AWS_PROFILE, whose credentials are renewed, or a longer session. Nothing was changed.',
  );
}
