import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { defineError } from '#core/errors.ts';
import { isSystemPath } from '#core/storage/system-files.ts';
import { isVaultKey } from '#vault/files/uncited.ts';
import { UNFINISHED } from '#vault/layout/keys.ts';
import { ignoreMissing } from '../disk/disk-errors.ts';

/** The folder for a new vault has other files in it. */
export const FolderTaken = defineError('FolderTaken', 'usage');

/** Begins the names of the files with which a disk is probed. They exist for a moment, or remain after a kill. */
export const PROBE_PREFIX = '.ledgerhold-probe-';

export const isSystemFile = (name: string): boolean =>
  name === 'lost+found' || name.startsWith(PROBE_PREFIX) || isSystemPath(name);

/** Rejects with `FolderTaken` if the folder has files that do not belong to a vault. */
export async function assertOnlyVaultFiles(folder: string): Promise<void> {
  const file = await findFirstNonVaultFile(folder, '');
  if (file === undefined) return;
  throw new FolderTaken(
    `${folder} is neither empty nor a vault: it has ${file}`,
    `Use a folder only for the vault, such as ${join(folder, '..', 'ledgerhold-vault')}.`,
  );
}

/** Returns the first file that does not belong to a vault, relative to `root`. */
async function findFirstNonVaultFile(root: string, folderKey: string): Promise<string | undefined> {
  const entries = (await ignoreMissing(root, readdir(join(root, folderKey), { withFileTypes: true }))) ?? [];
  for (const entry of entries) {
    const key = folderKey + entry.name;
    if (key === UNFINISHED || isSystemFile(key)) continue;
    if (!entry.isDirectory() && !isVaultKey(key)) return key;
    const found = entry.isDirectory() ? await findFirstNonVaultFile(root, `${key}/`) : undefined;
    if (found !== undefined) return found;
  }
  return undefined;
}
