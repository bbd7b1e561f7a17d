import { closeSync, openSync, renameSync } from 'node:fs';
import { WriteRefused } from '../errors.ts';
import { readAcknowledged } from './acknowledged.ts';
import { versionsBetween } from './decide.ts';
import { trustAgain } from './distrust.ts';
import { listLog, logFile, snapshotFile, syncFolder } from './files.ts';

/**
 * Makes a database the begin of a new log, whatever the old one was like: missing writes, or damage. The log must be
 * closed, and the database on stable storage in the same folder. Throws `WriteRefused` if it is older than the log.
 * A node that was killed may never have committed its newest write. From a whole log it just goes on; after damage this
 * is its only way, so `isDamaged` lets it be one version behind.
 */
export function beginAnew(folder: string, database: string, version: number, isDamaged = false): void {
  const acknowledged = readAcknowledged(folder);
  // Without a write since the snapshot, its version is committed.
  const mayLack = isDamaged && acknowledged.position > 0 ? 1 : 0;
  if (acknowledged.version !== undefined && versionsBetween(acknowledged.version, version) < -mayLack)
    throw new WriteRefused(
      `this database has version ${version}, but the replica has acknowledged version ${acknowledged.version}`,
      'Never start a node with it. Restore the newest one with `ledgerhold lightning restore`.',
    );
  const { snapshot, logs } = listLog(folder);
  const number = Math.max(snapshot?.number ?? 0, acknowledged.number, ...logs) + 1;
  closeSync(openSync(logFile(folder, number), 'w', 0o600));
  syncFolder(folder);
  renameSync(database, snapshotFile(folder, { number, version }));
  syncFolder(folder);
  trustAgain(folder);
}
