import { isOlderVersion } from '#core/parsing/versions.ts';
import type { Auth } from '#io/http/oauth.ts';
import type { NodePorts } from '#protocols/contracts/fetched.ts';
import { toAuthWithLazySecret } from '#protocols/shared/login.ts';
import type { SpliceNode } from '../schema.ts';
import { ApiUnknown } from './errors.ts';

/** The validator app's API. */
export interface ValidatorApi {
  /** Base URL, without a trailing slash. */
  readonly url: string;
  readonly auth: Auth;
  /** The only addresses that may be called. */
  readonly origins: readonly string[];
}

/** Throws `ApiUnknown` if the config has no `identities.url` or `identities.auth`. */
export function requireValidatorApiConfig(
  { name, identities }: SpliceNode,
  { secret }: Pick<NodePorts, 'secret'>,
): ValidatorApi {
  const { url, auth } = identities;
  if (url === undefined || auth === undefined) throw new ApiUnknown(name);
  const origins = 'unsafe' in auth ? [url] : [url, auth.tokenUrl];
  return { url: url.replace(/\/+$/, ''), auth: toAuthWithLazySecret(auth, secret), origins };
}

/** The first version that recovers a network by rolling it forward, and not by data snapshots. */
const MIN_ROLL_FORWARD_VERSION = '0.6.2';

export const supportsRollForwardRecovery = (version: string): boolean =>
  /^\d/.test(version) && !isOlderVersion(version, MIN_ROLL_FORWARD_VERSION);
