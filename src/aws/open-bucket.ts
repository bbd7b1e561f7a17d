import { type BucketState, bucketState } from './bucket-state.ts';
import { type BucketAddress, bucketOptions } from './open.ts';
import { tryStore } from './s3/try-store.ts';

/** The settings of a bucket. Rejects like `bucketState`. */
export const lookAtBucket = (address: BucketAddress): Promise<BucketState> => bucketState(bucketOptions(address));

/** Whether a vault can be in a bucket. `again`: test also a bucket that passed before. Rejects like `tryStore`. */
export const tryBucket = (address: BucketAddress, again: boolean): Promise<boolean> =>
  tryStore(bucketOptions(address), again);
