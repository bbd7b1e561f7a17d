import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { isValidKey } from '#vault/layout/keys.ts';
import { ignoreMissing } from '../disk/disk-errors.ts';
import type { FolderTree } from './folder-tree.ts';

/** Reading a folder with more entries takes long enough to remember the result. */
const MIN_CACHED_ENTRIES = 1000;

/** A change shows in a folder's time only if the change before it is older than the coarsest clock of a file system. */
const SETTLED_MS = 3000;

/** Long enough for the checks of one command. */
const CACHE_MS = 5000;

interface Reading {
  readonly keys: readonly string[];
  /** The folder's inode and time of change, if `keys` may be used again while these stay the same. */
  readonly version?: string;
}

const readings = new WeakMap<FolderTree, Map<string, Promise<Reading>>>();

/**
 * The valid keys in the folder `folderKey` (empty, or ending in `/`), sorted. Those of subfolders end in `/`, so they
 * sort as their objects do: `a-b` before `a/b` before `a0`. Reads a large folder again only if it has changed.
 */
export async function listFolderKeys(tree: FolderTree, folderKey: string): Promise<readonly string[]> {
  const known = readings.getOrInsertComputed(tree, () => new Map<string, Promise<Reading>>());
  const pending = known.get(folderKey);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the folder is then read again
  const earlier = pending && (await pending.catch(() => undefined));
  if (earlier?.version !== undefined && earlier.version === (await readVersion(tree, folderKey))?.version)
    return earlier.keys;
  const reading = readFolder(tree, folderKey);
  known.set(folderKey, reading);
  const forget = () => known.get(folderKey) === reading && known.delete(folderKey);
  reading.then(({ version }) => (version === undefined ? forget() : setTimeout(forget, CACHE_MS).unref()), forget);
  return (await reading).keys;
}

/** Turns the names in a folder into keys, and drops the invalid ones. */
export const toSortedKeys = (folderKey: string, names: readonly string[]): string[] =>
  names
    .map((name) => folderKey + name)
    .filter((key) => isValidKey(key.endsWith('/') ? `${key}x` : key))
    .sort();

async function readFolder(tree: FolderTree, folderKey: string): Promise<Reading> {
  const startedAt = Date.now();
  const listing = readdir(join(tree.root, folderKey), { withFileTypes: true });
  const entries = (await ignoreMissing(tree.root, listing)) ?? [];
  const names = entries.map((entry) => (entry.isDirectory() ? `${entry.name}/` : entry.name));
  const keys = toSortedKeys(folderKey, names);
  const folder = keys.length < MIN_CACHED_ENTRIES ? undefined : await readVersion(tree, folderKey);
  return folder !== undefined && folder.changedAt < startedAt - SETTLED_MS
    ? { keys, version: folder.version }
    : { keys };
}

/** Opens the folder, because NFS may answer a plain `stat` from its cache. Undefined if it cannot be opened. */
async function readVersion({ root }: FolderTree, folderKey: string) {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the folder is then read again
  const folder = await open(join(root, folderKey)).catch(() => undefined);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the folder is then read again
  const stats = await folder?.stat().catch(() => undefined);
  await folder?.close();
  return stats && { version: `${stats.ino} ${stats.ctimeMs} ${stats.mtimeMs}`, changedAt: stats.ctimeMs };
}
