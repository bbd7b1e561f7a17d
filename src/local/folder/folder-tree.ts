import type { Stats } from 'node:fs';
import { lstat, mkdir, realpath } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import type { ConvertFileTime } from '#core/ports.ts';
import { syncFolder } from '#io/system/replace-file.ts';
import { assertValidKey, InvalidKey, UNFINISHED } from '#vault/layout/keys.ts';
import {
  createUnexpectedFileError,
  ignoreMissing,
  ignoreOrTranslateDiskErrors,
  translateDiskErrors,
} from '../disk/disk-errors.ts';
import { matchOwnerOfParent } from '../state/state-folder.ts';

/**
 * The folder of a vault. Symbolic links below its root are never followed. One race remains, since Node has no
 * `openat`: a user with write access could add a link between a check and the use of the path.
 */
export interface FolderTree {
  /** Absolute. May itself be a symbolic link. */
  readonly root: string;
  /** Folders whose creation is already durable. */
  readonly settled: Set<string>;
  /** By folder path: the fsync in progress, and the next one, which all callers that arrive meanwhile share. */
  readonly syncs: Map<string, { running: Promise<void>; next: Promise<void> | undefined }>;
  /** By folder path: the `realpath` under way. The documents of a folder are often read side by side. */
  readonly lookups: Map<string, Promise<string | undefined>>;
  /** The vault root with symbolic links resolved, as of the last check. Undefined before the first. */
  real: string | undefined;
  /** The bytes of backups that were written through this tree, which is opened for each run. Records do not count. */
  backupBytes: number;
  /** Rejects if the vault root must not be used. Called whenever no folder below it is known to exist. */
  readonly guard: () => Promise<void>;
  readonly convertFileTime: ConvertFileTime;
}

export const createFolderTree = (
  path: string,
  assertRootUsable: FolderTree['guard'] = async () => {},
  convertFileTime: ConvertFileTime = (time) => time,
): FolderTree => ({
  root: resolve(path),
  settled: new Set(),
  syncs: new Map(),
  lookups: new Map(),
  real: undefined,
  backupBytes: 0,
  guard: assertRootUsable,
  convertFileTime,
});

/** The path of `key`; undefined if its folder does not exist. */
export async function resolveKeyPathIfFolderExists(tree: FolderTree, key: string): Promise<string | undefined> {
  assertValidKey(key);
  const path = join(tree.root, key);
  return (await checkFolderExistsRejectingSymlinks(tree, dirname(path))) ? path : undefined;
}

/** Creates the folder of `key` durably, and returns the key's path. Throws `InvalidKey` if a folder is an object. */
export async function ensureKeyFolder(tree: FolderTree, key: string): Promise<string> {
  assertValidKey(key);
  const path = join(tree.root, key);
  await ensureDurableFolder(tree, dirname(path));
  return path;
}

/** Creates the folder for unfinished writes if it is missing. It is on the vault's own file system. */
export async function ensureTempWritesFolder(tree: FolderTree): Promise<string> {
  const path = join(tree.root, UNFINISHED);
  await ensureDurableFolder(tree, path);
  return path;
}

/**
 * Makes the current entries of a folder durable. Rejects with `VaultUnavailable`. Calls during a running sync share the next
 * one.
 */
export function fsyncFolderCoalesced(tree: FolderTree, path: string): Promise<void> {
  const current = tree.syncs.get(path);
  if (current === undefined) {
    const entry = { running: translateDiskErrors(tree.root, syncFolder(path)), next: undefined };
    tree.syncs.set(path, entry);
    return entry.running.finally(
      () => tree.syncs.get(path) === entry && entry.next === undefined && tree.syncs.delete(path),
    );
  }
  current.next ??= current.running
    .catch(() => {})
    .then(() => {
      tree.syncs.delete(path);
      return fsyncFolderCoalesced(tree, path);
    });
  return current.next;
}

/** Returns the stats of a regular file, or undefined for a folder. Throws `VaultUnavailable` for anything else. */
export function getStatsIfRegularFile(path: string, stats: Stats): Stats | undefined {
  if (stats.isFile()) return stats;
  if (stats.isDirectory()) return undefined;
  throw createUnexpectedFileError(path, stats.isSymbolicLink() ? 'a symbolic link' : 'a device, socket or pipe');
}

/** Whether the folder exists. Throws if its path passes through a symbolic link below the root. */
async function checkFolderExistsRejectingSymlinks(tree: FolderTree, path: string): Promise<boolean> {
  const below = path.slice(tree.root.length);
  // A lookup under way may have begun before the folder was created, so only its success is shared.
  const running = tree.lookups.get(path);
  const real = (running && (await running)) ?? (await lookUpFolder(tree, path));
  // The root alone proves nothing: it may be a bare mount point.
  if (below !== '' && tree.real !== undefined && real === tree.real + below) return true;
  await tree.guard();
  tree.real = await ignoreMissing(tree.root, realpath(tree.root));
  if (tree.real === undefined || real === undefined) return false;
  if (real !== tree.real + below) throw createUnexpectedFileError(path, `reached through a symbolic link (${real})`);
  return true;
}

async function ensureDurableFolder(tree: FolderTree, path: string): Promise<void> {
  if (tree.settled.has(path) && (await checkFolderExistsRejectingSymlinks(tree, path))) return;
  const atTop = path === tree.root;
  await (atTop ? tree.guard() : ensureDurableFolder(tree, dirname(path)));
  const create = async () => {
    const first = await mkdir(path, { recursive: atTop, mode: 0o700 });
    if (!atTop || first !== undefined) await matchOwnerOfParent(path);
  };
  await ignoreOrTranslateDiskErrors(tree.root, ['EEXIST'], create());
  if (!atTop && getStatsIfRegularFile(path, await translateDiskErrors(tree.root, lstat(path))) !== undefined) {
    throw new InvalidKey(path.slice(tree.root.length + 1), 'it is an object, so it cannot be a folder of others');
  }
  await fsyncFolderCoalesced(tree, dirname(path));
  if (dirname(path) === tree.root) await tree.guard();
  tree.settled.add(path);
}

function lookUpFolder(tree: FolderTree, path: string): Promise<string | undefined> {
  const lookup = ignoreMissing(tree.root, realpath(path));
  tree.lookups.set(path, lookup);
  return lookup.finally(() => tree.lookups.delete(path));
}
