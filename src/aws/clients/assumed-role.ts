import { AssumeRoleCommand, type AssumeRoleCommandOutput, STSClient } from '@aws-sdk/client-sts';
import { SecondAccountRefused } from '#core/copies/copies.ts';
import { RdsUnavailable } from '#core/snapshots/rds.ts';
import { createAwsClient } from './create-client.ts';
import { buildClientOptions } from './request-handler.ts';
import { callAws, type ErrorRules } from './translate-error.ts';

/** A credentials provider for an SDK client. The client calls it again before the credentials expire. */
export type Credentials = () => Promise<{
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken: string;
  readonly expiration: Date;
}>;

/** `region` selects the STS endpoint. Default: the Region that the SDK resolves. */
export const createStsClient = (region?: string): STSClient =>
  createAwsClient(STSClient, { maxAttempts: 3, ...buildClientOptions(region, { socketTimeout: 20_000 }) });

/**
 * Provides credentials for a role in the second account. They are valid for one hour, the maximum with role chaining.
 * The provider rejects with `SecondAccountRefused` or `RdsUnavailable`.
 */
export const createAssumedRoleProvider =
  (sts: STSClient, roleArn: string, sessionName: string): Credentials =>
  async () => {
    const command = new AssumeRoleCommand({ RoleArn: roleArn, RoleSessionName: sessionName, DurationSeconds: 3600 });
    const response = await callAws(buildAssumeRoleRules(roleArn), () => sts.send(command));
    const stsCredentials = extractCredentials(response);
    if (stsCredentials === undefined)
      throw new RdsUnavailable('the role of the second account', 'STS gave incomplete credentials');
    return stsCredentials;
  };

/** Returns undefined if the STS response lacks any part of the credentials. */
export function extractCredentials({ Credentials: stsCredentials }: AssumeRoleCommandOutput) {
  const { AccessKeyId, SecretAccessKey, SessionToken, Expiration } = stsCredentials ?? {};
  if (!AccessKeyId || !SecretAccessKey || !SessionToken || Expiration === undefined) return undefined;
  return {
    accessKeyId: AccessKeyId,
    secretAccessKey: SecretAccessKey,
    sessionToken: SessionToken,
    expiration: Expiration,
  };
}

const buildAssumeRoleRules = (roleArn: string): ErrorRules => ({
  toError: ({ denial, reason }) =>
    denial === undefined
      ? new RdsUnavailable('the role of the second account', reason)
      : new SecondAccountRefused(
          `the second account does not let us assume ${roleArn}: ${reason}`,
          'Deploy Ledgerhold-<network>-Second in the second account: it makes the role, and names who may assume it.',
        ),
});
