import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';

/** An absolute path without symbolic links. Its end stays as it is if that does not exist yet, or cannot be reached. */
export const resolveLinks = (path: string): string =>
  existsSync(path) ? realpathSync(path) : join(resolveLinks(dirname(path)), basename(path));

/** Whether `path` is `folder` or lies below it, by their text. */
export const isWithin = (folder: string, path: string): boolean => relative(folder, path).split('/')[0] !== '..';
