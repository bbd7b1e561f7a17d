import { types } from 'node:util';
import { defineError, getErrorCode } from '../core/errors.ts';
import { formatBytes } from '../core/format-bytes.ts';

export const FileUnreadable = defineError('FileUnreadable', 'usage', (file: string, options?: ErrorOptions) => [
  `${file} cannot be opened: ${describeCause(options?.cause)}`,
  'Give a file that this user may read.',
  options,
]);

/** Reading an open file failed, for example because of the disk. */
export const FileReadFailed = defineError('FileReadFailed', 'external', (file: string, options?: ErrorOptions) => [
  `reading ${file} failed: ${describeCause(options?.cause)}`,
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
export const WindowTooLarge = defineError('WindowTooLarge', 'unknown', (window: number, limit: number) => {
  const what = `the zstd file needs a window of ${formatBytes(Number(window))}, but at most ${formatBytes(Number(limit))} is allowed`;
  return [what, 'Decompress the file first with `zstd -d --long=31`, and give the result.'];
});

/** Returns a file error's code, such as ENOENT, or a generic text if it has none. */
export const getFileErrorCodeOrFallback = (error: unknown): string => getErrorCode(error) ?? 'it cannot be read';

const describeCause = (cause: unknown): string => (types.isNativeError(cause) ? cause.message : String(cause));
