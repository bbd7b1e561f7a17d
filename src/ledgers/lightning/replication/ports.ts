import type * as z from 'zod';
import type { Sha256 } from '#core/names.ts';
// Only types, so that the plugin does not load the schemas.
import type * as status from './replica-status.ts';

/** One call of `db_write`, as lightningd sent it. */
export interface Write {
  /** The database's version after the commit: an unsigned 32-bit counter that wraps around. */
  readonly version: number;
  /** Never split or join these: an SQL string literal can contain any separator. */
  readonly statements: readonly string[];
}

/** A write as it is sent and stored. A large one exists only in this form, because strings take more memory. */
export interface PackedWrite {
  readonly version: number;
  /** As `packStatements` encodes them. Valid only until the write is stored. */
  readonly packed: Buffer;
}

export type AnyWrite = Write | PackedWrite;

/** Where writes are stored: a replica, a local journal, a vault. */
export interface WriteTarget {
  /** The version of the newest write that it holds. Undefined if it holds none. */
  newest(): Promise<number | undefined>;
  /**
   * Resolves when the write is on stable storage. Repeating a write changes nothing. Rejects with `WriteRefused` if it
   * must never be accepted, such as an older version, and with `TargetAway` if it may be accepted later.
   */
  append(write: AnyWrite): Promise<void>;
  close(): Promise<void>;
}

/** Facts about the node's own database that a client reports to the replica. */
export interface NodeReport {
  /** The `node_id` in hex. The replica rejects a report about another node than the one that it stores. */
  readonly nodeId?: string | undefined;
  /** A database version that the node has reached. A replica without it refuses restores until it gets a snapshot. */
  readonly version?: number | undefined;
  /** From the plugin: lightningd stops, and commits nothing after this version. */
  readonly isStopped?: boolean | undefined;
  /** Whether the next changes on this connection were buffered in the node's spool, and so may fill a known gap. */
  readonly isDraining?: boolean | undefined;
}

/** A database that was rebuilt. */
export interface NewestState {
  readonly version: number;
  readonly size: number;
  readonly sha256: Sha256;
}

export type LightningVaultCheck = Readonly<z.infer<typeof status.LightningVaultCheck>>;
export type VaultDamage = Readonly<z.infer<typeof status.VaultDamage>>;
export type ReplicaStatus = Readonly<z.infer<typeof status.ReplicaStatus>>;
