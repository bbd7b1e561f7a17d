import { randomUUID } from 'node:crypto';
import { constants } from 'node:fs';
import { type FileHandle, link, lstat, open, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { assertValidKey, InvalidKey } from '#vault/layout/keys.ts';
import { ignoreMissing, ignoreOrTranslateDiskErrors, translateDiskErrors } from '../disk/disk-errors.ts';
import { matchOwnerOfParent } from '../state/state-folder.ts';
import {
  ensureKeyFolder,
  ensureTempWritesFolder,
  type FolderTree,
  fsyncFolderCoalesced,
  getStatsIfRegularFile,
  resolveKeyPathIfFolderExists,
} from './folder-tree.ts';

const NEW_FILE = constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL | constants.O_NOFOLLOW;

/** Starts the names of this process's temporary files. They are in use, whatever a wrong clock makes of their age. */
export const OWN_TEMPORARY_PREFIX = `${randomUUID().slice(0, 8)}.`;

/** Writes the content of a new file durably. */
export type ContentWriter<T extends object> = (file: FileHandle, path: string) => Promise<T>;

/**
 * Stores a new object: `fill` writes a temporary file, which is then hard-linked to the key's path. Resolves to the
 * result of `fill`, or to undefined if the key exists already.
 */
export async function writeObjectIfAbsent<T extends object>(
  tree: FolderTree,
  key: string,
  fill: ContentWriter<T>,
): Promise<T | undefined> {
  if (await isKeyTaken(tree, key)) return undefined;
  const { temporary, file } = await createTemporaryFile(tree);
  try {
    const filled = await fill(file, temporary);
    return (await hardLinkToKeyIfAbsent(tree, file, temporary, key)) ? filled : undefined;
  } finally {
    await translateDiskErrors(tree.root, file.close());
    await ignoreOrTranslateDiskErrors(tree.root, ['ENOENT'], unlink(temporary));
  }
}

/** Creates and removes a file. Rejects like `writeObjectIfAbsent`. */
export async function probeWriteAccess(tree: FolderTree): Promise<void> {
  const { temporary, file } = await createTemporaryFile(tree);
  await translateDiskErrors(tree.root, file.close());
  await translateDiskErrors(tree.root, unlink(temporary));
}

async function createTemporaryFile(tree: FolderTree): Promise<{ temporary: string; file: FileHandle }> {
  const temporary = join(await ensureTempWritesFolder(tree), OWN_TEMPORARY_PREFIX + randomUUID());
  const file = await translateDiskErrors(tree.root, open(temporary, NEW_FILE, 0o600));
  await matchOwnerOfParent(temporary, file);
  return { temporary, file };
}

/** Whether an object exists under the key. Throws `InvalidKey` if the key is a folder. */
async function isKeyTaken(tree: FolderTree, key: string): Promise<boolean> {
  assertValidKey(key);
  // Most keys do not exist, so check for symbolic links only if the path does.
  const found = await ignoreMissing(tree.root, lstat(join(tree.root, key)));
  const path = found === undefined ? undefined : await resolveKeyPathIfFolderExists(tree, key);
  const stats = path === undefined ? undefined : await ignoreMissing(tree.root, lstat(path));
  if (path === undefined || stats === undefined) return false;
  if (getStatsIfRegularFile(path, stats) === undefined) throw new InvalidKey(key, 'it is a folder of other objects');
  return true;
}

/** Links a finished file to its key's path. Resolves to false if another writer was first. */
async function hardLinkToKeyIfAbsent(
  tree: FolderTree,
  file: FileHandle,
  temporaryPath: string,
  key: string,
): Promise<boolean> {
  const path = await ensureKeyFolder(tree, key);
  const linked = await ignoreOrTranslateDiskErrors(
    tree.root,
    ['EEXIST'],
    link(temporaryPath, path).then(() => true),
  );
  // NFS retries a call whose response was lost, and then reports EEXIST for our own link. A link count of 2 shows that.
  const isOurLink = linked ?? (await translateDiskErrors(tree.root, file.stat())).nlink === 2;
  if (isOurLink) await fsyncFolderCoalesced(tree, dirname(path));
  else await isKeyTaken(tree, key);
  return isOurLink;
}
