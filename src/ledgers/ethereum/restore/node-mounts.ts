import { existsSync, readdirSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { tryOrUndefined } from '#core/errors.ts';
import type { Mount } from '#protocols/ethereum/restore/docker-run.ts';
import { findMountPoint, type Mounts } from '#protocols/ethereum/restore/mounts.ts';

/** The node's own files and folders, in a form that Docker can mount for a client of Ledgerhold's. */
export function listNodeMounts(mounts: Mounts, isWritable: boolean): Mount[] {
  // Docker refuses a source that is missing. The client says so itself if it needs one.
  const present = Object.entries(mounts)
    .filter(([, source]) => existsSync(source))
    .map(([target, source]) => ({ source, target, isWritable }));

  return isWritable ? present : splitAroundMountPoints(present);
}

/**
 * Docker creates a missing mount point, and fails if that lies in a read-only mount. Such a folder is therefore mounted
 * entry by entry, so that the mount point lies in the container's own file system.
 */
function splitAroundMountPoints(mounts: Mount[]): Mount[] {
  const folder = mounts.map((inner) => findFolderWithoutMountPoint(mounts, inner)).find((each) => each !== undefined);
  if (folder === undefined) return mounts;

  const others = mounts.filter((mount) => mount !== folder);
  const entries = readdirSync(folder.source)
    .map((name) => ({ ...folder, source: join(folder.source, name), target: join(folder.target, name) }))
    .filter(({ source, target }) => existsSync(source) && !others.some((other) => other.target === target));

  return splitAroundMountPoints([...others, ...entries]);
}

/** The mount around `inner`, if it has no file or folder on which `inner` can be mounted. */
function findFolderWithoutMountPoint(mounts: readonly Mount[], inner: Mount): Mount | undefined {
  const folders = mounts.filter((mount) => mount !== inner && isFolder(mount.source));
  const targets = folders.map(({ target }) => target);
  const outerTarget = findMountPoint(targets, inner.target);
  const outer = folders.find(({ target }) => target === outerTarget);
  if (outer === undefined || !isReadable(outer.source)) return undefined;

  const point = join(outer.source, relative(outer.target, inner.target));
  const isUsable = existsSync(point) && isFolder(point) === isFolder(inner.source);
  return isUsable ? undefined : outer;
}

const isFolder = (path: string): boolean => statSync(path).isDirectory();

/** Docker's daemon can mount a folder that this process may not list. */
const isReadable = (folder: string): boolean => tryOrUndefined(() => readdirSync(folder)) !== undefined;
