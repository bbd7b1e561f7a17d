import { defineError } from '../errors.ts';
import { defineCaptureFailure } from '../sets/receipts.ts';
import { formatCount } from '../text/format-count.ts';

/** RDS did not answer, or cannot answer now: throttling, 5xx, the network. */
export const RdsUnavailable = defineError(
  'RdsUnavailable',
  { kind: 'external', means: 'unread' },
  (what: string, why: string, options?: ErrorOptions) => [
    `RDS did not answer for ${what}: ${why}`,
    'Try again.',
    options,
  ],
);

export const CHOOSE_ANOTHER_CLASS =
  'To recover with another, give `ledgerhold restore run` the option `--use instance-class=CLASS`. `aws rds describe-orderable-db-instance-options` lists the classes.';

/** The database is busy, for example with its own backup, and will be available later. */
export const DatabaseBusy = defineCaptureFailure(
  'DatabaseBusy',
  'external',
  (source: string, status: string, options?: ErrorOptions) => [
    `a snapshot of ${source} is not possible now: it is ${status}`,
    'Wait until it is available, then run the backup again.',
    options,
  ],
);

/** RDS takes one snapshot of a server at a time. For workflows and leases, this is a `DatabaseBusy`. */
export class SnapshotInProgress extends DatabaseBusy {}

/** The database cannot be captured, and waiting does not help. */
export const SourceUnusable = defineCaptureFailure('SourceUnusable', { kind: 'usage', means: 'absent' });

export const SnapshotFailed = defineCaptureFailure('SnapshotFailed', 'external');

/** RDS gives a status that this version does not know. It never counts as success. */
export const UnknownStatus = defineCaptureFailure('UnknownStatus', 'unknown', (what: string, status: string) => [
  `${what} has the status "${status}", which this version does not know`,
  'Check it in RDS. If the status is a healthy one, report this.',
]);

/** Statuses from the RDS User Guide, "Viewing DB instance status" and "… DB cluster status", November 2026. */
export const READY_STATUSES = ['available', 'storage-optimization', 'storage-initialization'];
/** RDS backs up each restored database at once, which can take hours. The database answers meanwhile. */
export const BACKING_UP = 'backing-up';
export const ANSWERING_STATUSES = [...READY_STATUSES, BACKING_UP];
/** These end without help. */
export const BUSY_STATUSES = [
  BACKING_UP,
  'creating',
  'modifying',
  'rebooting',
  'renaming',
  'starting',
  'upgrading',
  'maintenance',
  'configuring-enhanced-monitoring',
  'configuring-iam-database-auth',
  'configuring-log-exports',
  'promoting',
  'converting-to-vpc',
  'moving-to-vpc',
  'resetting-master-credentials',
  'storage-config-upgrade',
  'failing-over',
  'delete-precheck',
  'update-iam-db-auth',
  'scaling-compute',
  'migrating',
];
/** A database with one of these takes no commits, and its log does not grow. With any other status, it may. */
export const DOWN_STATUSES = [
  'deleting',
  'failed',
  'stopped',
  'inaccessible-encryption-credentials',
  'inaccessible-encryption-credentials-recoverable',
  'incompatible-create',
  'incompatible-network',
  'restore-error',
  'incompatible-restore',
  'insufficient-capacity',
  'cloning-failed',
  'migration-failed',
];
const UNUSABLE = [
  ...DOWN_STATUSES,
  'stopping',
  'storage-full',
  'incompatible-option-group',
  'incompatible-parameters',
  'preparing-data-migration',
];

/**
 * Throws `DatabaseBusy`, `SourceUnusable` or `UnknownStatus` unless a database with this status can be captured now.
 */
export function assertReadyForSnapshot(kind: 'instance' | 'cluster', source: string, status: string): void {
  if (READY_STATUSES.includes(status)) return;
  if (status === BACKING_UP) throw new SnapshotInProgress(source, status);
  if (BUSY_STATUSES.includes(status)) throw new DatabaseBusy(source, status);
  if (!UNUSABLE.includes(status)) throw new UnknownStatus(source, status);
  const start = `Run \`aws rds start-db-${kind} --db-${kind}-identifier ${source}\`, and wait until it is available.`;
  const remedy = status === 'stopped' ? start : (REMEDIES[status] ?? 'Check it in RDS.');
  throw new SourceUnusable(`${source} cannot be backed up: it is ${status}`, remedy);
}

export const RECOVER_DELETED =
  'If the node’s database was deleted, recover it as docs/aws/recover.md says: `ledgerhold restore run --dry-run` shows the plan.';
const KMS_KEY_REMEDY = 'Enable its KMS key, and allow RDS to use the key.';
const REMEDIES: Readonly<Record<string, string>> = {
  deleting: `${RECOVER_DELETED} If the node uses another one, name that.`,
  'inaccessible-encryption-credentials': KMS_KEY_REMEDY,
  'inaccessible-encryption-credentials-recoverable': KMS_KEY_REMEDY,
};

export const FAILED_STATUSES = [
  'failed',
  'deleting',
  'deleted',
  'incompatible-parameters',
  'inaccessible-encryption-credentials',
];

/** The status of a snapshot while it is copied, and of the unfinished copy. */
export const COPYING = 'copying';

/** Whether a snapshot that a backup took has all its data. A copy of it is complete only when `available`. */
export const isOriginalComplete = (status: string | undefined): boolean => status === 'available' || status === COPYING;

/** True if a snapshot is complete, false while it is being made. Throws `SnapshotFailed` or `UnknownStatus`. */
export function isSnapshotAvailableOrThrow(snapshot: string, status: string): boolean {
  if (isOriginalComplete(status)) return true;
  if (status === 'creating') return false;
  if (!FAILED_STATUSES.includes(status)) throw new UnknownStatus(`snapshot ${snapshot}`, status);
  throw new SnapshotFailed(
    `snapshot ${snapshot} is ${status}`,
    'Check the events of its database in RDS. The next run makes a new snapshot.',
  );
}

/** A snapshot or copy has failed after this time without progress. RDS reports no progress for a queued copy. */
export const MAX_STALL_SECONDS = 4 * 3600;
/** Warn after this time without progress. Incremental snapshots normally take minutes. */
export const STALL_WARNING_SECONDS = 45 * 60;

/** Throws `SnapshotFailed` if a snapshot has made no progress for too long. */
export function assertSnapshotProgresses(snapshot: string, stalledSeconds: number): void {
  if (stalledSeconds <= MAX_STALL_SECONDS) return;
  throw new SnapshotFailed(
    `snapshot ${snapshot} has made no progress for ${formatCount(Math.floor(stalledSeconds / 60), 'minute')}`,
    'Check it in RDS, and delete it if it is stuck. The next run makes a new one.',
  );
}

/** Returns the seconds until the next poll: a quarter of the elapsed time, from 15 s to 5 min. */
export const getPollIntervalSeconds = (elapsedSeconds: number): number =>
  Math.min(300, Math.max(15, Math.round(elapsedSeconds / 4)));
