import { realpath } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { VaultUnavailable } from '../core/vault.ts';
import { nearest, sameFileSystem } from './disk.ts';
import { onDisk } from './disk-errors.ts';
import { keptIn } from './kept-file.ts';

/** By the folder of a vault: where its disk was mounted at the last write. */
type Mounts = Readonly<Record<string, string>>;

const mountsFile = (state: string): string => join(state, 'mounts.json');

/** An unreadable file counts as empty: then each vault is opened as if for the first time. */
const readMounts = (state: string): Promise<Mounts> =>
  keptIn<Mounts>(mountsFile(state))
    .read()
    .then(
      (mounts) => mounts ?? {},
      () => ({}),
    );

/**
 * Notes in `state`, a folder, where the disk of `vault` is mounted. Not if both are on one disk, or `state` is read-only.
 */
export async function rememberMount(state: string, vault: string): Promise<void> {
  const [mounts, mount] = [await readMounts(state), await mountOf(vault)];
  if (mount === (mounts[vault] ?? (await mountOf(state)))) return;
  await keptIn<Mounts>(mountsFile(state))
    .write({ ...mounts, [vault]: mount })
    .catch(() => {});
}

/** Rejects with `VaultUnavailable` if the vault's disk is not mounted: a new vault would begin below its mount point. */
export async function refuseUnmounted(state: string, vault: string): Promise<void> {
  const before = (await readMounts(state))[vault];
  const now = await mountOf(vault);
  if (before === undefined || before === now || !before.startsWith(join(now, '/'))) return;
  throw new VaultUnavailable(
    `${vault} has no vault, and the disk that it was on is not mounted at ${before}`,
    `Mount it. To begin a new vault without that disk, remove ${mountsFile(state)} first.`,
  );
}

/** The closest folder at or above `path` where a file system begins. */
async function mountOf(path: string): Promise<string> {
  let folder = await onDisk(path, realpath(await nearest(path)));
  while (folder !== dirname(folder) && (await sameFileSystem(folder, dirname(folder)))) folder = dirname(folder);
  return folder;
}
