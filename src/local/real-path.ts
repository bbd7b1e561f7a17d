import { realpath } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

/** `path` with every symbolic link resolved. Parts that do not exist yet stay as they are. */
export async function realPathOf(path: string): Promise<string> {
  try {
    return await realpath(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || dirname(path) === path) throw error;
    return join(await realPathOf(dirname(path)), basename(path));
  }
}
