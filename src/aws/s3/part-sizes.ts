const MEBIBYTE = 1024 * 1024;

/** S3 takes no larger part ("Amazon S3 multipart upload limits", S3 User Guide). */
export const MAX_PART_BYTES = 5 * 1024 * MEBIBYTE;

/**
 * The length of a dump is not known in advance, so its parts grow. Up to 1 TB, four parts fit into 768 MiB. The last
 * 2,020 parts have the largest size, so that all 10,000 hold 14 TB.
 */
const UPLOAD_PART_SIZES: readonly { readonly belowIndex: number; readonly bytes: number }[] = [
  { belowIndex: 1000, bytes: 16 * MEBIBYTE }, // up to 16 GB
  { belowIndex: 1250, bytes: 32 * MEBIBYTE }, // 25 GB
  { belowIndex: 1500, bytes: 64 * MEBIBYTE }, // 41 GB
  { belowIndex: 2000, bytes: 128 * MEBIBYTE }, // 109 GB
  { belowIndex: 6430, bytes: 192 * MEBIBYTE }, // 1 TB
  { belowIndex: 7430, bytes: 1024 * MEBIBYTE }, // 2 TB
  { belowIndex: 7980, bytes: 2048 * MEBIBYTE }, // 3.2 TB
];

export const getUploadPartSize = (partIndex: number): number =>
  UPLOAD_PART_SIZES.find(({ belowIndex }) => partIndex < belowIndex)?.bytes ?? MAX_PART_BYTES;

/** Copying 512 MiB between Regions takes seconds. */
const COPY_PART_BYTES = 512 * MEBIBYTE;
export const MAX_PARTS = 10_000;

/** A part of an object: from byte `start` to `end`, both included. */
export interface PartRange {
  readonly number: number;
  readonly start: number;
  readonly end: number;
}

/**
 * Splits an object of `size` bytes into parts of `partBytes`, or larger ones if there would be more than 10,000. Throws
 * `RangeError` for an empty object, and for one that is too large for S3 (about 53 TB).
 */
export function splitIntoParts(size: number, partBytes = COPY_PART_BYTES): readonly PartRange[] {
  if (!(size >= 1 && size <= MAX_PARTS * MAX_PART_BYTES))
    throw new RangeError(`${size} bytes cannot be copied in parts`);
  const length = Math.max(partBytes, Math.ceil(size / MAX_PARTS));
  return Array.from({ length: Math.ceil(size / length) }, (_, index) => ({
    number: index + 1,
    start: index * length,
    end: Math.min(size, (index + 1) * length) - 1,
  }));
}
