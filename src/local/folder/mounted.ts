import { realpath } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { getErrorCode, getErrorMessage, readOrElse } from '#core/errors.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { findNearestExistingPath, isSameFileSystem } from '../disk/disk.ts';
import { translateDiskErrors } from '../disk/disk-errors.ts';
import { createJsonStore } from '../state/json-store.ts';

/** Maps a vault's folder to the mount point of its disk at the last write. */
type Mounts = Readonly<Record<string, string>>;

const getMountsPath = (stateDir: string): string => join(stateDir, 'mounts.json');

/** Empty if the state folder is another user's. Rejects with `VaultUnavailable` if the file is damaged. */
async function readRecordedMountPoints(stateDir: string): Promise<Mounts> {
  const file = getMountsPath(stateDir);
  try {
    return (await createJsonStore<Mounts>(file).read()) ?? {};
  } catch (cause) {
    if (['EACCES', 'ENOTDIR'].includes(getErrorCode(cause) ?? '')) return {};
    throw new VaultUnavailable(
      `it is not known whether the vault’s disk is mounted: ${getErrorMessage(cause)}`,
      `Make sure that it is, and remove ${file}.`,
      { cause },
    );
  }
}

/** Records the mount point of `vaultDir` in `stateDir`, unless both are on one disk or `stateDir` is read-only. */
export async function recordMountPoint(stateDir: string, vaultDir: string): Promise<void> {
  const mounts = await readOrElse(
    () => readRecordedMountPoints(stateDir),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a damaged file is replaced
    (): Mounts => ({}),
  );
  const mount = await findMountPoint(vaultDir);
  if (mount === (mounts[vaultDir] ?? (await findMountPoint(stateDir)))) return;
  await createJsonStore<Mounts>(getMountsPath(stateDir))
    .write({ ...mounts, [vaultDir]: mount })
    .catch(() => {});
}

/** Rejects with `VaultUnavailable` if the vault's disk is unmounted, so that no new vault starts in the mount point. */
export async function assertRecordedDiskStillMounted(stateDir: string, vaultDir: string): Promise<void> {
  const before = (await readRecordedMountPoints(stateDir))[vaultDir];
  const now = await findMountPoint(vaultDir);
  if (before === undefined || before === now || !before.startsWith(join(now, '/'))) return;
  throw new VaultUnavailable(
    `${vaultDir} has no vault, and the disk that it was on is not mounted at ${before}`,
    `Mount it. To begin a new vault without that disk, remove ${getMountsPath(stateDir)} first.`,
  );
}

/** Returns the closest mount point at or above `path`. */
async function findMountPoint(path: string): Promise<string> {
  let folder = await translateDiskErrors(path, realpath(await findNearestExistingPath(path)));
  while (folder !== dirname(folder) && (await isSameFileSystem(folder, dirname(folder)))) folder = dirname(folder);
  return folder;
}
