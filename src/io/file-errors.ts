import { types } from 'node:util';
import { bytesText } from '../core/bytes-text.ts';
import { defineError } from '../core/errors.ts';

export const FileUnreadable = defineError('FileUnreadable', 'usage', (file: string, options?: ErrorOptions) => [
  `${file} cannot be opened: ${reasonOf(options?.cause)}`,
  'Give a file that this user may read.',
  options,
]);

/** Reading an open file failed, for example because of the disk. */
export const FileReadFailed = defineError('FileReadFailed', 'external', (file: string, options?: ErrorOptions) => [
  `reading ${file} failed: ${reasonOf(options?.cause)}`,
  'Check the disk, then run it again.',
  options,
]);

/** Compressed data is incomplete, has changed, or is followed by other bytes. */
export const CompressionDamaged = defineError(
  'CompressionDamaged',
  'violation',
  (what: string, options?: ErrorOptions) => [what, 'Use another copy of the file.', options],
);

/** A zstd frame needs more memory than allowed. */
export const WindowTooLarge = defineError('WindowTooLarge', 'unknown', (window: number, most: number) => {
  const what = `the zstd file needs a window of ${bytesText(Number(window))}, but at most ${bytesText(Number(most))} is allowed`;
  return [what, 'Decompress the file first with `zstd -d --long=31`, and give the result.'];
});

const reasonOf = (cause: unknown): string => (types.isNativeError(cause) ? cause.message : String(cause));
