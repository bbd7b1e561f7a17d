import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { defineError } from '../core/errors.ts';
import { UNFINISHED } from '../vault/keys.ts';
import { isOfVault } from '../vault/uncited.ts';
import { unless } from './disk-errors.ts';
import { GONE } from './folder-tree.ts';

/** The folder for a new vault has other files in it. */
export const FolderTaken = defineError('FolderTaken', 'usage');

/** Files that operating systems create on a disk. */
const OF_THE_SYSTEM = new Set([
  ...['lost+found', '.DS_Store', '.Spotlight-V100', '.Trashes', '.fseventsd', '.TemporaryItems', '.snapshot', '.zfs'],
  ...['System Volume Information', '$RECYCLE.BIN', 'desktop.ini', 'Thumbs.db'],
]);
const isOfTheSystem = (name: string): boolean => OF_THE_SYSTEM.has(name) || /^\.(Trash-\d+|nfs[0-9a-f]+)$/.test(name);

/** Rejects with `FolderTaken` if the folder has files that do not belong to a vault. */
export async function refuseForeignFiles(folder: string): Promise<void> {
  const file = await foreignFile(folder, '');
  if (file === undefined) return;
  throw new FolderTaken(
    `${folder} is neither empty nor a vault: it has ${file}`,
    `Use a folder only for the vault, such as ${join(folder, '..', 'ledgerhold-vault')}.`,
  );
}

/** The path, within `root`, of the first such file. */
async function foreignFile(root: string, inside: string): Promise<string | undefined> {
  const entries = (await unless(root, GONE, readdir(join(root, inside), { withFileTypes: true }))) ?? [];
  for (const entry of entries) {
    const key = inside + entry.name;
    if (inside === '' && (entry.name === UNFINISHED || isOfTheSystem(entry.name))) continue;
    const found = entry.isDirectory() ? await foreignFile(root, `${key}/`) : isOfVault(key) ? undefined : key;
    if (found !== undefined) return found;
  }
  return undefined;
}
