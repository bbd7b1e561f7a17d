import { constants, type Stats } from 'node:fs';
import { type FileHandle, lstat, open } from 'node:fs/promises';
import { join } from 'node:path';
import { type ByteRange, NoSuchKey, type StoredObject } from '../core/vault.ts';
import { mapLazilyInGrowingBatches } from '../vault/concurrency.ts';
import { clampToHalfOpenRange } from '../vault/get-small.ts';
import { assertValidPrefix } from '../vault/keys.ts';
import { ignoreOrTranslateDiskErrors, translateDiskErrors } from './disk-errors.ts';
import { listFolderKeys } from './folder-names.ts';
import {
  type FolderTree,
  getStatsIfRegularFile,
  NOT_FOUND_CODES,
  resolveKeyPathIfFolderExists,
} from './folder-tree.ts';

/** Read size, large enough that the system call overhead per block is negligible. */
const BLOCK_BYTES = 1024 * 1024;
/** Never waits for the writer of a pipe, and never follows a symbolic link out of the vault. */
const READ_FLAGS = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;

export async function* readObject(tree: FolderTree, key: string, range?: ByteRange): AsyncGenerator<Uint8Array> {
  const { file, stats } = await openObject(tree, key);
  try {
    const { from, to } = clampToHalfOpenRange(stats.size, range);
    yield* readRange(tree, file, from, to);
  } finally {
    await file.close();
  }
}

/** Opens an object's file for reading. The caller must close it. Rejects with `NoSuchKey`. */
export async function openObject(tree: FolderTree, key: string): Promise<{ file: FileHandle; stats: Stats }> {
  const path = await resolveKeyPathIfFolderExists(tree, key);
  const file =
    path === undefined
      ? undefined
      : await ignoreOrTranslateDiskErrors(tree.root, NOT_FOUND_CODES, open(path, READ_FLAGS));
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

async function* readRange(
  tree: FolderTree,
  file: FileHandle,
  startOffset: number,
  endOffsetExclusive: number,
): AsyncGenerator<Uint8Array> {
  for (let at = startOffset; at < endOffsetExclusive; ) {
    const buffer = Buffer.allocUnsafeSlow(Math.min(BLOCK_BYTES, endOffsetExclusive - at));
    const { bytesRead } = await translateDiskErrors(tree.root, file.read(buffer, 0, buffer.length, at));
    if (bytesRead === 0) return;
    at += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}

export async function statObject(tree: FolderTree, key: string): Promise<StoredObject | undefined> {
  const path = await resolveKeyPathIfFolderExists(tree, key);
  return path === undefined ? undefined : statFile(tree, path, key);
}

async function statFile(tree: FolderTree, path: string, key: string): Promise<StoredObject | undefined> {
  const stats = await ignoreOrTranslateDiskErrors(tree.root, NOT_FOUND_CODES, lstat(path));
  const file = stats === undefined ? undefined : getStatsIfRegularFile(path, stats);
  return file === undefined ? undefined : { key, size: file.size, modifiedAt: file.mtime };
}

export async function* listObjects(tree: FolderTree, prefix: string, startAfter = ''): AsyncGenerator<StoredObject> {
  assertValidPrefix(prefix);
  // Checks that the prefix's folder exists and is not behind a symbolic link. `x` is only a dummy file name.
  if ((await resolveKeyPathIfFolderExists(tree, `${prefix}x`)) === undefined) return;
  const query = { tree, prefix, after: startAfter };
  yield* walkObjectsDepthFirst(query, await listFolderEntries(query, prefix.slice(0, prefix.lastIndexOf('/') + 1)));
}

interface ListQuery {
  readonly tree: FolderTree;
  readonly prefix: string;
  readonly after: string;
}

/** An object, or the key of a file or folder (ending in `/`) that has not been read yet. */
type Entry = StoredObject | string;

/**
 * Lists objects depth first, holding one folder's entries per level in memory. Ignores names that are not valid keys.
 * Rejects at links and devices.
 */
async function* walkObjectsDepthFirst(query: ListQuery, entries: readonly Entry[]): AsyncGenerator<StoredObject> {
  const listFolderOrStatFile = async (entry: Entry) => {
    if (typeof entry !== 'string') return entry;
    return entry.endsWith('/') ? listFolderEntries(query, entry) : statListedKey(query, entry);
  };
  // Start with a page of one entry, because many callers need only the first object.
  for await (const found of mapLazilyInGrowingBatches(entries, listFolderOrStatFile, 1)) {
    if (Array.isArray(found)) yield* walkObjectsDepthFirst(query, found);
    else if (found !== undefined) yield found;
  }
}

/** A folder with at most this many entries has them read right away, not lazily. Most folders hold a file or two. */
const MAX_EAGER_ENTRIES = 4;

/** Lists the matching entries of the folder `folderKey` (empty, or ending in `/`) in key order. */
async function listFolderEntries(query: ListQuery, folderKey: string): Promise<Entry[]> {
  const { tree, prefix, after } = query;
  const wanted = (await listFolderKeys(tree, folderKey)).filter(
    (key) => (key > after || (key.endsWith('/') && after.startsWith(key))) && key.startsWith(prefix),
  );
  if (folderKey === '' || wanted.length > MAX_EAGER_ENTRIES) return wanted;
  const expanded = await Promise.all(
    wanted.map(async (key) =>
      key.endsWith('/') ? listFolderEntries(query, key) : ((await statListedKey(query, key)) ?? []),
    ),
  );
  return expanded.flat();
}

const statListedKey = ({ tree }: ListQuery, key: string): Promise<StoredObject | undefined> =>
  statFile(tree, join(tree.root, key), key);
