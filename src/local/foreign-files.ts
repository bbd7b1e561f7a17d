import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { defineError } from '../core/errors.ts';
import { UNFINISHED } from '../vault/keys.ts';
import { isVaultKey } from '../vault/uncited.ts';
import { ignoreMissing } from './disk-errors.ts';

/** The folder for a new vault has other files in it. */
export const FolderTaken = defineError('FolderTaken', 'usage');

/** Files that operating systems create on a disk. */
const SYSTEM_FILE_NAMES = new Set([
  'lost+found',
  '.DS_Store',
  '.Spotlight-V100',
  '.Trashes',
  '.fseventsd',
  '.TemporaryItems',
  '.snapshot',
  '.zfs',
  'System Volume Information',
  '$RECYCLE.BIN',
  'desktop.ini',
  'Thumbs.db',
]);

/** Begins the names of the files with which a disk is probed. They exist for a moment, or remain after a kill. */
export const PROBE_PREFIX = '.ledgerhold-probe-';

export const isSystemFile = (name: string): boolean =>
  SYSTEM_FILE_NAMES.has(name) || name.startsWith(PROBE_PREFIX) || /^\.(Trash-\d+|nfs[0-9a-f]+)$/.test(name);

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
    if (folderKey === '' && (entry.name === UNFINISHED || isSystemFile(entry.name))) continue;
    const found = entry.isDirectory()
      ? await findFirstNonVaultFile(root, `${key}/`)
      : isVaultKey(key)
        ? undefined
        : key;
    if (found !== undefined) return found;
  }
  return undefined;
}
