import { defineError } from '../errors.ts';
import type { RdsTarget } from '../restore/rds.ts';
import type { Facts } from '../sets/facts.ts';

/** Removes what drills have left in RDS. Rejects with `RdsUnavailable` or `RdsRefused`. */
export interface DrillJanitor {
  /**
   * Starts deleting every copy of this node's drills, and what earlier drills of other nodes have left. Resolves to the
   * names of those that still exist.
   */
  sweep(node: string): Promise<readonly string[]>;
}

/** Reads restored databases. */
export interface CopyReader {
  /**
   * Gives the copy a new master password, and reads the ledger's positions in its databases: `only` these, or else all.
   * The result is by the database's name. Rejects with `RdsUnavailable`, `RdsRefused`, `CopyBusy` or `CopyUnreadable`.
   */
  read(target: RdsTarget, protocol: string, only?: readonly string[]): Promise<Readonly<Record<string, Facts>>>;
  /** After `read`: continues to read the tables and indexes of those databases, for at most `seconds`. True at the end. */
  warm(target: RdsTarget, seconds: number): Promise<boolean>;
}

/** Another drill of the node is running. */
export const DrillRunning = defineError('DrillRunning', 'refused', (node: string, execution: string) => [
  `a restore test of ${node} is running already: ${execution}`,
  'Wait until it ends, or stop it. The next restore test removes what a stopped one has left.',
]);

/** The node has no set that a drill on AWS could restore. */
export const NothingToDrill = defineError('NothingToDrill', 'usage', (node: string, why: string) => [
  `there is nothing to restore on AWS for ${node}: ${why}`,
  'For backups of dumps run `ledgerhold restore test` on a machine with PostgreSQL.',
]);

/** A snapshot of the set is missing, or is not the sealed one. */
export const DrillSnapshotGone = defineError('DrillSnapshotGone', 'violation', (id: string, why: string) => [
  `snapshot ${id} cannot be restored: ${why}`,
  'Find out in CloudTrail who changes our snapshots. Run a backup, then the restore test again.',
]);

/** RDS did not restore a snapshot. */
export const DrillCopyFailed = defineError('DrillCopyFailed', 'external', (copy: string, why: string) => [
  `${copy} was not restored: ${why}`,
  'Check its events in RDS, then run the restore test again.',
]);

/** RDS is still working on the restored database, for example on its first backup. */
export const CopyBusy = defineError('CopyBusy', 'external', (copy: string, status: string) => [
  `the restored ${copy} cannot be read yet: it is ${status}`,
  'Check its events in RDS, then run the restore test again.',
]);

/** The restored database could not be queried. */
export const CopyUnreadable = defineError(
  'CopyUnreadable',
  'external',
  (copy: string, why: string, options?: ErrorOptions) => [
    `the restored ${copy} could not be read: ${why}`,
    'Check the log of the drill-read step, or, with --vault, that this machine reaches the database. Then test again.',
    options,
  ],
);

/** A set cannot be decrypted by anybody, because its key cannot be used. */
export const BackupKeyGone = defineError(
  'BackupKeyGone',
  'violation',
  (key: string, why: string, options?: ErrorOptions) => [
    `nobody can decrypt it, because its KMS key ${key} cannot be used: ${why}`,
    'Enable the key, or cancel its deletion. Until then no backup with dumps or identities can be restored.',
    options,
  ],
);
