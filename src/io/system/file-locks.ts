import { readdir, readFile, readlink, realpath, stat } from 'node:fs/promises';
import { getErrorCode } from '#core/errors.ts';
import { ignoreMissingFile } from './file-errors.ts';

/** Whether a process holds an fcntl lock on the file. */
export const isLocked = async (path: string): Promise<boolean> => (await findLockHolderPid(path)) !== undefined;

/**
 * Returns the pid that holds an fcntl lock on the file, from `/proc/locks`; Node has no such API. Linux lists the locks
 * of all users, but only within this PID namespace: a container sees no locks of the host.
 */
export async function findLockHolderPid(path: string): Promise<string | undefined> {
  const found = await stat(path, { bigint: true }).catch(ignoreMissingFile);
  if (found === undefined) return undefined;
  const locks = (await readFile('/proc/locks', 'latin1')).split('\n');
  // A line of /proc/locks has the pid, then device:inode, as in `1: POSIX  ADVISORY  WRITE 4679 fe:00:9980483 0 EOF`.
  const holders = locks.flatMap((line) => {
    const [, pid, inode] = /^\d+: POSIX +\S+ +\S+ +(\d+) \S+:\S+:(\d+) /.exec(line) ?? [];
    return pid !== undefined && inode === String(found.ino) ? [pid] : [];
  });
  const real = await realpath(path);
  // An inode number is not unique, and some file systems give `stat` another device id, so confirm by the open files.
  for (const pid of holders) if (await mayHaveFileOpen(pid, real)) return pid;
  return undefined;
}

/** Also returns true if this user may not list the process's open files. */
async function mayHaveFileOpen(pid: string, path: string): Promise<boolean> {
  const folder = `/proc/${pid}/fd`;
  try {
    for (const name of await readdir(folder)) {
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the descriptor was closed after the listing
      if ((await readlink(`${folder}/${name}`).catch(() => '')) === path) return true;
    }
    return false;
  } catch (error) {
    return getErrorCode(error) !== 'ENOENT';
  }
}
