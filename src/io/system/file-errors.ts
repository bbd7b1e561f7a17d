import { types } from 'node:util';
import { defineError, getErrorCode } from '#core/errors.ts';
import { formatBytes } from '#core/text/format-bytes.ts';

export const FileUnreadable = defineError('FileUnreadable', 'usage', (file: string, options?: ErrorOptions) => [
  `${file} cannot be opened`,
  'Check the path, and that this user may read the file.',
  options,
]);

export const FileTooLarge = defineError('FileTooLarge', 'usage', (file: string, maxBytes: number) => [
  `${file} is larger than the limit of ${maxBytes / 2 ** 20} MiB`,
  'Check that this is the right file.',
]);

/** A file operation failed where no more specific error is defined. */
const DiskFailed = defineError('DiskFailed', 'external');

const FREE_SPACE_REMEDY = 'Free some space, or choose a place on another disk. Then run the command again.';
const PERMISSION_REMEDY = 'Give this user access to that path, or choose another one.';
const DISK_REMEDIES: Readonly<Record<string, string>> = {
  ENOSPC: FREE_SPACE_REMEDY,
  EDQUOT: 'Raise the disk quota of this user, or free some space. Then run the command again.',
  EFBIG: 'Raise the limit on file sizes (`ulimit -f`), or choose a file system that takes larger files.',
  EROFS: 'Mount that file system read-write, or choose a place on another one.',
  EIO: 'Check the disk (`dmesg`, `smartctl -a`). Then run the command again.',
  EMFILE: 'Raise the limit of open files (`ulimit -n`).',
  EACCES: PERMISSION_REMEDY,
  EPERM: PERMISSION_REMEDY,
};

/** SQLite's primary result codes SQLITE_IOERR and SQLITE_FULL, as the system's codes. */
const SQLITE_DISK_CODES: Readonly<Record<number, string>> = { 10: 'EIO', 13: 'ENOSPC' };

/** Any write can meet a full or broken disk, and that is never a bug. Returns other errors unchanged. */
export function translateDiskFailure(error: unknown): unknown {
  if (!types.isNativeError(error)) return error;
  const code = 'errcode' in error ? SQLITE_DISK_CODES[Number(error.errcode) & 0xff] : getErrorCode(error);
  const remedy = DISK_REMEDIES[code ?? ''];
  return remedy === undefined ? error : new DiskFailed(`a file operation failed: ${error.message}`, remedy);
}

/** The remedy for a failed write: that for the disk's fault if it has one, else `fallback`. */
export const getWriteRemedy = (cause: unknown, fallback: string): string =>
  DISK_REMEDIES[getErrorCode(cause) ?? ''] ?? fallback;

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

/** For `catch`: gives undefined if the file does not exist, and throws any other error. */
export function ignoreMissingFile(error: unknown): undefined {
  if (getErrorCode(error) !== 'ENOENT') throw error;
}

/** Like `ignoreMissingFile`, but throws `FileUnreadable`. A file in place of a folder on the path counts as missing. */
export const ignoreMissingOrThrowUnreadable =
  (file: string) =>
  (cause: unknown): undefined => {
    if (!['ENOENT', 'ENOTDIR'].includes(getErrorCode(cause) ?? '')) throw new FileUnreadable(file, { cause });
  };
