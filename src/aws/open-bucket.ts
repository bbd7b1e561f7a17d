import { type BucketState, readBucketState } from './bucket-state.ts';
import { type BucketAddress, buildBucketOptions } from './open.ts';
import { testS3Compatibility } from './s3/compatibility.ts';

/** Reads a bucket's ownership, versioning and Object Lock settings. Rejects like `readBucketState`. */
export const inspectBucket = (address: BucketAddress): Promise<BucketState> =>
  readBucketState(buildBucketOptions(address));

/** Runs `testS3Compatibility` on a bucket. With `retest`, a bucket that passed before is tested again. */
export const testBucketSuitability = (address: BucketAddress, retest: boolean): Promise<boolean> =>
  testS3Compatibility(buildBucketOptions(address), retest);
