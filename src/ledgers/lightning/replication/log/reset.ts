import { renameSync } from 'node:fs';
import { syncFolderSync } from '#io/system/replace-file.ts';
import { WriteRefused } from '../errors.ts';
import { readAcknowledgedPosition } from './acknowledged.ts';
import { getVersionDelta } from './decide.ts';
import { clearDistrustMark } from './distrust.ts';
import { createEmptyLogFileSync, getSnapshotPath, listLogFiles } from './files.ts';

/**
 * Starts a new log from a database, even if the old log is damaged or misses writes. The log must be closed, and the
 * database on stable storage in the same folder. Throws `WriteRefused` if the database is older than the log.
 */
export function startNewLogFromDatabase(folder: string, database: string, version: number): void {
  const acknowledged = readAcknowledgedPosition(folder);
  if (acknowledged.version !== undefined && getVersionDelta(acknowledged.version, version) < 0)
    throw new WriteRefused(
      `this database has version ${version}, but the replica has acknowledged version ${acknowledged.version}`,
      'Do not start it before `ledgerhold lightning check` has brought it up to date. If the replica cannot provide that version, replace the replica, and close no channel before its peer has answered.',
    );
  const { snapshot, logs } = listLogFiles(folder);
  const number = Math.max(snapshot?.number ?? 0, acknowledged.number, ...logs) + 1;
  createEmptyLogFileSync(folder, number);
  renameSync(database, getSnapshotPath(folder, { number, version }));
  syncFolderSync(folder);
  clearDistrustMark(folder);
}
