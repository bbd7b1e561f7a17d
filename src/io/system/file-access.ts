import { existsSync, readFileSync, type Stats, statSync } from 'node:fs';
import { chmod, lchown, lstat } from 'node:fs/promises';
import { dirname, isAbsolute, relative, resolve } from 'node:path';
import { tryOrUndefined } from '#core/errors.ts';
import type { FileAccess, StoredAccess } from '#core/storage/file-access.ts';

/** By absolute path on this machine. */
export type AccessByPath = ReadonlyMap<string, FileAccess>;

export type Owner = Pick<FileAccess, 'uid' | 'gid'>;

/** The rows of /etc/passwd or /etc/group. An account of a directory service is known only by its number. */
function readAccounts(table: 'passwd' | 'group'): string[][] {
  const file = `/etc/${table}`;
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
  return lines.map((line) => line.split(':')).filter((row) => row.length > 2);
}

const findById = (rows: readonly string[][], id: number) => rows.find((row) => row[2] === String(id));

/** A new machine may have other numbers for the same names. Undefined if it lacks the name. */
function resolveId(table: 'passwd' | 'group', name: string | undefined, id: number): number | undefined {
  if (name === undefined) return id;

  const row = readAccounts(table).find(([each]) => each === name);
  return row && Number(row[2]);
}

/** Undefined if this machine lacks the user. */
export function resolveOwner({ user, uid, group, gid }: FileAccess): Owner | undefined {
  const id = resolveId('passwd', user, uid);
  if (id === undefined) return undefined;

  return { uid: id, gid: resolveId('group', group, gid) ?? Number(findById(readAccounts('passwd'), id)?.[3] ?? id) };
}

export const formatUser = (uid: number): string => findById(readAccounts('passwd'), uid)?.[0] ?? `user ${uid}`;

/** The path and the folders above it, outermost first, without the root. */
export const listWithParents = (path: string): string[] =>
  dirname(path) === path ? [] : [...listWithParents(dirname(path)), path];

/** Undefined if the path is missing, or in a folder that this user may not open. */
export const findStats = (path: string): Stats | undefined => tryOrUndefined(() => statSync(path));

/** Reads the base, those of the named files that can be seen, and the folders above them. A name may be absolute. */
export function readAccess(base: string, names: readonly string[]): StoredAccess {
  if (findStats(base) === undefined) return {};

  const users = readAccounts('passwd');
  const groups = readAccounts('group');
  const access: StoredAccess = {};

  for (const name of ['.', ...names])
    for (const path of listWithParents(resolve(base, name))) {
      const stats = findStats(path);
      if (stats === undefined) continue;

      const { uid, gid, mode } = stats;
      // Without its sticky bit, a folder such as /tmp must not come back open to all.
      const mask = (mode & 0o1000) === 0 ? 0o777 : 0o755;
      const user = findById(users, uid)?.[0];
      const group = findById(groups, gid)?.[0];
      const key = isAbsolute(name) ? path : relative(base, path) || '.';
      access[key] = { mode: mode & mask, uid, gid, ...(user && { user }), ...(group && { group }) };
    }
  return access;
}

export const locateAccess = (base: string, stored: StoredAccess = {}): AccessByPath =>
  new Map(Object.entries(stored).map(([name, access]) => [resolve(base, name), access]));

/**
 * Gives those of `paths` that exist their stored mode, and under root their owner. `owner` replaces the stored one.
 * Changes no link, and no file of another user unless this is root.
 */
export async function applyAccess(access: AccessByPath, paths: Iterable<string>, owner?: Owner): Promise<void> {
  const self = process.getuid?.();

  // A folder comes before its files, which may follow its owner.
  for (const path of [...paths].sort()) {
    const stored = access.get(path);
    const stats = stored !== undefined && existsSync(path) ? await lstat(path) : undefined;
    if (stored === undefined || stats === undefined || stats.isSymbolicLink()) continue;
    if (self !== 0 && stats.uid !== self) continue;

    const { uid, gid } = owner ?? chooseOwner(stored, access.get(dirname(path)), statSync(dirname(path))) ?? stats;
    // A user may only choose among their own groups, and some file systems have no owners.
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the access is checked before the start
    await lchown(path, self === 0 ? uid : stats.uid, gid).catch(() => {});
    const mode = stored.mode & getAllowedBits(access, path);
    // Later steps write into a folder.
    await chmod(path, stats.isDirectory() ? mode | 0o700 : mode);
  }
}

/** A key that all may read is private in a closed folder. If that folder is open now, the key's own mode must protect it. */
function getAllowedBits(access: AccessByPath, path: string): number {
  const folders = listWithParents(dirname(path));
  const isOpened = (search: number) =>
    folders.some((folder) => ((access.get(folder)?.mode ?? search) & search) === 0) &&
    folders.every((folder) => (statSync(folder).mode & search) !== 0);

  if (isOpened(0o011)) return 0o700;
  return isOpened(0o001) ? 0o770 : 0o777;
}

/** What belonged to the owner of its folder still does, so a person who prepares that folder can change the node's user. */
function chooseOwner(stored: FileAccess, storedFolder: FileAccess | undefined, folder: Owner): Owner | undefined {
  const own = resolveOwner(stored);
  const followsFolder = folder.uid !== 0 && stored.uid === storedFolder?.uid && own?.uid !== folder.uid;
  return followsFolder ? folder : own;
}

/** Returns a test of whether the mode of a file gives a user these permissions. It knows no access control lists. */
export function createAccessTest({ uid, gid }: Owner): (stats: Stats, wanted: number) => boolean {
  const [name = '', , , primary = gid] = findById(readAccounts('passwd'), uid) ?? [];
  const joined = readAccounts('group').filter(
    ([, , , members = '']) => name !== '' && members.split(',').includes(name),
  );
  const groups = [primary, ...joined.map(([, , id]) => id)].map(Number);

  return (stats, wanted) => {
    const groupOrOthers = groups.includes(stats.gid) ? 3 : 0;
    return ((stats.mode >> (stats.uid === uid ? 6 : groupOrOthers)) & wanted) === wanted;
  };
}
