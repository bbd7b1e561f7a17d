import { realpath } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { VaultUnavailable } from '../../core/vault.ts';
import { findNearestExistingPath, isSameFileSystem } from '../disk/disk.ts';
import { translateDiskErrors } from '../disk/disk-errors.ts';
import { createJsonStore } from '../state/json-store.ts';

/** Maps a vault's folder to the mount point of its disk at the last write. */
type Mounts = Readonly<Record<string, string>>;

const getMountsPath = (stateDir: string): string => join(stateDir, 'mounts.json');

/** An unreadable file counts as empty: then each vault is opened as if for the first time. */
const readRecordedMountPoints = async (stateDir: string): Promise<Mounts> =>
  (await createJsonStore<Mounts>(getMountsPath(stateDir))
    .read()
    .catch(() => undefined)) ?? {};

/** Records the mount point of `vaultDir` in `stateDir`, unless both are on one disk or `stateDir` is read-only. */
export async function recordMountPoint(stateDir: string, vaultDir: string): Promise<void> {
  const mounts = await readRecordedMountPoints(stateDir);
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
