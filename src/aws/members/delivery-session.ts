import type { S3Client } from '@aws-sdk/client-s3';
import { AssumeRoleCommand, type STSClient } from '@aws-sdk/client-sts';
import { buildViaServicePattern, parseArnPartition } from '#core/aws/partitions.ts';
import { DeliveryRoleUnusable } from '#core/members/delivery.ts';
import { type Credentials, extractCredentials } from '../clients/assumed-role.ts';
import { callAws, type ErrorRules } from '../clients/translate-error.ts';
import { createMemberS3Client } from '../s3/client.ts';
import { CANARY_PREFIX, getKeyOutsidePrefix } from './check.ts';
import type { BucketInfo } from './faults.ts';

/** The subset of the delivery role's permissions that one delivery may use. It is limited to the member's folder. */
export interface DeliverySession extends Omit<BucketInfo, 'url' | 'otherServer'> {
  readonly roleArn: string;
  /** The vault that S3 copies from. Only the objects for members can be read. */
  readonly source?: { readonly bucket: string; readonly prefix: string; readonly kmsKey?: string };
  /**
   * `check` also gets the permissions that the member must deny. Otherwise our own missing permission would look like
   * the member's denial. `read` may read under the prefix, and write only canaries.
   */
  readonly purpose: 'deliver' | 'check' | 'read';
}

/** The vault objects that may be shared with members. */
const SHARED_KEYS = ['chain/*', 'keys/*', 'format.json'];

/** Limits the delivery role to one bucket and prefix. STS takes at most 2,048 characters. */
export function buildSessionPolicy(session: DeliverySession) {
  const { roleArn, bucket, account, region, prefix, kmsKey, source, purpose } = session;
  const buildS3Arn = (bucketName: string, key?: string) =>
    `arn:${parseArnPartition(roleArn)}:s3:::${bucketName}${key === undefined ? '' : `/${key}`}`;
  const buildViaS3Condition = (s3Region: string) => ({
    StringLike: { 'kms:ViaService': buildViaServicePattern('s3', s3Region) },
  });
  const owned = { StringEquals: { 's3:ResourceAccount': account } };
  const buildAllowStatement = (Action: readonly string[], Resource: readonly string[], Condition?: object) => ({
    Effect: 'Allow',
    Action,
    Resource,
    ...(Condition === undefined ? {} : { Condition }),
  });
  const add = ['s3:PutObject', 's3:AbortMultipartUpload'];
  const isCheck = purpose === 'check';
  const isRead = purpose === 'read';
  const share = buildS3Arn(bucket, `${prefix}*`);
  const canaries = buildS3Arn(bucket, `${prefix}${CANARY_PREFIX}*`);
  return {
    Version: '2012-10-17',
    Statement: [
      buildAllowStatement(
        add,
        [isRead ? canaries : share, ...(isCheck ? [buildS3Arn(bucket, getKeyOutsidePrefix(prefix))] : [])],
        owned,
      ),
      ...(isRead ? [buildAllowStatement(['s3:GetObject'], [share], owned)] : []),
      ...(isCheck ? [buildAllowStatement(['s3:DeleteObject'], [canaries], owned)] : []),
      ...(kmsKey === undefined
        ? []
        : [buildAllowStatement(['kms:GenerateDataKey', 'kms:Decrypt'], [kmsKey], buildViaS3Condition(region))]),
      ...(source === undefined
        ? []
        : [
            buildAllowStatement(
              ['s3:GetObject'],
              SHARED_KEYS.map((key) => buildS3Arn(source.bucket, source.prefix + key)),
            ),
            // Without s3:ListBucket, S3 answers 403 for a missing object (HeadObject, S3 API reference).
            buildAllowStatement(['s3:ListBucket'], [buildS3Arn(source.bucket)]),
          ]),
      // The vault may be in another Region than the member's bucket.
      ...(source?.kmsKey === undefined
        ? []
        : [buildAllowStatement(['kms:Decrypt'], source.kmsKey.split(' '), buildViaS3Condition('*'))]),
    ],
  };
}

/**
 * Credentials for one delivery. They last an hour, and the client asks again before they expire. Rejects with
 * `DeliveryRoleUnusable`.
 */
export const createSessionCredentials =
  (sts: STSClient, session: DeliverySession): Credentials =>
  async () => {
    const { roleArn, prefix } = session;
    const command = new AssumeRoleCommand({
      RoleArn: roleArn,
      RoleSessionName: buildSessionName(prefix),
      DurationSeconds: 3600,
      Policy: JSON.stringify(buildSessionPolicy(session)),
    });
    const rules: ErrorRules = { toError: ({ reason }) => createRoleUnusableError(roleArn, reason) };
    const response = await callAws(rules, () => sts.send(command));
    const credentials = extractCredentials(response);
    if (credentials === undefined) throw createRoleUnusableError(roleArn, 'STS gave incomplete credentials');
    return credentials;
  };

/** Creates the S3 client for one delivery, without a request. Pass `region` for a bucket other than the member's. */
export const createDeliveryClient = (sts: STSClient, session: DeliverySession, region = session.region): S3Client =>
  createMemberS3Client({ region, credentials: createSessionCredentials(sts, session) });

/** Shown in CloudTrail on both sides. At most 64 characters; the member's name is the last part of the prefix. */
const buildSessionName = (memberPrefix: string): string =>
  `ledgerhold-${memberPrefix.split('/').at(-2) ?? 'delivery'}`.slice(0, 64);

const createRoleUnusableError = (roleArn: string, why: string): DeliveryRoleUnusable =>
  new DeliveryRoleUnusable(
    `the delivery role ${roleArn} cannot be assumed: ${why}`,
    'Deploy the network again, or create the role as docs/deliver.md says. Check that this process may assume it.',
  );
