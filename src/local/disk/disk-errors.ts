import { statfs } from 'node:fs/promises';
import { types } from 'node:util';
import { getErrorCode } from '#core/errors.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { VaultUnavailable } from '#core/vault.ts';

const DISK_FULL_CODES: readonly string[] = ['ENOSPC', 'EDQUOT'];

/** The remedy for each error code of a file system. */
const remedies: Readonly<Record<string, string>> = {
  ENOSPC: 'Free space there, shorten `retention`, or move the vault to a larger disk; then run again.',
  EDQUOT: 'Raise the quota of this user there, or shorten `retention`; then run again.',
  EROFS: 'Mount that file system read-write; it may have turned read-only after a disk error.',
  EACCES: 'Give this user read and write access to that folder, or run as its owner.',
  EPERM: 'Give this user that permission, on a file system with hard links (ext4, xfs, zfs, apfs, NFS).',
  ENOTSUP: 'Move the vault to a file system with hard links (ext4, xfs, zfs, apfs, NFS).',
  EIO: 'Check the disk (`dmesg`, `smartctl -a`), then check the vault with `ledgerhold verify --all`.',
  ELOOP: 'Replace the symbolic link in the vault with the file that it points to.',
  EMFILE: 'Raise the limit of open files (`ulimit -n`).',
  ENOENT: 'Find out who removes files from the vault during a run.',
};

export const hasDiskFullCode = (error: unknown): boolean => DISK_FULL_CODES.includes(getErrorCode(error) ?? '');

/** Turns file system errors into `VaultUnavailable`. For a full disk, the message gives the free space at `path`. */
export async function translateDiskErrors<T>(path: string, operation: Promise<T>): Promise<T> {
  try {
    return await operation;
  } catch (error) {
    throw await toVaultError(path, error);
  }
}

/** Like `translateDiskErrors`, but resolves to undefined if the error has one of the given codes. */
export async function ignoreOrTranslateDiskErrors<T>(
  path: string,
  ignoredErrorCodes: readonly string[],
  operation: Promise<T>,
): Promise<T | undefined> {
  try {
    return await operation;
  } catch (error) {
    if (ignoredErrorCodes.includes(getErrorCode(error) ?? '')) return undefined;
    throw await toVaultError(path, error);
  }
}

/** Like `translateDiskErrors`, but resolves to undefined if the file or folder does not exist. */
export const ignoreMissing = <T>(path: string, operation: Promise<T>): Promise<T | undefined> =>
  ignoreOrTranslateDiskErrors(path, ['ENOENT', 'ENOTDIR'], operation);

/** The error for something in a vault that is neither a file nor a folder. */
export function createUnexpectedFileError(path: string, fileTypeDescription: string): VaultUnavailable {
  return new VaultUnavailable(
    `${path} is ${fileTypeDescription}; a vault holds files and folders only`,
    'Find out who put it there. Move it out of the vault, or replace it with the file that it stands for.',
  );
}

async function toVaultError(path: string, error: unknown): Promise<unknown> {
  const code = getErrorCode(error);
  if (!types.isNativeError(error) || code === undefined) return error;
  const free = DISK_FULL_CODES.includes(code) ? await describeFreeSpace(path) : '';
  const remedy = remedies[code] ?? 'Correct what the file system reports, and run again.';
  return new VaultUnavailable(`the vault's disk failed: ${error.message}${free}`, remedy, { cause: error });
}

async function describeFreeSpace(path: string): Promise<string> {
  const { bavail, bsize } = await statfs(path);
  return ` (${formatBytes(bavail * bsize)} free)`;
}
