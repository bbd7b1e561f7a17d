import * as z from 'zod';
import { Instant, NetworkName, NodeName, Seq, Sha256 } from '../names.ts';

/** `first`: the vault that holds the record. `second`: its second vault. */
export const VaultRole = z.enum(['first', 'second']);
export type VaultRole = z.infer<typeof VaultRole>;

/** The backups, or a chain's blocks, `from` to `to` came back whole, at `at` or later. */
export const ReadRange = z.strictObject({ from: z.int().min(0), to: z.int().min(0), at: Instant });
export type ReadRange = z.infer<typeof ReadRange>;

/** A file or pgBackRest backup that was missing or had changed. `seq` is its backup; a chain's file has none. */
export const Damage = z.strictObject({
  vault: VaultRole,
  seq: z.int().min(1).optional(),
  file: z.string(),
  text: z.string(),
  at: Instant,
});
export type Damage = z.infer<typeof Damage>;

/** What a long-running reader adds to its vault, so that it does not forget the damage that it cannot record. */
export interface DamageMemory {
  /** By node. */
  readonly unrecordedDamage?: Map<string, readonly Damage[]>;
}

/** Errors that show damage to the stored bytes. A store that fails, or a reader that gives up, shows nothing. */
export const DAMAGE_ERRORS: readonly string[] = ['ArtifactDamaged', 'AgeDamaged', 'EnvelopeDamaged', 'NoSuchKey'];

/** An operator's key was tried on a backup. Without `recipients` it says nothing about other backups. */
export const KeyTest = z.strictObject({
  seq: z.int().min(1),
  recipients: z.string().optional(),
  opened: z.boolean(),
  at: Instant,
});
export type KeyTest = z.infer<typeof KeyTest>;

/** A backup was loaded into a server. `failure` says why it did not load. */
export const RestoreTest = z.strictObject({
  seq: z.int().min(1),
  failure: z.string().optional(),
  /** The id of the data that did not load, if other backups may share a part of it. */
  data: z.string().optional(),
  at: Instant,
});
export type RestoreTest = z.infer<typeof RestoreTest>;

export const Task = z.enum(['retention', 'read-back', 'restore-test']);
export type Task = z.infer<typeof Task>;

/** Why the newest attempt at a scheduled task did not finish. */
export const TaskFailure = z.strictObject({
  task: Task,
  name: z.string(),
  message: z.string(),
  remedy: z.string().optional(),
  at: Instant,
});
export type TaskFailure = z.infer<typeof TaskFailure>;

/** Names the failure of a retention that has finished, but missed snapshots. */
export const SNAPSHOT_MISSING = 'SnapshotMissing';

/** Names the failure of a read-back that cannot read a backup which was never read. */
export const BACKUP_UNREADABLE = 'BackupUnreadable';

/** All that is known about a node's backups from reading, decrypting and restoring them. */
export const Evidence = z.strictObject({
  /** Ascending, without overlap. */
  read: z.strictObject({ first: z.array(ReadRange), second: z.array(ReadRange) }),
  /** The backups whose data pgBackRest has verified. `read` covers only their files in the vault. */
  repositoryRead: z.array(ReadRange).optional(),
  /** The ids of all backups and log segments that pgBackRest has found damaged, including backups that others took. */
  repositoryDamage: z.array(z.string()).optional(),
  /** The last run of `pgbackrest verify` in each repository, and the number of backups and segments that it could not read. */
  verified: z.array(z.strictObject({ repository: z.string(), unread: z.int().min(0), at: Instant })).optional(),
  damage: z.array(Damage),
  /** These three have the newest result for each subject. Restores are in the order of their backups. */
  keys: z.array(KeyTest),
  restores: z.array(RestoreTest),
  failures: z.array(TaskFailure),
  /** The bytes that the read-back has read on one day in UTC, the last on which it has read any. */
  readBack: z.strictObject({ day: z.iso.date(), bytes: z.int().min(0) }).optional(),
});
export type Evidence = z.infer<typeof Evidence>;

export const NO_EVIDENCE: Evidence = {
  read: { first: [], second: [] },
  damage: [],
  keys: [],
  restores: [],
  failures: [],
};

/** Each record repeats what still holds of the one before, so that a reader needs only the newest. */
export const EvidenceRecord = z.strictObject({
  format: z.literal('ledgerhold/evidence/1'),
  network: NetworkName,
  node: NodeName,
  n: Seq,
  at: Instant,
  /** The command or task that learned the news. */
  by: z.string(),
  evidence: Evidence,
  signer: Sha256,
});

/** A backup's number, or the first and last block of a chain's files. */
export type Extent = { readonly seq: number } | { readonly blocks: readonly [from: number, to: number] };

/** One thing that a command has learned. `vault` defaults to `first`. An unreachable vault is no result. */
export type Result =
  /** Every byte of the backup, or of these blocks, had its digest. Ends the damage of the backup and of `files`. */
  | ({ readonly kind: 'read'; readonly vault?: VaultRole; readonly files: readonly string[] } & Extent)
  | ({ readonly kind: 'damaged'; readonly vault?: VaultRole } & Pick<Damage, 'seq' | 'file' | 'text'>)
  /** The check that `file` stands for has passed. Ends its damage in the first vault, and counts as no read. */
  | { readonly kind: 'passed'; readonly file: string }
  /** pgBackRest has verified all that it has of the backup. Only this ends damage there. */
  | { readonly kind: 'repository-read'; readonly seq: number }
  /** A whole repository was verified. What is `unread` keeps its earlier result. */
  | {
      readonly kind: 'repository-damage';
      readonly repository: string;
      readonly damaged: readonly string[];
      readonly unread: readonly string[];
    }
  /** The backup was deleted from this vault. A tombstone says the same for the first. */
  | { readonly kind: 'deleted'; readonly vault: VaultRole; readonly seq: number }
  /** A catch-up has given numbers to other backups, so all that names a number or a block is void. */
  | { readonly kind: 'renumbered' }
  | ({ readonly kind: 'key' } & Omit<KeyTest, 'at'>)
  /** `failure` only if the backup is to blame: no restore chooses it afterwards. */
  | ({ readonly kind: 'restore' } & Omit<RestoreTest, 'at'>)
  | { readonly kind: 'bytes-read-back'; readonly bytes: number }
  /** Without `failure`, the task has finished. */
  | { readonly kind: 'task'; readonly task: Task; readonly failure?: Omit<TaskFailure, 'task' | 'at'> };
