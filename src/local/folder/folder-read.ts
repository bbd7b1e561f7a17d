import { constants, type Stats } from 'node:fs';
import { type FileHandle, lstat, open } from 'node:fs/promises';
import { join } from 'node:path';
import { type ByteRange, NoSuchKey, type ReadOptions, type StoredObject } from '#core/vault.ts';
import { clampToHalfOpenRange } from '#vault/access/get-small.ts';
import { assertValidPrefix } from '#vault/layout/keys.ts';
import { BLOCK_BYTES } from '../disk/block-buffers.ts';
import { ignoreMissing, translateDiskErrors } from '../disk/disk-errors.ts';
import { listFolderKeys, toSortedKeys } from './folder-names.ts';
import { type PathInfo, readCachedPathInfos } from './folder-thread.ts';
import { type FolderTree, getStatsIfRegularFile, resolveKeyPathIfFolderExists } from './folder-tree.ts';

/** Never waits for the writer of a pipe, and never follows a symbolic link out of the vault. */
const READ_FLAGS = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;

export async function* readObject(
  tree: FolderTree,
  key: string,
  range?: ByteRange,
  { reuseBuffer = false }: ReadOptions = {},
): AsyncGenerator<Uint8Array> {
  const { file, stats } = await openObject(tree, key);
  try {
    const { from, to } = clampToHalfOpenRange(stats.size, range);
    let buffer: Buffer | undefined;
    for (let at = from; at < to;) {
      const length = Math.min(BLOCK_BYTES, to - at);
      if (buffer === undefined || !reuseBuffer) buffer = Buffer.allocUnsafeSlow(length);
      const { bytesRead } = await translateDiskErrors(tree.root, file.read(buffer, 0, length, at));
      if (bytesRead === 0) return;
      at += bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
  } finally {
    await file.close();
  }
}

/** Opens an object's file for reading. The caller must close it. Rejects with `NoSuchKey`. */
export async function openObject(tree: FolderTree, key: string): Promise<{ file: FileHandle; stats: Stats }> {
  const path = await resolveKeyPathIfFolderExists(tree, key);
  const file = path === undefined ? undefined : await ignoreMissing(tree.root, open(path, READ_FLAGS));
  if (path === undefined || file === undefined) throw new NoSuchKey(key);
  try {
    const stats = getStatsIfRegularFile(path, await translateDiskErrors(tree.root, file.stat()));
    if (stats === undefined) throw new NoSuchKey(key);
    return { file, stats };
  } catch (error) {
    await file.close();
    throw error;
  }
}

export async function statObject(tree: FolderTree, key: string): Promise<StoredObject | undefined> {
  const path = await resolveKeyPathIfFolderExists(tree, key);
  return path === undefined ? undefined : statFile(tree, path, key);
}

async function statFile(tree: FolderTree, path: string, key: string): Promise<StoredObject | undefined> {
  const stats = await ignoreMissing(tree.root, lstat(path));
  const file = stats === undefined ? undefined : getStatsIfRegularFile(path, stats);
  return file === undefined ? undefined : { key, size: file.size, modifiedAt: tree.convertFileTime(file.mtime) };
}

/** An object, or the key of a file or folder (ending in `/`) that has not been read yet. */
type Entry = StoredObject | string;

const MAX_BATCH = 1024;
/** A batch goes to the thread in parts, so that it reads one while the answer to another is processed. */
const PART = 128;
/** Smaller parts are not worth a message to a thread. */
const MIN_THREAD_PART = 8;

/** Lists objects in key order, depth first. Ignores names that are not valid keys. Rejects at links and devices. */
export async function* listObjects(tree: FolderTree, prefix: string, startAfter = ''): AsyncGenerator<StoredObject> {
  assertValidPrefix(prefix);
  // Checks that the prefix's folder exists and is not behind a symbolic link. `x` is only a dummy file name.
  if ((await resolveKeyPathIfFolderExists(tree, `${prefix}x`)) === undefined) return;
  const isWanted = (key: string) =>
    (key > startAfter || (key.endsWith('/') && startAfter.startsWith(key))) && key.startsWith(prefix);
  const listFolder = async (folderKey: string) => (await listFolderKeys(tree, folderKey)).filter(isWanted);
  const readEntry = async (entry: Entry, info: PathInfo | undefined) => {
    if (typeof entry !== 'string') return entry;
    if (Array.isArray(info)) return toSortedKeys(entry, info).filter(isWanted);
    if (info !== undefined)
      return { key: entry, size: info.size, modifiedAt: tree.convertFileTime(new Date(info.time)) };
    return entry.endsWith('/') ? listFolder(entry) : statFile(tree, join(tree.root, entry), entry);
  };
  const readPart = async (part: readonly Entry[]) => {
    const keys = part.map((entry) => (typeof entry === 'string' ? entry : undefined));
    const infos = part.length < MIN_THREAD_PART ? [] : await readCachedPathInfos(tree, keys);
    return (await Promise.all(part.map((entry, n) => readEntry(entry, infos[n])))).flat();
  };
  // The next entry is on top. A batch spans folders, because most of them hold only a file or two.
  const stack: Entry[] = (await listFolder(prefix.slice(0, prefix.lastIndexOf('/') + 1))).reverse();
  // Batches start with one entry and grow once an object is reached, because many callers need only the first.
  for (let size = 1; stack.length > 0;) {
    const batch = stack.splice(-size).reverse();
    const parts = Array.from({ length: Math.ceil(batch.length / PART) }, (_, n) =>
      batch.slice(n * PART, (n + 1) * PART),
    );
    const found = (await Promise.all(parts.map(readPart))).flat();
    if (typeof found[0] !== 'string') size = Math.min(2 * size, MAX_BATCH);
    for (const entry of found.reverse()) if (entry !== undefined) stack.push(entry);
    for (let top = stack.at(-1); typeof top === 'object'; top = stack.at(-1)) {
      stack.pop();
      yield top;
    }
  }
}
