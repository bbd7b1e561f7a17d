import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { versionsBetween } from '../log/decide.ts';
import { syncFolder, UNFINISHED } from '../log/files.ts';

/** The highest version that the node is known to have had. While the log is behind it, the log's state may be revoked. */
const NAME = 'newer-version';

/** The version that is recorded in a node's folder, if it is ahead of `newest`. */
export function readNewerVersion(folder: string, newest: number): number | undefined {
  const file = join(folder, NAME);
  const version = existsSync(file) ? Number(readFileSync(file, 'utf8')) : newest;
  return versionsBetween(newest, version) > 0 ? version : undefined;
}

/** Records `version` if it is ahead of `newest` and of what is recorded. Returns whether it did, once that is on stable storage. */
export function recordNewerVersion(folder: string, newest: number, version: number): boolean {
  if (versionsBetween(readNewerVersion(folder, newest) ?? newest, version) <= 0) return false;
  // `ship` writes it, too, from its own process.
  const unfinished = join(folder, `${NAME}.${process.pid}${UNFINISHED}`);
  writeFileSync(unfinished, `${version}\n`, { mode: 0o600, flush: true });
  renameSync(unfinished, join(folder, NAME));
  syncFolder(folder);
  return true;
}

/** After a snapshot that has reached it. */
export const clearNewerVersion = (folder: string): void => rmSync(join(folder, NAME), { force: true });
