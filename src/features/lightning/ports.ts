import type { Sha256 } from '../../core/names.ts';

/** One call of `db_write`, as lightningd sent it. */
export interface Write {
  /** The database's version after the commit: 32 bits, and 0 follows the highest. */
  readonly version: number;
  /** Never split or join them: a text in SQL can hold anything. */
  readonly statements: readonly string[];
}

/** Where writes are kept: a replica, a local journal, a vault. */
export interface Target {
  /** The version of the newest write that it holds. Undefined if it holds none. */
  newest(): Promise<number | undefined>;
  /**
   * Resolves when the write is on stable storage. The same write again changes nothing. Rejects with `WriteRefused` if it
   * must never be taken, such as an older version; with `TargetAway` if it may be taken later.
   */
  append(write: Write): Promise<void>;
  close(): Promise<void>;
}

/** What somebody knows of the node's own database. */
export interface NodeReport {
  /** Its `node_id` in hex. The replica refuses the report of another node than the one that it keeps. */
  readonly nodeId?: string | undefined;
  /** A version that the node has reached. A replica that lacks it restores nothing until a snapshot. */
  readonly version?: number | undefined;
  /** From the plugin: lightningd stops, and commits nothing after this version. */
  readonly isStopped?: boolean | undefined;
  /** Until the next report, the changes on this connection come from the spool. They may fill a gap that the replica knows of. */
  readonly isDraining?: boolean | undefined;
}

/** A database that was rebuilt. */
export interface NewestState {
  readonly version: number;
  readonly size: number;
  readonly sha256: Sha256;
}

/** What `ledgerhold lightning ship` has found when it last read the node’s entries in the vault again. */
export interface VaultCheck {
  readonly url: string;
  readonly checkedAt: string;
  /** The newest entry then. */
  readonly newest: number;
  /** Where the next check goes on with the entries that were read before. */
  readonly next: number;
  /** The last damage. */
  readonly damage?: VaultDamage | undefined;
}

export interface VaultDamage {
  /** What is wrong with each entry. */
  readonly entries: readonly string[];
  readonly foundAt: string;
  /** When the whole state was shipped again. */
  readonly mendedAt?: string;
}

/** What a replica says about one node. Times in milliseconds, sizes in bytes. */
export interface ReplicaStatus {
  readonly node: string;
  readonly lease: number;
  readonly version?: number | undefined;
  /** The newest version that the node has committed for sure. Missing in an older replica. */
  readonly committed?: number | undefined;
  /** The `node_id` of the database that it keeps, in hex. */
  readonly nodeId?: string | undefined;
  /** A version that the node has reached and the replica lacks. Nothing is restored while there is one. */
  readonly newerVersion?: number | undefined;
  /** Whether the node is known to have stopped at `version`. If not, it runs, crashed, or went on after its plugin was killed. */
  readonly isStopped?: boolean;
  /** The version that the replica had when the last restore took the lease. */
  readonly restoredVersion?: number | undefined;
  /** The newest version in the vault beside the replica. */
  readonly inVault?: number | undefined;
  /** Whether the node may go on without the replica, so that only its spool has its newest changes. */
  readonly maySpool?: boolean;
  /** Whether a plugin is connected now. */
  readonly connected: boolean;
  /** When the node last sent a change. What it changed without the plugin since then, the replica does not know. */
  readonly changedAt?: string | undefined;
  /** Of the newest writes, as the replica has measured them: from the whole frame to the answer. */
  readonly perWrite?: { readonly p50: number; readonly p99: number } | undefined;
  readonly logSize: number;
  readonly snapshotSize: number;
  /** When the log was last rebuilt to a database, checked and made a snapshot. */
  readonly compactedAt?: string | undefined;
  /** When the newest state was last rebuilt and checked. */
  readonly verifiedAt?: string | undefined;
  /** Why nothing can be restored now, such as a rebuild that has failed. */
  readonly failure?: string | undefined;
  /** Undefined if nothing is shipped to a vault. */
  readonly vault?: VaultCheck | undefined;
}
