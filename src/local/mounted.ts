import { realpath } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { VaultUnavailable } from '../core/vault.ts';
import { findNearestExistingPath, isSameFileSystem } from './disk.ts';
import { translateDiskErrors } from './disk-errors.ts';
import { createJsonStore } from './json-store.ts';

/** Maps a vault's folder to the mount point of its disk at the last write. */
type Mounts = Readonly<Record<string, string>>;

const getMountsPath = (state: string): string => join(state, 'mounts.json');

/** An unreadable file counts as empty: then each vault is opened as if for the first time. */
const readMounts = (state: string): Promise<Mounts> =>
  createJsonStore<Mounts>(getMountsPath(state))
    .read()
    .then(
      (mounts) => mounts ?? {},
      () => ({}),
    );

/** Records the mount point of `vault` in the folder `state`, unless both are on one disk or `state` is read-only. */
export async function recordMountPoint(state: string, vault: string): Promise<void> {
  const mounts = await readMounts(state);
  const mount = await findMountPoint(vault);
  if (mount === (mounts[vault] ?? (await findMountPoint(state)))) return;
  await createJsonStore<Mounts>(getMountsPath(state))
    .write({ ...mounts, [vault]: mount })
    .catch(() => {});
}

/** Rejects with `VaultUnavailable` if the vault's disk is unmounted, so that no new vault starts in the mount point. */
export async function assertMounted(state: string, vault: string): Promise<void> {
  const before = (await readMounts(state))[vault];
  const now = await findMountPoint(vault);
  if (before === undefined || before === now || !before.startsWith(join(now, '/'))) return;
  throw new VaultUnavailable(
    `${vault} has no vault, and the disk that it was on is not mounted at ${before}`,
    `Mount it. To begin a new vault without that disk, remove ${getMountsPath(state)} first.`,
  );
}

/** Returns the closest mount point at or above `path`. */
async function findMountPoint(path: string): Promise<string> {
  let folder = await translateDiskErrors(path, realpath(await findNearestExistingPath(path)));
  while (folder !== dirname(folder) && (await isSameFileSystem(folder, dirname(folder)))) folder = dirname(folder);
  return folder;
}
