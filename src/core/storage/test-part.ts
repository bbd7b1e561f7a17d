import type { LedgerholdError } from '../errors.ts';

/** Written after a bucket has passed all its tests, so that later runs need only one listing to skip them. */
export const PASSED_KEY = 'canary/vault/fit.txt';

/** No upload to this key is ever completed. */
export const TEST_PART_KEY = 'canary/vault/part.bin';

/** The largest part of a file of up to 1 TB. A larger test would need too much of the memory and time of `doctor`. */
const MAX_TEST_PART_BYTES = 192 * 2 ** 20;

/** The result of uploading one part, and aborting the upload. */
export interface TestedUpload {
  readonly bytes: number;
  /** Present if the part stays in the store, and costs money there. */
  readonly abortFailure?: LedgerholdError | undefined;
}

/** The size of the largest part that the upload of a file sends, and at least that of a full first part. */
export function findTestPartSize(partSize: (index: number) => number, fileBytes: number): number {
  let largest = partSize(0);

  for (let index = 1, sent = largest; sent < fileBytes && largest < MAX_TEST_PART_BYTES; index += 1) {
    largest = partSize(index);
    sent += largest;
  }
  return Math.min(largest, MAX_TEST_PART_BYTES);
}
