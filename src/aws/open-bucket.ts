import { type BucketProtectionSettings, fetchBucketProtectionSettings } from './bucket-state.ts';
import { type BucketAddress, createS3ClientAndVaultOptions } from './open.ts';
import { testCompatibilityIfNotAws } from './s3/compatibility.ts';

/** Reads a bucket's ownership, versioning and Object Lock settings. Rejects like `fetchBucketProtectionSettings`. */
export const fetchProtectionSettingsByAddress = (address: BucketAddress): Promise<BucketProtectionSettings> =>
  fetchBucketProtectionSettings(createS3ClientAndVaultOptions(address));

/** Runs `testCompatibilityIfNotAws` on a bucket. With `retest`, a bucket that passed before is tested again. */
export const testS3CompatibilityByAddress = (address: BucketAddress, retest: boolean): Promise<boolean> =>
  testCompatibilityIfNotAws(createS3ClientAndVaultOptions(address), retest);
