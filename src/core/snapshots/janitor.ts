import { defineError } from '../errors.ts';
import type { SnapshotQuotas } from './quota.ts';
import { isOriginalComplete } from './rds.ts';
import type { RdsRef, SnapshotKind } from './snapshots.ts';

/** A snapshot that we made: its tags name the attempt, and its name follows from them. */
export interface ManagedSnapshot {
  readonly kind: SnapshotKind;
  /** The snapshot's identifier, derived from the attempt that took it by `buildSnapshotId`. */
  readonly id: string;
  /** The snapshot's name in RDS, if it differs from `id`. See `buildSnapshotName`. */
  readonly name?: string;
  /** The status from RDS, such as `available`. */
  readonly status: string;
  readonly slot: string;
  readonly fence: number;
}

/** `gone`: it did not exist any more. `busy`: RDS cannot delete it now, for example while it is copied. */
export type SnapshotRemoval = 'removed' | 'gone' | 'busy';

/** Where a node's snapshots should be, so that a listing need not read those of the whole account. */
export interface SnapshotScope {
  readonly servers: readonly RdsRef[];
  /** The ids of the snapshots that its backups refer to. If the servers lack one, the whole account is searched. */
  readonly expectedIds: readonly string[];
}

/** Lists and deletes a network's snapshots. A separate port, so that only retention gets this permission. */
export interface SnapshotJanitor {
  /** All manual snapshots of a node. Rejects with `SnapshotsUnavailable`: a partial list would look like damage. */
  list(node: string): Promise<readonly ManagedSnapshot[]>;
  /** Deletes a snapshot. Idempotent. Rejects with `SnapshotsUnavailable`. */
  remove(snapshot: ManagedSnapshot): Promise<SnapshotRemoval>;
  /** Rejects with `SnapshotsUnavailable`. */
  fetchQuotas?(): Promise<SnapshotQuotas>;
}

/** Whether a set can be restored from this snapshot. */
export const isSnapshotAvailable = ({ status }: ManagedSnapshot): boolean => isOriginalComplete(status);

/** Whether an artifact is a reference to a snapshot, by its key. Manifests do not have the content's type. */
export const isSnapshotReferenceKey = ({ key }: { readonly key: string }): boolean => key.endsWith(REFERENCE_SUFFIX);
const REFERENCE_SUFFIX = '.snapshot.json';

/**
 * The component whose capture made a snapshot, by the key of its reference. Components that were captured at one moment
 * may share the snapshot of another one.
 */
export const parseComponentFromReferenceKey = (key: string): string =>
  key.slice(key.lastIndexOf('/') + 1, -REFERENCE_SUFFIX.length);

/** RDS could not list or delete snapshots. */
export const SnapshotsUnavailable = defineError('SnapshotsUnavailable', { kind: 'external', means: 'unread' });
