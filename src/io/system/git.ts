import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/**
 * Asks git whether `git add` would take a path, because git tracks it or does not ignore it. `folder` must exist, and
 * `path` need not. False outside a repository, and if git is not installed.
 */
export function wouldGitAdd(folder: string, path: string): Promise<boolean> {
  // Exit status 0: ignored; 1: not ignored; 128: no repository.
  return promisify(execFile)('git', ['-C', folder, 'check-ignore', '--quiet', '--', `./${path}`]).then(
    () => false,
    ({ code }: { readonly code?: unknown }) => code === 1,
  );
}
