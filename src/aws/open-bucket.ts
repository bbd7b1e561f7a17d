import { type BucketProtectionSettings, fetchBucketProtectionSettings, inspectLifecycle } from './bucket-state.ts';
import { type BucketAddress, createS3ClientAndVaultOptions } from './open.ts';

/** Reads a bucket's ownership, versioning and Object Lock settings. Rejects like `fetchBucketProtectionSettings`. */
export const fetchProtectionSettingsByAddress = (address: BucketAddress): Promise<BucketProtectionSettings> =>
  fetchBucketProtectionSettings(createS3ClientAndVaultOptions(address));

export const inspectLifecycleByAddress = (address: BucketAddress) =>
  inspectLifecycle(createS3ClientAndVaultOptions(address));
