import { constants, globSync, type Stats } from 'node:fs';
import { dirname, join } from 'node:path';
import { cannotTell, DONE, type StepCheck } from '#core/restore/steps.ts';
import type { FileAccess } from '#core/storage/file-access.ts';
import {
  type AccessByPath,
  createAccessTest,
  findStats,
  formatUser,
  listWithParents,
  resolveOwner,
} from '#io/system/file-access.ts';
import { canWriteOrCreate } from '#local/state/state-folder.ts';
import { FileNotWritten } from '../../shared/system/new-file.ts';

const { R_OK, W_OK, X_OK } = constants;

/** Before the stop: throws `FileNotWritten` unless this user can create each of these files or folders. */
export function assertCreatable(paths: Iterable<string>): void {
  for (const path of paths)
    if (!canWriteOrCreate(dirname(path)))
      throw new FileNotWritten(
        `${path} cannot be written`,
        `Run this as root, or make ${dirname(path)} a folder that this user may write to. Nothing was changed.`,
      );
}

/**
 * Before the start: whether the node's user can write to its `folder`, and read these files and folders. That user is
 * the folder's owner. A mode cannot show that access is denied, so a person has the last word.
 */
export function checkNodeAccess(folder: string, paths: Iterable<string>, stored: AccessByPath): StepCheck {
  const stats = findStats(folder);
  if (stats === undefined) return DONE;

  // The recovery's own user has the folder if it could not give it away.
  const before = stats.uid === process.getuid?.() ? stored.get(folder) : undefined;
  const user = before === undefined ? stats : resolveOwner(before);
  if (user === undefined)
    return cannotTell(`${folder} belonged to ${before?.user}, who is no user here. Give it to the node’s user`);
  if (user.uid === 0) return DONE;

  const mayUse = createAccessTest(user);
  const isClosed = (path: string, ofFolder: number): boolean => {
    const found = findStats(path);
    if (found === undefined || isUnchanged(found, stored.get(path))) return false;
    return !mayUse(found, found.isDirectory() ? ofFolder : R_OK);
  };

  // A node in a container does not pass through the folders above its own.
  const above = listWithParents(folder);
  const files = [...paths].flatMap((path) => [path, ...listContents(path)]);
  const closed = [...new Set(files.flatMap(listWithParents))].filter(
    (path) => !above.includes(path) && isClosed(path, X_OK),
  );
  if (isClosed(folder, R_OK | W_OK | X_OK)) closed.unshift(folder);
  if (closed.length === 0) return DONE;

  const name = formatUser(user.uid);
  return cannotTell(
    `the owner and mode of ${closed.join(', ')} give ${name} no access. Correct them, unless the node runs as another user`,
  );
}

const listContents = (path: string): string[] =>
  findStats(path)?.isDirectory() === true ? globSync('**/*', { cwd: path }).map((name) => join(path, name)) : [];

/** The node has run with what the backup shows, and may not need the file. */
function isUnchanged({ mode, uid, gid }: Stats, stored: FileAccess | undefined): boolean {
  const owner = stored && resolveOwner(stored);
  return (mode & 0o777) === stored?.mode && uid === owner?.uid && gid === owner.gid;
}
