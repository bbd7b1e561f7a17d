import * as z from 'zod';
import { LeftOut } from '#core/restore/left-out.ts';
import type { CopyStep } from '#core/restore/rds.ts';
import type { TargetState } from '#core/restore/state.ts';
import { Comparison } from '#core/sets/comparison.ts';
import { Reading } from '#core/sets/positions.ts';
import { SnapshotKind } from '#core/snapshots/snapshots.ts';
import type { Json } from '../../shared/json.ts';

const Texts = z.array(z.string());

/** The plan's target, with the names that the restore would use now. */
const names = z.strictObject({
  kind: z.literal('database').optional(),
  server: z.string().optional(),
  database: z.string(),
  beside: z.string(),
  keptAs: z.string(),
});

/** The state of a database of a plan, and its connections. */
export const DatabasePreview = z.strictObject({
  component: z.string(),
  state: z.discriminatedUnion('next', [
    z.strictObject({
      next: z.literal('restore'),
      beside: z.enum(['free', 'leftover', 'earlier', 'unmarked']),
      isLoaded: z.literal(true).optional(),
      names,
    }),
    z.strictObject({ next: z.enum(['switch', 'nothing']), old: z.boolean(), names }),
    z.strictObject({ next: z.literal('stop'), taken: z.string(), why: z.string(), names }),
  ]),
  visitors: Texts,
  /** The most disk space that the restore needs. */
  bytes: z.number(),
  /** Why the restore could fail. */
  doubts: z.array(LeftOut),
  /** What would differ from the captured database; null if there is no identity to open the dump. */
  leftOut: z.array(LeftOut).nullable(),
});
export type DatabasePreview = Json<typeof DatabasePreview> & { readonly state: TargetState };

export const RestoredDatabase = z.strictObject({
  component: z.string(),
  database: z.string(),
  /** The new name of the old database; null if there was none. */
  keptAs: z.string().nullable(),
  /** Settings of the old database that were not copied, because they need another user, such as a superuser. */
  lost: Texts,
  /** What differs from the captured database, and the statement that corrects it. */
  leftOut: z.array(LeftOut),
  /** What this call has compared with the backup. It counts only the rows that it loads itself. */
  compared: Comparison.optional(),
  /** When an earlier call of `restorePlannedDatabases` put the database in place. Absent if this call did. */
  inPlaceSince: z.string().optional(),
});
export type RestoredDatabase = Json<typeof RestoredDatabase>;

export const UndoneDatabase = z.strictObject({
  component: z.string(),
  /**
   * `back`: the old one is in use again. `set-aside`: there was no old one, so now there is none again. `dropped`: the unused
   * copy is removed. `untouched`: there was nothing to undo.
   */
  outcome: z.enum(['back', 'set-aside', 'dropped', 'untouched']),
  /** The new name of the restored database, which the node may have written to; null if there is none. */
  keptAs: z.string().nullable(),
  /** If `untouched`: when an earlier call undid the restore. Absent if nothing shows an earlier undo. */
  takenBackAt: z.string().optional(),
});
export type UndoneDatabase = Json<typeof UndoneDatabase>;

const endpoint = z.strictObject({ host: z.string(), port: z.number() });

/** The next step for one component's new instance or cluster. */
export const CopyPreview = z.strictObject({
  component: z.string(),
  identifier: z.string(),
  step: z.discriminatedUnion('next', [
    z.strictObject({ next: z.enum(['restore', 'add-instance', 'taken']) }),
    z.strictObject({ next: z.enum(['wait', 'failed']), status: z.string() }),
    z.strictObject({ next: z.literal('done'), endpoint }),
  ]),
});
export type CopyPreview = Json<typeof CopyPreview> & { readonly step: CopyStep };

/** A component that was restored as a new instance or cluster, and its address. */
export const RestoredCopy = z.strictObject({
  component: z.string(),
  kind: SnapshotKind,
  /** The identifiers of the new instance and of the old one, which has not changed. */
  identifier: z.string(),
  old: z.string(),
  endpoint,
});
export type RestoredCopy = Json<typeof RestoredCopy>;

/** The clients of an RDS instance or cluster that a restore replaces, or the reason why they are not known. */
export const ReplacedInstanceClients = z.strictObject({
  component: z.string(),
  instance: z.string(),
  database: z.string(),
  clients: z.array(
    z.strictObject({
      text: z.string(),
      program: z.string().optional(),
      mayWrite: z.boolean(),
      ours: z.boolean(),
      isOutsider: z.literal(true).optional(),
      isWriting: z.boolean().optional(),
    }),
  ),
  unknown: z.string().optional(),
});
export type ReplacedInstanceClients = Json<typeof ReplacedInstanceClients>;

export const VolumeDatabase = z.strictObject({
  component: z.string(),
  database: z.string(),
  /** The database's current positions. */
  reading: Reading,
  /** How the positions differ from the set's. Absent if they match. */
  differs: z.string().optional(),
});
export type VolumeDatabase = Readonly<z.infer<typeof VolumeDatabase>>;
