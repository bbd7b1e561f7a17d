import { Duration, RemovalPolicy, Stack } from 'aws-cdk-lib';
import { AnyPrincipal, Effect, PolicyStatement, ServicePrincipal } from 'aws-cdk-lib/aws-iam';
import type { Key } from 'aws-cdk-lib/aws-kms';
import { BlockPublicAccess, Bucket, BucketEncryption, BucketPolicy, type IBucket } from 'aws-cdk-lib/aws-s3';
import type { Construct } from 'constructs';
import { HIDDEN_VERSION_DAYS } from '#core/cost/stored-sets.ts';
import { buildHttpsOnlyStatement, buildWriteOnceStatement } from '#core/members/bucket-policy.ts';
import { acknowledge } from '../permissions/acknowledge.ts';
import { addToPolicyOrWarn } from '../permissions/resource-policy.ts';
import { requireRetention } from './require-retention.ts';

export interface VaultBucketProps {
  /** The KMS key that encrypts the bucket's objects at rest. */
  readonly key: Key;
  /** The vault's folder in the bucket: empty, or ending in `/`. */
  readonly prefix: string;
  /** The bucket's name. Default: CloudFormation generates one. */
  readonly name?: string;
}

const privateBucketProps = {
  blockPublicAccess: BlockPublicAccess.BLOCK_ALL,
  enforceSSL: true,
  minimumTLSVersion: 1.2,
  // A bucket is deleted only if the stack's creation fails. Otherwise each failed attempt would leave one behind.
  removalPolicy: RemovalPolicy.RETAIN_ON_UPDATE_OR_DELETE,
};

const DELETED_VERSION_RULE = {
  noncurrentVersionExpiration: Duration.days(HIDDEN_VERSION_DAYS),
  expiredObjectDeleteMarker: true,
};

/** Makes S3 deliver access logs by the bucket's policy instead of an ACL, in any app. Call it before `scope` has children. */
export const avoidAccessLogAcls = (scope: Construct): void =>
  scope.node.setContext('@aws-cdk/aws-s3:serverAccessLogsUseBucketPolicy', true);

/** The bucket of a vault. It outlives its stack, nothing in it can be overwritten, and no record can be deleted. */
export function createVaultBucket(scope: Construct, { key, prefix, name }: VaultBucketProps): Bucket {
  const bucket = new Bucket(scope, 'Vault', {
    ...privateBucketProps,
    ...(name === undefined ? {} : { bucketName: name }),
    versioned: true,
    // No default retention: each write sets its own lock. A default would also lock what retention must remove.
    objectLockEnabled: true,
    encryption: BucketEncryption.KMS,
    encryptionKey: key,
    bucketKeyEnabled: true,
    lifecycleRules: [{ ...DELETED_VERSION_RULE, abortIncompleteMultipartUploadAfter: Duration.days(7) }],
    serverAccessLogsBucket: createAccessLogBucket(scope) as IBucket,
  });
  requireRetention(bucket);
  for (const statement of buildWriteOncePolicy(bucket, prefix)) bucket.addToResourcePolicy(statement);
  return bucket;
}

/** Protects a vault in a bucket of the user's app. The rest of the bucket stays as it is. */
export function protectOwnBucket(scope: Construct, bucket: IBucket, prefix: string): IBucket {
  const inVault = { arnForObjects: (pattern: string) => bucket.arnForObjects(`${prefix}${pattern}`) };
  for (const statement of buildWriteOncePolicy(inVault, '')) {
    // Several networks may share the bucket, and S3 refuses a policy that repeats a `Sid`.
    const { Sid: _, ...unnamed } = statement.toStatementJson();
    addToPolicyOrWarn(scope, 'ledgerhold:bucket-policy', bucket, PolicyStatement.fromJson(unnamed));
  }
  return bucket;
}

type BucketArns = Pick<IBucket, 'arnForObjects'>;

const buildWriteOncePolicy = (bucket: BucketArns, prefix: string): readonly PolicyStatement[] => [
  PolicyStatement.fromJson(buildWriteOnceStatement(bucket.arnForObjects('*'))),
  buildDenyRecordDeletion(bucket, prefix),
];

export interface RetainedBucketProps extends Pick<VaultBucketProps, 'key' | 'prefix'> {
  readonly name: string;
  readonly accessLogs?: string | undefined;
}

/**
 * Imports a bucket retained from an earlier stack. It keeps its settings, but its policy was deleted with that stack,
 * so the policy is recreated, with the logical id that `createVaultBucket` gives it.
 */
export function importRetainedBucket(
  scope: Construct,
  { key, prefix, name, accessLogs }: RetainedBucketProps,
): IBucket {
  const bucket = Bucket.fromBucketAttributes(scope, 'Vault', { bucketName: name, encryptionKey: key });
  attachHttpsOnlyBucketPolicy(bucket, buildWriteOncePolicy(bucket, prefix));
  if (accessLogs === undefined) return bucket;
  const logs = Bucket.fromBucketName(scope, 'AccessLogs', accessLogs);
  const { account } = Stack.of(scope);
  const delivers = new PolicyStatement({
    principals: [new ServicePrincipal('logging.s3.amazonaws.com')],
    actions: ['s3:PutObject'],
    resources: [logs.arnForObjects('*')],
    conditions: { ArnLike: { 'aws:SourceArn': bucket.bucketArn }, StringEquals: { 'aws:SourceAccount': account } },
  });
  attachHttpsOnlyBucketPolicy(logs, [delivers]);
  return bucket;
}

/** Sets `bucket.policy`, so that more statements can be added later, as with a newly created bucket. */
function attachHttpsOnlyBucketPolicy(bucket: IBucket, statements: readonly PolicyStatement[]): void {
  bucket.policy = new BucketPolicy(bucket, 'Policy', { bucket });
  bucket.policy.document.addStatements(
    PolicyStatement.fromJson(buildHttpsOnlyStatement(bucket.bucketArn)),
    ...statements,
  );
}

function createAccessLogBucket(scope: Construct): Bucket {
  const logs = new Bucket(scope, 'AccessLogs', {
    ...privateBucketProps,
    // S3 cannot write its logs to a bucket with a key of ours.
    encryption: BucketEncryption.S3_MANAGED,
    // Long enough for a yearly audit.
    lifecycleRules: [{ expiration: Duration.days(400) }],
  });
  requireRetention(logs);
  acknowledge(logs, 'AwsSolutions-S1', 'It is the bucket of the access logs.');
  return logs;
}

/**
 * Denies deleting receipts and other records. Retention may delete the artifacts stored next to receipts, and an IAM
 * resource pattern cannot distinguish the two.
 */
function buildDenyRecordDeletion(bucket: BucketArns, prefix: string): PolicyStatement {
  const kinds = ['sets/*/receipts/*', 'sets/*/manifests/*', 'sets/*/tombstones/*', 'keys/*', 'format.json'];
  return new PolicyStatement({
    sid: 'RecordsStay',
    effect: Effect.DENY,
    principals: [new AnyPrincipal()],
    actions: ['s3:DeleteObject', 's3:DeleteObjectVersion'],
    resources: kinds.map((kind) => bucket.arnForObjects(`${prefix}${kind}`)),
  });
}
