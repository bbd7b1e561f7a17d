import { constants, type Stats } from 'node:fs';
import { type FileHandle, lstat, open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { type ByteRange, NoSuchKey, type StoredObject } from '../core/vault.ts';
import { cut } from '../vault/get-small.ts';
import { checkPrefix, isKey } from '../vault/keys.ts';
import { pageByPage } from '../vault/side-by-side.ts';
import { onDisk, unless } from './disk-errors.ts';
import { asFile, type FolderTree, GONE, locate } from './folder-tree.ts';

/** Large enough that the cost of the system call does not matter. */
const BLOCK = 1024 * 1024;
/** Never waits for the writer of a pipe, and never follows a symbolic link out of the vault. */
const READ = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;

export async function* read(tree: FolderTree, key: string, range?: ByteRange): AsyncGenerator<Uint8Array> {
  const { file, stats } = await openObject(tree, key);
  try {
    const { from, to } = cut(stats.size, range);
    yield* bytes(tree, file, from, to);
  } finally {
    await file.close();
  }
}

/** The caller closes it. Rejects with `NoSuchKey`. */
export async function openObject(tree: FolderTree, key: string): Promise<{ file: FileHandle; stats: Stats }> {
  const path = await locate(tree, key);
  const file = path === undefined ? undefined : await unless(tree.root, GONE, open(path, READ));
  if (path === undefined || file === undefined) throw new NoSuchKey(key);
  try {
    const stats = asFile(path, await onDisk(tree.root, file.stat()));
    if (stats === undefined) throw new NoSuchKey(key);
    return { file, stats };
  } catch (error) {
    await file.close();
    throw error;
  }
}

async function* bytes(tree: FolderTree, file: FileHandle, from: number, to: number): AsyncGenerator<Uint8Array> {
  for (let at = from; at < to; ) {
    const buffer = Buffer.allocUnsafeSlow(Math.min(BLOCK, to - at));
    const { bytesRead } = await onDisk(tree.root, file.read(buffer, 0, buffer.length, at));
    if (bytesRead === 0) return;
    at += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}

export async function stat(tree: FolderTree, key: string): Promise<StoredObject | undefined> {
  const path = await locate(tree, key);
  return path === undefined ? undefined : fileAt(tree, path, key);
}

async function fileAt(tree: FolderTree, path: string, key: string): Promise<StoredObject | undefined> {
  const stats = await unless(tree.root, GONE, lstat(path));
  const file = stats === undefined ? undefined : asFile(path, stats);
  return file === undefined ? undefined : { key, size: file.size, modifiedAt: file.mtime };
}

export async function* list(tree: FolderTree, prefix: string, startAfter = ''): AsyncGenerator<StoredObject> {
  checkPrefix(prefix);
  // Any name below the prefix will do: `locate` refuses symbolic links among the folders above it.
  if ((await locate(tree, `${prefix}x`)) === undefined) return;
  const asked = { tree, prefix, after: startAfter };
  yield* walk(asked, await entriesOf(asked, prefix.slice(0, prefix.lastIndexOf('/') + 1)));
}

interface Asked {
  readonly tree: FolderTree;
  readonly prefix: string;
  readonly after: string;
}

/** An object, or the key of a file or folder (ending in `/`) that was not looked at yet. */
type Entry = StoredObject | string;

/**
 * Lists objects depth first. Holds the entries of one folder for each level in memory. Ignores names that are no keys; rejects
 * for links and devices.
 */
async function* walk(asked: Asked, entries: readonly Entry[]): AsyncGenerator<StoredObject> {
  const look = async (entry: Entry) => {
    if (typeof entry !== 'string') return entry;
    return entry.endsWith('/') ? entriesOf(asked, entry) : objectAt(asked, entry);
  };
  // Many callers need only the first object.
  for await (const found of pageByPage(entries, look, 1)) {
    if (Array.isArray(found)) yield* walk(asked, found);
    else if (found !== undefined) yield found;
  }
}

/** Most runs have a folder of their own with a file or two. */
const FEW = 4;

/** The wanted entries of a folder (empty, or ending in `/`), in the order of their keys. Few are looked at at once. */
async function entriesOf(asked: Asked, inside: string): Promise<Entry[]> {
  const { tree, prefix, after } = asked;
  const found = (await unless(tree.root, GONE, readdir(join(tree.root, inside), { withFileTypes: true }))) ?? [];
  // A folder is sorted with its slash, as its keys are: `a-b` before `a/b` before `a0`.
  const names = found.map((entry) => (entry.isDirectory() ? `${entry.name}/` : entry.name)).sort();
  const wanted = names
    .map((name) => inside + name)
    .filter((key) => key.startsWith(prefix) && isKey(key.endsWith('/') ? `${key}x` : key))
    .filter((key) => key > after || (key.endsWith('/') && after.startsWith(key)));
  if (inside === '' || wanted.length > FEW) return wanted;
  const looked = await Promise.all(
    wanted.map(async (key) => (key.endsWith('/') ? entriesOf(asked, key) : ((await objectAt(asked, key)) ?? []))),
  );
  return looked.flat();
}

const objectAt = ({ tree }: Asked, key: string): Promise<StoredObject | undefined> =>
  fileAt(tree, join(tree.root, key), key);
