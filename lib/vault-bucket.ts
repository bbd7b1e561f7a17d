import { Duration, RemovalPolicy, Stack, Validations } from 'aws-cdk-lib';
import { AnyPrincipal, Effect, PolicyStatement, ServicePrincipal } from 'aws-cdk-lib/aws-iam';
import type { Key } from 'aws-cdk-lib/aws-kms';
import { BlockPublicAccess, Bucket, BucketEncryption, BucketPolicy, type IBucket } from 'aws-cdk-lib/aws-s3';
import type { Construct } from 'constructs';
import { onlyHttps, onlyWriteOnce } from '../src/core/members/bucket-policy.ts';

export interface VaultBucketProps {
  /** Encrypts its objects at rest. */
  readonly key: Key;
  /** The vault's folder in the bucket: empty, or ending in `/`. */
  readonly prefix: string;
  /** Default: CloudFormation chooses one. */
  readonly name?: string;
}

const closed = {
  blockPublicAccess: BlockPublicAccess.BLOCK_ALL,
  enforceSSL: true,
  minimumTLSVersion: 1.2,
  // Deleted only if its creation fails. Otherwise each failed attempt would leave keys and names behind.
  removalPolicy: RemovalPolicy.RETAIN_ON_UPDATE_OR_DELETE,
};

/** Removed objects can be restored for 30 days. A longer lock counts more than this rule. */
const HIDDEN = { noncurrentVersionExpiration: Duration.days(30), expiredObjectDeleteMarker: true };

/** The bucket of a vault. It outlives its stack, nothing in it can be overwritten, and no record can be deleted. */
export function vaultBucket(scope: Construct, { key, prefix, name }: VaultBucketProps): Bucket {
  const bucket = new Bucket(scope, 'Vault', {
    ...closed,
    ...(name === undefined ? {} : { bucketName: name }),
    versioned: true,
    // Locks only objects that ask for it. A default would also lock what retention must remove.
    objectLockEnabled: true,
    encryption: BucketEncryption.KMS,
    encryptionKey: key,
    bucketKeyEnabled: true,
    lifecycleRules: [{ ...HIDDEN, abortIncompleteMultipartUploadAfter: Duration.days(7) }],
    serverAccessLogsBucket: accessLogs(scope) as IBucket,
  });
  for (const statement of protection(bucket, prefix)) bucket.addToResourcePolicy(statement);
  return bucket;
}

type ObjectsIn = Pick<IBucket, 'arnForObjects'>;

const protection = (bucket: ObjectsIn, prefix: string): readonly PolicyStatement[] => [
  PolicyStatement.fromJson(onlyWriteOnce(bucket.arnForObjects('*'))),
  recordsStay(bucket, prefix),
];

export interface RetainedBucketProps extends Pick<VaultBucketProps, 'key' | 'prefix'> {
  readonly name: string;
  readonly accessLogs?: string | undefined;
}

/**
 * The bucket that an earlier stack has left. Its settings are still there, but its policy was deleted with the stack, so
 * it is made again, with the logical id that `vaultBucket` gives it.
 */
export function retainedBucket(scope: Construct, { key, prefix, name, accessLogs }: RetainedBucketProps): IBucket {
  const bucket = Bucket.fromBucketAttributes(scope, 'Vault', { bucketName: name, encryptionKey: key });
  policyOf(bucket, protection(bucket, prefix));
  if (accessLogs === undefined) return bucket;
  const logs = Bucket.fromBucketName(scope, 'AccessLogs', accessLogs);
  const { account } = Stack.of(scope);
  const delivers = new PolicyStatement({
    principals: [new ServicePrincipal('logging.s3.amazonaws.com')],
    actions: ['s3:PutObject'],
    resources: [logs.arnForObjects('*')],
    conditions: { ArnLike: { 'aws:SourceArn': bucket.bucketArn }, StringEquals: { 'aws:SourceAccount': account } },
  });
  policyOf(logs, [delivers]);
  return bucket;
}

/** Further statements can be added to the bucket, as to a new one. */
function policyOf(bucket: IBucket, statements: readonly PolicyStatement[]): void {
  bucket.policy = new BucketPolicy(bucket, 'Policy', { bucket });
  bucket.policy.document.addStatements(PolicyStatement.fromJson(onlyHttps(bucket.bucketArn)), ...statements);
}

function accessLogs(scope: Construct): Bucket {
  const logs = new Bucket(scope, 'AccessLogs', {
    ...closed,
    // S3 cannot write its logs to a bucket with a key of ours.
    encryption: BucketEncryption.S3_MANAGED,
    // Long enough for a yearly audit.
    lifecycleRules: [{ expiration: Duration.days(400) }],
  });
  Validations.of(logs).acknowledge({ id: 'AwsSolutions-S1', reason: 'It is the bucket of the access logs.' });
  return logs;
}

/**
 * Protects receipts from retention, which may delete the artifacts beside them. Its role cannot tell the two apart by
 * pattern.
 */
function recordsStay(bucket: ObjectsIn, prefix: string): PolicyStatement {
  const kinds = ['sets/*/receipts/*', 'sets/*/manifests/*', 'sets/*/tombstones/*', 'keys/*', 'format.json'];
  return new PolicyStatement({
    sid: 'RecordsStay',
    effect: Effect.DENY,
    principals: [new AnyPrincipal()],
    actions: ['s3:DeleteObject', 's3:DeleteObjectVersion'],
    resources: kinds.map((kind) => bucket.arnForObjects(`${prefix}${kind}`)),
  });
}
