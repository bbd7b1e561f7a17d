import { lstat, readdir, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { ConvertFileTime } from '#core/ports.ts';
import { KeyTaken, type Vault, type VaultJanitor, VaultUnavailable } from '#core/vault.ts';
import { hashStream } from '#io/crypto/hash-stream.ts';
import { readSmallObject } from '#vault/access/get-small.ts';
import { UNFINISHED } from '#vault/layout/keys.ts';
import { ignoreMissing } from '../disk/disk-errors.ts';
import { RESERVE } from '../disk/reserve.ts';
import { createDurableWriter, createRecordWriter } from './folder-fill.ts';
import { listObjects, readObject, statObject } from './folder-read.ts';
import {
  createFolderTree,
  type FolderTree,
  fsyncFolderCoalesced,
  resolveKeyPathIfFolderExists,
} from './folder-tree.ts';
import { OWN_TEMPORARY_PREFIX, writeObjectIfAbsent } from './folder-write.ts';
import { isSystemFile } from './foreign-files.ts';

/**
 * Creates a vault in a folder. The file system needs hard links and case-sensitive names. The first write creates the
 * folder; until then the vault is empty. Only the owner can read the files. Reading needs no write permission.
 *
 * Once the folder had content, calls reject with `VaultUnavailable` while all of that is gone, as under a bare mount
 * point. Vaults that share `seenNames` share that knowledge.
 */
export const createFolderVault = (
  path: string,
  seenNames = new Set<string>(),
  convertFileTime?: ConvertFileTime,
): Vault => createTreeVault(createFolderTree(path, () => assertFolderNotVanished(path, seenNames), convertFileTime));

async function assertFolderNotVanished(path: string, seenNames: Set<string>): Promise<void> {
  // Taken first: a concurrent write may add a name that is newer than the listing.
  const seen = [...seenNames];
  const entries = await ignoreMissing(path, readdir(path));
  const names = (entries ?? []).filter((name) => !isSystemFile(name));
  if (seen.length > 0 && !names.some((name) => seen.includes(name)))
    throw new VaultUnavailable(
      `the vault ${path} has vanished while it was in use`,
      'Mount its disk. Only if it is lost for good, restart Ledgerhold to begin a new vault.',
    );
  for (const name of names) seenNames.add(name);
}

export function createTreeVault(tree: FolderTree): Vault {
  return {
    url: pathToFileURL(tree.root).href,
    putOnce: async (key, body) => (await writeObjectIfAbsent(tree, key, createRecordWriter(tree, body))) !== undefined,
    writeOnce: async (key, body, signal) => {
      const written = await writeObjectIfAbsent(tree, key, async (file) => {
        const hashed = hashStream(body);
        const { size } = await createDurableWriter(tree, hashed.bytes, signal)(file);
        return { size, sha256: hashed.getDigest() };
      });
      if (written === undefined) throw new KeyTaken(key);
      return { key, ...written };
    },
    get: (key, limit) => readSmallObject((at) => readObject(tree, at), key, limit),
    read: (key, range, options) => readObject(tree, key, range, options),
    stat: (key) => statObject(tree, key),
    list: (prefix, startAfter) => listObjects(tree, prefix, startAfter),
  };
}

/** Provides the delete operations for a folder vault. */
export function createFolderJanitor(path: string, convertFileTime?: ConvertFileTime): VaultJanitor {
  const tree = createFolderTree(path, undefined, convertFileTime);
  return {
    remove: (key) => removeObject(tree, key),
    sweepUnfinished: (before) => removeAbandonedTempFiles(tree, before),
  };
}

async function removeObject(tree: FolderTree, key: string): Promise<boolean> {
  const path = await resolveKeyPathIfFolderExists(tree, key);
  if (path === undefined || (await statObject(tree, key)) === undefined) return false;
  const removed = await ignoreMissing(
    tree.root,
    unlink(path).then(() => true),
  );
  if (removed === undefined) return false;
  await fsyncFolderCoalesced(tree, dirname(path));
  return true;
}

export async function removeAbandonedTempFiles(tree: FolderTree, modifiedBefore: Date): Promise<number> {
  const folder = join(tree.root, UNFINISHED);
  let swept = 0;
  for (const name of (await ignoreMissing(tree.root, readdir(folder))) ?? []) {
    if (name === RESERVE || name.startsWith(OWN_TEMPORARY_PREFIX)) continue;
    const path = join(folder, name);
    // An active writer updates its file with every block, so an old file is abandoned.
    const stats = await ignoreMissing(tree.root, lstat(path));
    if (stats === undefined || tree.convertFileTime(stats.mtime) >= modifiedBefore) continue;
    await ignoreMissing(tree.root, unlink(path));
    swept += 1;
  }
  return swept;
}
