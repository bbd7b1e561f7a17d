import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { writeFileAtomicallySync } from '#io/system/replace-file.ts';
import { getVersionDelta } from '../log/decide.ts';
import { readTextIfPresent } from '../log/files.ts';

/** The file with the node's highest known database version. Restoring an older one risks revoked channel states. */
const REACHED_VERSION_FILE = 'newer-version';

/** The version that is recorded in a node's folder, if it is ahead of the log's newest version. */
export function readReachedVersionIfAhead(folder: string, newestInLog: number): number | undefined {
  const version = Number(readTextIfPresent(join(folder, REACHED_VERSION_FILE)) ?? newestInLog);
  return getVersionDelta(newestInLog, version) > 0 ? version : undefined;
}

/** Durably records `version` if it is ahead of both the log and the recorded version. Returns whether it did. */
export function recordReachedVersionIfAhead(folder: string, newestInLog: number, version: number): boolean {
  if (getVersionDelta(readReachedVersionIfAhead(folder, newestInLog) ?? newestInLog, version) <= 0) return false;
  // `ship` also writes this file, from its own process.
  writeFileAtomicallySync(join(folder, REACHED_VERSION_FILE), `${version}\n`, { shared: true });
  return true;
}

/** Removes the recorded version. Call only after a snapshot has reached that version. */
export const clearReachedVersion = (folder: string): void =>
  rmSync(join(folder, REACHED_VERSION_FILE), { force: true });
