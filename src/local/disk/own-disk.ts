import { readdir, readFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { isSameFileSystem } from './disk.ts';
import { resolveRealPath } from './real-path.ts';

/** A mount of another type, such as ZFS, Btrfs or a virtual machine's share, may share its space with other mounts. */
const TYPES_WITH_OWN_SPACE = /^(ext[234]|xfs|f2fs|tmpfs|ntfs3?|fuseblk|nfs4?|cifs|smb3)$/;

/** Folders that are no node's data. */
const IGNORED_FOLDERS = ['lost+found', '.ledgerhold', '.git', '.snapshot'];

/** Files of the databases that have no subfolder: RocksDB and SQLite. */
const DATABASE_FILE = /^CURRENT$|\.sqlite3$/;

/**
 * Whether no node can have its data on the disk of `folder`: a whole file system is mounted there, and it has no other
 * tree of folders, and no database. False if that is not known.
 */
export const hasOwnDisk = (folder: string): Promise<boolean> =>
  resolveRealPath(folder)
    .then(isAloneUpToMountPoint)
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- what cannot be read may be a node's data
    .catch(() => false);

async function isAloneUpToMountPoint(path: string): Promise<boolean> {
  const parent = dirname(path);
  if (parent === path || !(await isSameFileSystem(path, parent))) return isWholeFileSystem(path);

  const others = (await listFolders(parent)).filter((name) => name !== basename(path));
  for (const name of others) if (await mayHaveNodeData(join(parent, name))) return false;

  return isAloneUpToMountPoint(parent);
}

async function mayHaveNodeData(folder: string): Promise<boolean> {
  if ((await listFolders(folder)).length > 0) return true;
  return (await readdir(folder)).some((name) => DATABASE_FILE.test(name));
}

async function listFolders(path: string): Promise<string[]> {
  const entries = await readdir(path, { withFileTypes: true });
  return entries.filter((each) => each.isDirectory() && !IGNORED_FOLDERS.includes(each.name)).map(({ name }) => name);
}

/** A container's volume is often one folder of the host's disk. The format is that of `proc_pid_mountinfo(5)`. */
async function isWholeFileSystem(mountPoint: string): Promise<boolean> {
  const mounts = (await readFile('/proc/self/mountinfo', 'utf8')).split('\n').map((line) => line.split(' '));
  const fields = mounts.findLast((each) => each[4] === mountPoint.replaceAll(' ', String.raw`\040`)) ?? [];

  const mountedFolder = fields[3];
  const type = fields[fields.indexOf('-') + 1] ?? '';
  return mountedFolder === '/' && TYPES_WITH_OWN_SPACE.test(type);
}
