import type { Role } from 'aws-cdk-lib/aws-iam';
import type { IBucket } from 'aws-cdk-lib/aws-s3';
import { HOLD_STATEMENTS_PREFIX } from '#core/sets/hold.ts';
import { addRolePermission } from '../permissions/grants.ts';
import type { Storage } from './storage.ts';

/** `objects`: patterns of keys, with the vault's prefix. `because` says what the role looks for. */
export function allowReadingVersions(
  role: Role,
  bucket: Pick<IBucket, 'bucketArn' | 'arnForObjects'>,
  objects: readonly string[],
  because: string,
): void {
  addRolePermission(role, {
    because,
    actions: ['s3:ListBucketVersions', 's3:GetObjectVersion'],
    resources: [bucket.bucketArn, ...objects.map((pattern) => bucket.arnForObjects(pattern))],
  });
}

export function allowReadingDeletedHolds(role: Role, { bucket, network }: Storage): void {
  const holds = `${network}/${HOLD_STATEMENTS_PREFIX}*`;
  allowReadingVersions(role, bucket, [holds], 'A hold that was deleted still protects its backup.');
}
