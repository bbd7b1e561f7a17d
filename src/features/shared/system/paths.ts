// oxlint-disable-next-line no-restricted-imports -- all other files must use `resolveUserPath`
import { join, resolve } from 'node:path';
import { findHomeFolder } from '#io/system/user.ts';
import { UsageError } from '../usage-error.ts';

/**
 * Makes a path absolute. Relative paths start at `baseFolder`. Expands `~`, because no shell does that in a file or
 * after `=`. Throws `UsageError` for `~user`, and if there is no home folder.
 */
export function resolveUserPath(baseFolder: string, path: string): string {
  if (path === '~' || path.startsWith('~/')) {
    const home = findHomeFolder();
    if (home !== undefined) return join(home, path.slice(1));
    throw new UsageError(
      `"${path}" begins with ~, and this user has no home folder`,
      'Set HOME, or write the whole path.',
    );
  }
  if (!path.startsWith('~')) return resolve(baseFolder, path);
  throw new UsageError(
    `"${path}" begins with another user's home folder, which is not supported`,
    `Write the whole path, or ./${path} for a file with this name.`,
  );
}

/** The path of a program. A name without a folder is a program on PATH. */
export const resolveProgramPath = (program: string, toAbsolutePath: (file: string) => string): string =>
  program.includes('/') ? toAbsolutePath(program) : program;
