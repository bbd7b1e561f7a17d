/** A bucket's large objects are downloaded in ranges of this size. */
export const RANGE_BYTES = 3 * 2 ** 20;

/** Counts the requests that download an object. The first one takes two ranges. */
export const countDownloadRequests = (bytes: number): number => Math.max(1, Math.ceil(bytes / RANGE_BYTES) - 1);
