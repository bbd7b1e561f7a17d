import { GetBucketVersioningCommand, GetObjectLockConfigurationCommand, HeadBucketCommand } from '@aws-sdk/client-s3';
import { type S3Bucket, type S3VaultOptions, s3Bucket } from './s3/bucket.ts';
import { onS3, statusOf, unlessS3 } from './s3/errors.ts';

/** The settings that decide whether a removed object can come back. */
export interface BucketState {
  /** False only if the bucket exists and belongs to another account. */
  readonly ownedAsExpected: boolean;
  readonly versions: boolean;
  readonly locks: boolean;
}

/** Rejects with `VaultUnavailable` if we may not read the bucket or its settings. */
export async function bucketState(options: S3VaultOptions): Promise<BucketState> {
  const bucket = s3Bucket(options);
  if (await isOfAnotherAccount(bucket)) return { ownedAsExpected: false, versions: false, locks: false };
  const { client, at } = bucket;
  // Servers other than AWS may not know versions or this call.
  const asked = client.send(new GetBucketVersioningCommand(at));
  const versions = (await unlessS3(bucket, 'NotImplemented', asked))?.Status === 'Enabled';
  return { ownedAsExpected: true, versions, locks: versions && (await hasLocks(bucket)) };
}

async function hasLocks(bucket: S3Bucket): Promise<boolean> {
  const asked = bucket.client.send(new GetObjectLockConfigurationCommand(bucket.at));
  const answer = await unlessS3(bucket, 'ObjectLockConfigurationNotFoundError', asked);
  return answer?.ObjectLockConfiguration?.ObjectLockEnabled === 'Enabled';
}

/** S3 answers 403 for a wrong owner and for a missing right. If it answers without the owner, we have the right. */
async function isOfAnotherAccount(bucket: S3Bucket): Promise<boolean> {
  const { client, at } = bucket;
  if (at.ExpectedBucketOwner === undefined) return false;
  const answers = async (expected: typeof at): Promise<boolean> => {
    try {
      await client.send(new HeadBucketCommand(expected));
      return true;
    } catch (error) {
      if (statusOf(error) === 403) return false;
      return onS3(bucket, Promise.reject(error));
    }
  };
  return !(await answers(at)) && (await answers({ Bucket: at.Bucket }));
}
