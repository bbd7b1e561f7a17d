import { lstat, readdir, readlink, realpath } from 'node:fs/promises';

const OWNER_MAY_WRITE = 0o200;

// oxlint-disable-next-line ledgerhold/no-dropped-failure -- the process has ended, or belongs to another user
const ifVisible = <T>(reading: Promise<T>): Promise<T | undefined> => reading.catch(() => undefined);

/** Finds a process that has the file open for writing. Sees only those that Linux shows to this user. */
export async function findWritingProcess(path: string): Promise<number | undefined> {
  const file = await ifVisible(realpath(path));
  if (file === undefined) return undefined;

  const writesFile = async (link: string): Promise<boolean> => {
    if ((await ifVisible(readlink(link))) !== file) return false;

    // The permissions of the link show how its file was opened.
    const { mode = 0 } = (await ifVisible(lstat(link))) ?? {};
    return (mode & OWNER_MAY_WRITE) !== 0;
  };

  const pids = (await ifVisible(readdir('/proc')))?.filter((name) => /^\d+$/.test(name)) ?? [];
  for (const pid of pids) {
    const descriptors = (await ifVisible(readdir(`/proc/${pid}/fd`))) ?? [];
    const answers = await Promise.all(descriptors.map((each) => writesFile(`/proc/${pid}/fd/${each}`)));
    if (answers.includes(true)) return Number(pid);
  }
  return undefined;
}
