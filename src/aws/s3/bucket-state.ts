import {
  GetBucketLifecycleConfigurationCommand,
  GetBucketVersioningCommand,
  GetObjectLockConfigurationCommand,
  HeadBucketCommand,
} from '@aws-sdk/client-s3';
import { appliesToVault, explainHarmfulRules } from '#core/storage/lifecycle-rules.ts';
import { createS3BucketContext, type S3Bucket, type S3VaultOptions } from './bucket.ts';
import {
  awaitS3AndTranslateErrors,
  callS3IgnoringError,
  getHttpStatus,
  hasErrorName,
  isS3OrNetworkError,
} from './errors.ts';

/** The bucket settings that determine whether a deleted object can be recovered. */
export interface BucketProtectionSettings {
  /** False only if the bucket exists and belongs to another account. */
  readonly ownedAsExpected: boolean;
  readonly versions: boolean;
  readonly locks: boolean;
}

/** Rejects with `VaultUnavailable` if we may not read the bucket or its settings. */
export async function fetchBucketProtectionSettings(options: S3VaultOptions): Promise<BucketProtectionSettings> {
  const bucket = createS3BucketContext(options);
  if (await isOwnedByAnotherAccount(bucket)) return { ownedAsExpected: false, versions: false, locks: false };
  const { client, at } = bucket;
  // S3-compatible servers may not implement versioning or this call.
  const request = client.send(new GetBucketVersioningCommand(at));
  const versions = (await callS3IgnoringError(bucket, 'NotImplemented', request))?.Status === 'Enabled';
  return { ownedAsExpected: true, versions, locks: versions && (await isObjectLockEnabled(bucket)) };
}

async function isObjectLockEnabled(bucket: S3Bucket): Promise<boolean> {
  const request = bucket.client.send(new GetObjectLockConfigurationCommand(bucket.at));
  const response = await callS3IgnoringError(bucket, 'ObjectLockConfigurationNotFoundError', request);
  return response?.ObjectLockConfiguration?.ObjectLockEnabled === 'Enabled';
}

/**
 * S3 returns 403 both for a wrong expected owner and for a missing permission. If the call succeeds without the
 * expected owner, the permission is there and the owner is wrong.
 */
async function isOwnedByAnotherAccount(bucket: S3Bucket): Promise<boolean> {
  const { client, at } = bucket;
  if (at.ExpectedBucketOwner === undefined) return false;
  const canHeadBucket = async (bucketParams: typeof at): Promise<boolean> => {
    try {
      await client.send(new HeadBucketCommand(bucketParams));
      return true;
    } catch (error) {
      if (getHttpStatus(error) === 403) return false;
      return awaitS3AndTranslateErrors(bucket, Promise.reject(error));
    }
  };
  return !(await canHeadBucket(at)) && (await canHeadBucket({ Bucket: at.Bucket }));
}

/** What the bucket's lifecycle rules do to the vault, and after how many days they delete hidden versions. Undefined if we may not read them. */
export async function inspectLifecycle(options: S3VaultOptions) {
  const { client, at, prefix } = createS3BucketContext(options);
  try {
    const { Rules = [] } = await client.send(new GetBucketLifecycleConfigurationCommand(at));
    const rules = Rules.filter(({ Status }) => Status === 'Enabled').map(({ Filter, Expiration, ...rule }) => ({
      id: rule.ID,
      prefix: Filter?.Prefix ?? Filter?.And?.Prefix ?? rule.Prefix ?? '',
      needsTags: (Filter?.Tag ?? Filter?.And?.Tags?.[0]) !== undefined,
      expires: (Expiration?.Days || Expiration?.Date) !== undefined,
      storageClasses: (rule.Transitions ?? []).map(({ StorageClass }) => StorageClass),
      versionDays: rule.NoncurrentVersionExpiration && (rule.NoncurrentVersionExpiration.NoncurrentDays ?? 0),
    }));
    const days = rules.flatMap((rule) => (appliesToVault(rule, prefix) ? (rule.versionDays ?? []) : []));
    const versionDays = days.length === 0 ? undefined : Math.min(...days);
    return { versionDays, harms: explainHarmfulRules(options.bucket, prefix, rules) };
  } catch (error) {
    if (!isS3OrNetworkError(error)) throw error;
    const hasNoRules = hasErrorName(error, 'NoSuchLifecycleConfiguration', 'NotImplemented');
    return hasNoRules ? { versionDays: undefined, harms: [] } : undefined;
  }
}
