import { AssumeRoleCommand, type AssumeRoleCommandOutput, STSClient } from '@aws-sdk/client-sts';
import { SecondAccountRefused } from '../core/snapshots/copies.ts';
import { RdsUnavailable } from '../core/snapshots/rds.ts';
import { requestHandler } from './request-handler.ts';

/** A credentials provider for an SDK client, which calls it again before they expire. */
export type Credentials = () => Promise<{
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken: string;
  readonly expiration: Date;
}>;

/** `region`: of the STS endpoint. Default: where the SDK finds one. */
export const stsClient = (region?: string): STSClient =>
  new STSClient({
    maxAttempts: 3,
    requestHandler: requestHandler({ connectionTimeout: 5_000, socketTimeout: 20_000 }),
    ...(region === undefined ? {} : { region }),
  });

/**
 * Credentials of a role in the second account. They last an hour, the most for a role that is assumed from another
 * role. Rejects with `SecondAccountRefused` or `RdsUnavailable`.
 */
export const assumedRole =
  (sts: STSClient, roleArn: string, session: string): Credentials =>
  async () => {
    const command = new AssumeRoleCommand({ RoleArn: roleArn, RoleSessionName: session, DurationSeconds: 3600 });
    const answer = await sts.send(command).catch((error: unknown) => {
      throw refusalOf(roleArn, error);
    });
    const given = credentialsIn(answer);
    if (given === undefined)
      throw new RdsUnavailable('the role of the second account', 'STS gave incomplete credentials');
    return given;
  };

/** Undefined if any part of them is missing. */
export function credentialsIn({ Credentials: given }: AssumeRoleCommandOutput) {
  const { AccessKeyId, SecretAccessKey, SessionToken, Expiration } = given ?? {};
  if (!AccessKeyId || !SecretAccessKey || !SessionToken || Expiration === undefined) return undefined;
  return {
    accessKeyId: AccessKeyId,
    secretAccessKey: SecretAccessKey,
    sessionToken: SessionToken,
    expiration: Expiration,
  };
}

function refusalOf(roleArn: string, error: unknown): unknown {
  if (!(error instanceof Error)) return error;
  if (!error.name.startsWith('AccessDenied')) {
    return new RdsUnavailable('the role of the second account', error.name, { cause: error });
  }
  return new SecondAccountRefused(
    `the second account does not let us assume ${roleArn}`,
    'Deploy Ledgerhold-<network>-Second in the second account: it makes the role, and names who may assume it.',
    { cause: error },
  );
}
