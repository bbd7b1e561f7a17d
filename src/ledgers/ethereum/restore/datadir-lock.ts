import { mkdir, readdir, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { getErrorCode } from '#core/errors.ts';
import { FileUnreadable } from '#io/system/file-errors.ts';
import { createLeaseHolderId, isHolderVisible, isLocalHolderDead } from '#local/holder.ts';
import { DatadirBusy, DatadirUnusable } from './errors.ts';

const PREFIX = 'holder-';
/** A process in another container cannot be seen, so each holder touches its file. */
const TOUCH_EVERY_MS = 5000;
const MAX_SILENCE_MS = 30_000;

/**
 * Creates a data directory with its folder `work`, and keeps other restores out while `use` runs. Each announces itself
 * before it looks for others, so two never both go on. Rejects with `DatadirBusy` or `DatadirUnusable`.
 */
export async function withDatadirLock<T>(work: string, use: () => Promise<T>): Promise<T> {
  const holder = createLeaseHolderId();
  const own = join(work, `${PREFIX}${basename(holder)}`);
  try {
    // Not recursive: on a file system that allows no new folders, Node would try for ever.
    for (const folder of [dirname(work), work])
      await mkdir(folder, { mode: 0o700 }).catch((error: unknown) => {
        if (getErrorCode(error) !== 'EEXIST') throw error;
      });
    await writeFile(own, holder);
  } catch (error) {
    throw new DatadirUnusable(dirname(work), getErrorCode(error) ?? String(error));
  }
  const timer = setInterval(() => void utimes(own, new Date(), new Date()).catch(() => {}), TOUCH_EVERY_MS);
  try {
    for (const name of await readdir(work))
      if (name.startsWith(PREFIX) && name !== basename(own) && (await isHeld(join(work, name))))
        throw new DatadirBusy(dirname(work));
    return await use();
  } finally {
    clearInterval(timer);
    await rm(own, { force: true });
  }
}

/** A holder that has ended has removed its file. Rejects with `FileUnreadable`: that holder may still work. */
async function isHeld(file: string): Promise<boolean> {
  const explainUnread = (cause: unknown): undefined => {
    if (getErrorCode(cause) !== 'ENOENT') throw new FileUnreadable(file, { cause });
  };

  const [holder, stats] = (await Promise.all([readFile(file, 'utf8'), stat(file)]).catch(explainUnread)) ?? [];
  if (holder === undefined || stats === undefined || isLocalHolderDead(holder)) return false;
  const isSeen = process.platform === 'linux' && isHolderVisible(holder);
  return isSeen || Math.abs(Date.now() - stats.mtimeMs) < MAX_SILENCE_MS;
}
