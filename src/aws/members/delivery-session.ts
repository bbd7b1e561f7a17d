import type { S3Client } from '@aws-sdk/client-s3';
import { AssumeRoleCommand, type STSClient } from '@aws-sdk/client-sts';
import { DeliveryRoleUnusable } from '../../core/members/delivery.ts';
import { partitionIn, viaService } from '../../core/partitions.ts';
import { type Credentials, credentialsIn } from '../assumed-role.ts';
import { memberClient } from '../s3/client.ts';
import { CANARIES, outsideOf } from './check.ts';

/** All that one delivery may use of the delivery role's rights. */
export interface DeliverySession {
  readonly roleArn: string;
  readonly bucket: string;
  /** The account of the bucket. */
  readonly account: string;
  readonly region: string;
  /** Ends in `/`. */
  readonly prefix: string;
  /** Full ARN of the member's key. */
  readonly kmsKey?: string;
  /** The vault that S3 copies from. Only the objects for members can be read. */
  readonly source?: { readonly bucket: string; readonly prefix: string; readonly kmsKey?: string };
  /**
   * `check` also has the rights that the member must refuse: else a missing right of ours would look like a refusal.
   * `read` may read under the prefix, and write only canaries.
   */
  readonly purpose: 'deliver' | 'check' | 'read';
}

/** The objects of a vault that members may have. */
const SHARED = ['chain/*', 'keys/*', 'format.json'];

/** Limits the delivery role to one bucket and prefix. STS takes at most 2,048 characters. */
export function sessionPolicy({ roleArn, bucket, account, region, prefix, kmsKey, source, purpose }: DeliverySession) {
  const arn = (of: string, key?: string) =>
    `arn:${partitionIn(roleArn)}:s3:::${of}${key === undefined ? '' : `/${key}`}`;
  const through = (at: string) => ({ StringLike: { 'kms:ViaService': viaService('s3', at) } });
  const owned = { StringEquals: { 's3:ResourceAccount': account } };
  const allow = (Action: readonly string[], Resource: readonly string[], Condition?: object) => ({
    Effect: 'Allow',
    Action,
    Resource,
    ...(Condition === undefined ? {} : { Condition }),
  });
  const add = ['s3:PutObject', 's3:AbortMultipartUpload'];
  const trying = purpose === 'check';
  const reading = purpose === 'read';
  const share = arn(bucket, `${prefix}*`);
  const canaries = arn(bucket, `${prefix}${CANARIES}*`);
  return {
    Version: '2012-10-17',
    Statement: [
      allow(add, [reading ? canaries : share, ...(trying ? [arn(bucket, outsideOf(prefix))] : [])], owned),
      ...(reading ? [allow(['s3:GetObject'], [share], owned)] : []),
      ...(trying ? [allow(['s3:DeleteObject'], [canaries], owned)] : []),
      ...(kmsKey === undefined ? [] : [allow(['kms:GenerateDataKey', 'kms:Decrypt'], [kmsKey], through(region))]),
      ...(source === undefined
        ? []
        : [
            allow(
              ['s3:GetObject'],
              SHARED.map((key) => arn(source.bucket, source.prefix + key)),
            ),
            // Without it, S3 answers 403 for a missing object (HeadObject, S3 API reference).
            allow(['s3:ListBucket'], [arn(source.bucket)]),
          ]),
      // The vault may be in another Region than the member's bucket.
      ...(source?.kmsKey === undefined ? [] : [allow(['kms:Decrypt'], [source.kmsKey], through('*'))]),
    ],
  };
}

/**
 * Credentials for one delivery. They last an hour, and the client asks again before they expire. Rejects with
 * `DeliveryRoleUnusable`.
 */
export const sessionCredentials =
  (sts: STSClient, session: DeliverySession): Credentials =>
  async () => {
    const { roleArn, prefix } = session;
    const command = new AssumeRoleCommand({
      RoleArn: roleArn,
      RoleSessionName: sessionName(prefix),
      DurationSeconds: 3600,
      Policy: JSON.stringify(sessionPolicy(session)),
    });
    const answer = await sts.send(command).catch((error: unknown) => {
      throw unusable(roleArn, error instanceof Error ? `${error.message} (${error.name})` : String(error), error);
    });
    const credentials = credentialsIn(answer);
    if (credentials === undefined) throw unusable(roleArn, 'STS gave incomplete credentials');
    return credentials;
  };

/** The client of one delivery. Makes no call. `region`: of the bucket, if it is not the member's. */
export const deliveryClient = (sts: STSClient, session: DeliverySession, region = session.region): S3Client =>
  memberClient({ region, credentials: sessionCredentials(sts, session) });

/** Shown in CloudTrail on both sides. At most 64 characters; the member's name is the last part of the prefix. */
const sessionName = (prefix: string): string => `ledgerhold-${prefix.split('/').at(-2) ?? 'delivery'}`.slice(0, 64);

const unusable = (roleArn: string, why: string, cause?: unknown): DeliveryRoleUnusable =>
  new DeliveryRoleUnusable(
    `the delivery role ${roleArn} cannot be assumed: ${why}`,
    'Deploy the network again, or create the role as docs/deliver.md says. Check that this process may assume it.',
    { cause },
  );
