import { type BucketState, bucketState } from './bucket-state.ts';
import { type BucketAddress, bucketOptions } from './open.ts';
import { tryStore } from './s3/try-store.ts';

/** Reads a bucket's ownership, versioning and Object Lock settings. Rejects like `readBucketState`. */
export const lookAtBucket = (address: BucketAddress): Promise<BucketState> => bucketState(bucketOptions(address));

/** Runs `testS3Compatibility` on a bucket. With `retest`, a bucket that passed before is tested again. */
export const tryBucket = (address: BucketAddress, again: boolean): Promise<boolean> =>
  tryStore(bucketOptions(address), again);
