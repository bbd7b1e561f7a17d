import { Signer } from '@aws-sdk/rds-signer';
import { getErrorMessage } from '#core/errors.ts';
import type { LoginTarget } from '#io/postgres/connection.ts';
import { PasswordUnavailable } from '#io/postgres/errors.ts';
import { createRdsClient } from './client.ts';

/** Signs a token for RDS's IAM login, which is valid for 15 minutes. `region` is for a host whose name has none. */
export async function signRdsToken({ host, port, user }: LoginTarget, region?: string): Promise<string> {
  const named = /\.([a-z]{2}(?:-[a-z]+)+-\d+)\.(?:rds\.)?amazonaws\.com(?:\.cn)?$/.exec(host)?.[1];
  // The client only lends its settings: signing makes no call.
  const { config } = createRdsClient(named ?? region);
  try {
    const identity = { region: await config.region(), credentials: config.credentials };
    return await new Signer({ ...identity, hostname: host, port, username: user }).getAuthToken();
  } catch (cause) {
    throw new PasswordUnavailable(
      `no IAM token can be signed for ${user} at ${host}: ${getErrorMessage(cause)}`,
      'Give this process AWS credentials and a Region, and use the database’s RDS endpoint in the URL.',
      { cause },
    );
  }
}
