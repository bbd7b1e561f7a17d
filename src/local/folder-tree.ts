import type { Stats } from 'node:fs';
import { lstat, mkdir, open, realpath } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { checkKey, InvalidKey, UNFINISHED } from '../vault/keys.ts';
import { onDisk, strange, unless } from './disk-errors.ts';

export const GONE: readonly string[] = ['ENOENT', 'ENOTDIR'];

/**
 * The folder of a vault. Symbolic links below its root are never followed. One gap is left: somebody who may write here
 * could add a link between a check and its use, since Node has no `openat`.
 */
export interface FolderTree {
  /** Absolute. May itself be a symbolic link. */
  readonly root: string;
  /** Folders that are durable themselves. */
  readonly settled: Set<string>;
  /** By folder: the running sync, and the one that starts after it. */
  readonly syncs: Map<string, { running: Promise<void>; next: Promise<void> | undefined }>;
  /** The real path of the root at the last check. */
  real: string | undefined;
  /** Rejects if the root must not be used. Called before the root is created, and when a real path has changed. */
  readonly guard: () => Promise<void>;
}

export const folderTree = (path: string, guard: FolderTree['guard'] = async () => {}): FolderTree => ({
  ...{ root: resolve(path), settled: new Set(), syncs: new Map(), real: undefined, guard },
});

/** The path of `key`; undefined if its folder does not exist. */
export async function locate(tree: FolderTree, key: string): Promise<string | undefined> {
  checkKey(key);
  const path = join(tree.root, key);
  return (await isTrueFolder(tree, dirname(path))) ? path : undefined;
}

/** Creates the folder of `key` durably, and returns the key's path. Throws `InvalidKey` if a folder is an object. */
export async function makeRoom(tree: FolderTree, key: string): Promise<string> {
  checkKey(key);
  const path = join(tree.root, key);
  await settle(tree, dirname(path));
  return path;
}

/** Creates the folder for unfinished writes if it is missing. It is on the vault's own file system. */
export async function unfinishedFolder(tree: FolderTree): Promise<string> {
  const path = join(tree.root, UNFINISHED);
  await settle(tree, path);
  return path;
}

/**
 * Makes the current entries of a folder durable. Rejects with `VaultUnavailable`. Calls during a running sync share the next
 * one.
 */
export function syncFolder(tree: FolderTree, path: string): Promise<void> {
  const under = tree.syncs.get(path);
  if (under === undefined) {
    const own = { running: syncNow(tree, path), next: undefined };
    tree.syncs.set(path, own);
    return own.running.finally(() => tree.syncs.get(path) === own && own.next === undefined && tree.syncs.delete(path));
  }
  under.next ??= under.running
    .catch(() => {})
    .then(() => {
      tree.syncs.delete(path);
      return syncFolder(tree, path);
    });
  return under.next;
}

async function syncNow(tree: FolderTree, path: string): Promise<void> {
  const folder = await onDisk(tree.root, open(path));
  try {
    await onDisk(tree.root, folder.sync());
  } finally {
    await folder.close();
  }
}

/** Undefined for a folder. Throws `VaultUnavailable` for anything that is neither a file nor a folder. */
export function asFile(path: string, stats: Stats): Stats | undefined {
  if (stats.isFile()) return stats;
  if (stats.isDirectory()) return undefined;
  throw strange(path, stats.isSymbolicLink() ? 'a symbolic link' : 'a device, socket or pipe');
}

/** Does this folder exist? Throws if a folder above it is a symbolic link. */
async function isTrueFolder(tree: FolderTree, path: string): Promise<boolean> {
  const below = path.slice(tree.root.length);
  const real = await unless(tree.root, GONE, realpath(path));
  if (real !== undefined && tree.real !== undefined && real === tree.real + below) return true;
  await tree.guard();
  tree.real = await unless(tree.root, GONE, realpath(tree.root));
  if (tree.real === undefined || real === undefined) return false;
  if (real !== tree.real + below) throw strange(path, `reached through a symbolic link (${real})`);
  return true;
}

async function settle(tree: FolderTree, path: string): Promise<void> {
  if (tree.settled.has(path) && (await isTrueFolder(tree, path))) return;
  const atTop = path === tree.root;
  await (atTop ? tree.guard() : settle(tree, dirname(path)));
  await unless(tree.root, ['EEXIST'], mkdir(path, { recursive: atTop, mode: 0o700 }));
  if (!atTop && asFile(path, await onDisk(tree.root, lstat(path))) !== undefined) {
    throw new InvalidKey(path.slice(tree.root.length + 1), 'it is an object, so it cannot be a folder of others');
  }
  await syncFolder(tree, dirname(path));
  tree.settled.add(path);
}
