import * as z from 'zod';
import { LogStop } from '../log-stop.ts';
import { RestorePlan } from '../plan.ts';
import { defineNote, defineNoteFamily, FLAG, joinedBy, jsonOf, NUMBER, oneOf, TEXT, TIME } from './define.ts';

// The notes of a recovery of databases, in the order of its steps. A database is named `node/component`.

/** By backup: what it lacks. Later plans read this, because the restored database does not show it. */
export const CHANGES_SINCE_BACKUP = defineNoteFamily('lacks ', jsonOf(RestorePlan.shape.changes));

/** By database: why the run leaves its server to a person. */
export const MANUAL_SERVER_REASON = defineNoteFamily('by-hand ', TEXT);

/** By a server's first database: where `pg_waldump` finds the stop, for the plan of that date. */
export const LOG_STOP = defineNoteFamily('log stop ', jsonOf(LogStop.extend({ plannedAt: z.string() })));

const NAMES = jsonOf<readonly string[]>(z.array(z.string()));

/** By server: its other databases, when it last answered before the restore. */
export const SEEN_NEIGHBORS = defineNoteFamily('seen databases ', NAMES);

/** By server: the other databases whose loss a person has accepted. */
export const ACCEPTED_NEIGHBORS = defineNoteFamily('accepted databases ', NAMES);

/** By server: the other databases that it has after the restore. */
export const RESTORED_NEIGHBORS = defineNoteFamily('restored databases ', NAMES);

/** By node: a time by which it had stopped, on the clock of RDS, in milliseconds since 1970. */
export const STOPPED_AT_MS = defineNoteFamily('stopped ', NUMBER);

/** Changes with every write to a database in RDS, also by a client that has come and gone between two looks. */
const WriteMark = z.object({
  position: z.string(),
  /** PostgreSQL's count of changed rows. Absent if the first read of it has failed. */
  rows: z.number().optional(),
  /** Of the newest ledger event, in milliseconds since 1970. */
  eventAt: z.number().optional(),
});
export type WriteMark = z.infer<typeof WriteMark>;

/** By database: the mark with which the run notices later writes to the old one. */
export const WRITE_MARK = defineNoteFamily('writes ', jsonOf(WriteMark));

/** Set once the logs in RDS have passed the stop. */
export const LAST_COMMITS_LOGGED = defineNote('last commits logged', FLAG);

/** The databases whose points the run has chosen after the stop. */
export const POINTS_CHOSEN = defineNote('points chosen', joinedBy(','));

/** The databases of the plan that the review of the points has replaced. */
export const POINTS_REVIEWED = defineNote('points', joinedBy(','));

/** The databases of the plan that the review of the survivors has replaced. */
export const SURVIVORS_REVIEWED = defineNote('survivors', joinedBy(','));

/** By the name of a backup in step ids: how its restore has ended. */
export const RESTORE_STATUS = defineNoteFamily(
  'restore-',
  oneOf('restored', 'unchecked', 'incomplete', 'previewed', 'uncertain', 'blocked', 'undone', 'not-undone'),
);

/** By backup: its restore has passed the checks of a restore test. */
export const PROVEN_BACKUP = defineNoteFamily('proven ', FLAG);

/** By database: a line for people with the address of its restored copy in RDS. */
export const ENDPOINT_LINE = defineNoteFamily('endpoint ', TEXT);

/** How often late writes have made the run plan and restore again. */
export const RESTORE_REPEATS = defineNote('restored again', NUMBER);

/** By identifier in RDS: a copy that a replaced plan has restored, and that nothing uses. */
export const UNUSED_COPY = defineNoteFamily('unused copy ', FLAG);

/** By node: set while its databases swap their names, and none may answer. */
export const RENAMING = defineNoteFamily('renaming ', FLAG);

/** Set once the old databases were read for writes during the swap of names. */
export const READ_AFTER_SWITCH = defineNote('old databases read after the switch', FLAG);

/** How many comparisons of positions could not be made. A malformed text, even an empty one, never counts as 0. */
export const UNCOMPARED_COUNT = defineNote<number>('uncompared', {
  write: String,
  read: (text) => (String(Number(text)) === text ? Number(text) : undefined),
});

/** When the positions were compared. From then on, the databases no longer have to match the plan. */
export const RESTORED_AT = defineNote('restoredAt', TIME);

/** By database: the sum of its counters at the comparison. Reading a malformed one throws. */
export const COMPARED_POSITION = defineNoteFamily<bigint>('position ', { write: String, read: BigInt });

/** By database: its identity at the comparison. Empty if it has none. */
export const COMPARED_IDENTITY = defineNoteFamily('identity ', TEXT);

/** By database: how many counters it had at the comparison. */
export const COMPARED_COUNTERS = defineNoteFamily('counters ', NUMBER);

const RestoredBlocks = z.object({
  sequencer: z.int(),
  orderer: z.int(),
  /** Whether another orderer has the sequencer's blocks. */
  hasPeer: z.boolean(),
});
export type RestoredBlocks = z.infer<typeof RestoredBlocks>;

/** By a sequencer's database: its newest block at the comparison, and that of its BFT orderer. */
export const RESTORED_BLOCKS = defineNoteFamily('blocks ', jsonOf(RestoredBlocks));

/** By node: when the run last saw that it had to be stopped or started again. */
export const RESTARTED_AT = defineNoteFamily('restarted ', TIME);

/** By node: when it was first seen without its database connections, after its last start. */
export const GAP_BEGAN_AT = defineNoteFamily('gap ', TIME);

/** The comparison could not read the restored positions or blocks, so their notes are missing. */
export const RESTORED_STATE_UNREAD = defineNote('restored-state-unread', FLAG);
