const MEBIBYTE = 1024 * 1024;

/** S3 takes no larger part ("Amazon S3 multipart upload limits", S3 User Guide). */
export const MAX_PART_BYTES = 5 * 1024 * MEBIBYTE;

/** 16 MiB, doubled after every 1,000 parts. So 10,000 parts hold 12 TiB, and the first 64 GiB need parts of at most 64 MiB. */
export const getUploadPartSize = (partIndex: number): number =>
  Math.min(MAX_PART_BYTES, 16 * MEBIBYTE * 2 ** Math.floor(partIndex / 1000));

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
