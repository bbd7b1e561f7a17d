import { readdir, readFile, readlink, realpath, stat } from 'node:fs/promises';

/** Whether a process holds an fcntl lock on the file. */
export const isLocked = async (path: string): Promise<boolean> => (await lockHolder(path)) !== undefined;

/**
 * Id of the process that holds an fcntl lock on the file, by `/proc/locks`. Node has no call for it. Linux lists the locks of all
 * users, but only those of processes that this one could see in `ps`: a container sees no locks of the host.
 */
export async function lockHolder(path: string): Promise<string | undefined> {
  const found = await stat(path, { bigint: true }).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined;
    throw error;
  });
  if (found === undefined) return undefined;
  const locks = (await readFile('/proc/locks', 'latin1')).split('\n');
  // 1: POSIX  ADVISORY  WRITE 4679 fe:00:9980483 0 EOF
  const holders = locks.flatMap((line) => {
    const [, pid, inode] = /^\d+: POSIX +\S+ +\S+ +(\d+) \S+:\S+:(\d+) /.exec(line) ?? [];
    return pid !== undefined && inode === String(found.ino) ? [pid] : [];
  });
  const real = await realpath(path);
  // Other file systems have a file with this number too, and some of them tell `stat` another device than this list.
  for (const pid of holders) if (await hasOpen(pid, real)) return pid;
  return undefined;
}

/** True also if this user may not know. */
async function hasOpen(pid: string, path: string): Promise<boolean> {
  const folder = `/proc/${pid}/fd`;
  try {
    for (const name of await readdir(folder)) {
      if ((await readlink(`${folder}/${name}`).catch(() => '')) === path) return true;
    }
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ENOENT';
  }
}
