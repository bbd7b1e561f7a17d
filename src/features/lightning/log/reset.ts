import { closeSync, openSync, renameSync } from 'node:fs';
import { syncFolderSync } from '../../../io/system/replace-file.ts';
import { WriteRefused } from '../errors.ts';
import { readAcknowledgedPosition } from './acknowledged.ts';
import { getVersionDelta } from './decide.ts';
import { clearDistrustMark } from './distrust.ts';
import { getLogPath, getSnapshotPath, listNewestSnapshotAndLogs } from './files.ts';

/**
 * Starts a new log from a database, even if the old log is damaged or misses writes. The log must be closed, and the
 * database on stable storage in the same folder. Throws `WriteRefused` if the database is older than the log.
 *
 * A killed node may not have committed its newest write. With an intact log it simply continues. With a damaged log a
 * reset is its only option, so `isDamaged` allows the database to be one version behind.
 */
export function startNewLogFromDatabase(folder: string, database: string, version: number, isDamaged = false): void {
  const acknowledged = readAcknowledgedPosition(folder);
  // If no write followed the snapshot, the snapshot's version is known to be committed, so no lag is allowed.
  const allowedLag = isDamaged && acknowledged.position > 0 ? 1 : 0;
  if (acknowledged.version !== undefined && getVersionDelta(acknowledged.version, version) < -allowedLag)
    throw new WriteRefused(
      `this database has version ${version}, but the replica has acknowledged version ${acknowledged.version}`,
      'Never start a node with it. Restore the newest one with `ledgerhold lightning restore`.',
    );
  const { snapshot, logs } = listNewestSnapshotAndLogs(folder);
  const number = Math.max(snapshot?.number ?? 0, acknowledged.number, ...logs) + 1;
  closeSync(openSync(getLogPath(folder, number), 'w', 0o600));
  syncFolderSync(folder);
  renameSync(database, getSnapshotPath(folder, { number, version }));
  syncFolderSync(folder);
  clearDistrustMark(folder);
}
