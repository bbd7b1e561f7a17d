import { realpath } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { getErrorCode } from '#core/errors.ts';

/** `path` with every symbolic link resolved. Parts that do not exist yet stay as they are. */
export async function resolveRealPath(path: string): Promise<string> {
  try {
    return await realpath(path);
  } catch (error) {
    if (getErrorCode(error) !== 'ENOENT' || dirname(path) === path) throw error;
    return join(await resolveRealPath(dirname(path)), basename(path));
  }
}
