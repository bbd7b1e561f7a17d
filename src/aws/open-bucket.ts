import { type BucketAddress, createS3ClientAndVaultOptions } from './open.ts';
import { type BucketProtectionSettings, fetchBucketProtectionSettings, inspectLifecycle } from './s3/bucket-state.ts';

/** Reads a bucket's ownership, versioning and Object Lock settings. Rejects like `fetchBucketProtectionSettings`. */
export const fetchProtectionSettingsByAddress = (address: BucketAddress): Promise<BucketProtectionSettings> =>
  fetchBucketProtectionSettings(createS3ClientAndVaultOptions(address));

export const inspectLifecycleByAddress = (address: BucketAddress) =>
  inspectLifecycle(createS3ClientAndVaultOptions(address));
