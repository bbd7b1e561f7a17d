import { Stack } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import type { Key } from 'aws-cdk-lib/aws-kms';
import type { Bucket } from 'aws-cdk-lib/aws-s3';
import { getEncryptionEnvironment } from '../permissions/bucket-encryption.ts';
import { addRolePermission, allowKeyUseViaS3, allowReadingWithBucketKey } from '../permissions/grants.ts';
import { allowListingSnapshots } from '../permissions/rds-permissions.ts';
import { DOCUMENTS } from './vault-documents.ts';
import { allowReadingVersions } from './version-grants.ts';

/** The second vault, as the Lambdas of its own stack see it. */
export interface OwnVault {
  readonly network: string;
  readonly bucket: Bucket;
  readonly key: Key;
  /** Empty, or ending in `/`. */
  readonly prefix: string;
}

export const getOwnVaultEnvironment = ({ network, bucket, prefix }: OwnVault) => ({
  NETWORK: network,
  VAULT_BUCKET: bucket.bucketName,
  VAULT_PREFIX: prefix,
  VAULT_ACCOUNT: Stack.of(bucket).account,
  ...getEncryptionEnvironment(bucket),
});

export function allowReadingDocuments(role: Role, { bucket, key, prefix }: OwnVault): void {
  addRolePermission(role, {
    because: 'It lists the second vault, and reads its documents. It cannot read dumps, identities or chain files.',
    actions: ['s3:ListBucket', 's3:GetObject'],
    resources: [bucket.bucketArn, ...DOCUMENTS.map((pattern) => bucket.arnForObjects(`${prefix}${pattern}`))],
  });
  const documents = DOCUMENTS.map((pattern) => `${prefix}${pattern}`);
  allowReadingVersions(role, bucket, documents, 'It finds the records and holds that were deleted or overwritten.');
  allowReadingWithBucketKey(role, key);
}

export function allowRecording(role: Role, { bucket, key, prefix }: OwnVault, pattern: string, because: string): void {
  addRolePermission(role, { because, actions: ['s3:PutObject'], resources: [bucket.arnForObjects(prefix + pattern)] });
  const keyReason = 'S3 encrypts these records with the bucket’s key, with the rights of the caller.';
  allowKeyUseViaS3(role, key, ['kms:GenerateDataKey'], keyReason);
}

export function allowListingCopies(role: Role): void {
  allowListingSnapshots(
    role,
    'It finds the network’s copies among all manual snapshots, because RDS cannot filter by tag or prefix.',
  );
}
