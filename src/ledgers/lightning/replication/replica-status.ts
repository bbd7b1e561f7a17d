import * as z from 'zod';

export const VaultDamage = z.object({
  /** What is wrong with each entry. */
  entries: z.array(z.string()),
  foundAt: z.string(),
  /** When the damage was repaired by shipping the entire state again. */
  mendedAt: z.string().optional(),
});

/** The result of the last check of the node's vault entries by `ledgerhold lightning ship`. */
export const LightningVaultCheck = z.object({
  url: z.string(),
  checkedAt: z.string(),
  /** The number of the newest entry at that time. */
  newest: z.int(),
  /** The entry at which the next check resumes re-reading older entries. */
  next: z.int(),
  /** The most recently found damage. */
  damage: VaultDamage.optional(),
});

/** A replica's status for one node. Times are in milliseconds, sizes in bytes. */
export const ReplicaStatus = z.object({
  node: z.string(),
  lease: z.int(),
  version: z.int().optional(),
  /** The newest version that the node is known to have committed. Older replicas omit it. */
  committed: z.int().optional(),
  /** The `node_id` of the stored database, in hex. */
  nodeId: z.string().optional(),
  /** The random id of the node's folder on the replica. Older replicas omit it. */
  copyId: z.string().optional(),
  /** A version that the node has reached but the replica is missing. Nothing is restored while this is set. */
  newerVersion: z.int().optional(),
  /** Whether the node is known to have stopped at `version`. If not, it runs, crashed, or outlived its plugin. */
  isStopped: z.boolean().optional(),
  /** The version that the replica had when the last restore took the lease. */
  restoredVersion: z.int().optional(),
  /** The newest version in the vault that the replica ships to. */
  inVault: z.int().optional(),
  /** Whether the node may continue without the replica, so that only its spool has its newest changes. */
  maySpool: z.boolean().optional(),
  /** The id of that spool. Undefined if an older plugin or replica has recorded none. */
  spoolId: z.string().optional(),
  /** The host name of the replica's machine. Older replicas omit it. */
  machine: z.string().optional(),
  /** The URL of the vault that has each change before the node continues. */
  waitsFor: z.string().optional(),
  /** Whether a plugin is connected now. */
  connected: z.boolean(),
  /** When the node last sent a change. The replica does not know of later changes made without the plugin. */
  changedAt: z.string().optional(),
  /** Latency of recent writes as measured by the replica, from receiving the complete frame to the response. */
  perWrite: z.object({ p50: z.number(), p99: z.number() }).optional(),
  logSize: z.int(),
  snapshotSize: z.int(),
  /** When the log was last compacted into a checked snapshot. */
  compactedAt: z.string().optional(),
  /** When the newest state was last rebuilt and checked. */
  verifiedAt: z.string().optional(),
  /** Why nothing can be restored now, such as a rebuild that has failed. */
  failure: z.string().optional(),
  /** Undefined if nothing is shipped to a vault. */
  vault: LightningVaultCheck.optional(),
});
