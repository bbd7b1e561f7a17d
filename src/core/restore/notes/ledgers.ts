import * as z from 'zod';
import { PruningSchedule, RecordTime } from '../../aws/probe.ts';
import { Notice } from '../notices.ts';
import {
  defineNote,
  defineNoteFamily,
  FLAG,
  type Format,
  flagWrittenAs,
  joinedBy,
  jsonOf,
  type Note,
  NUMBER,
  oneOf,
  TEXT,
  TIME,
} from './define.ts';

// The notes that only the recovery of one ledger has.

// Canton and Splice

/** By node: how far its participant has caught up, as one text. It is only compared with a later one. */
export const CATCH_UP_PROGRESS = defineNoteFamily('events ', TEXT);

/** By node: when that progress last changed, in milliseconds since 1970. */
export const CATCH_UP_CHANGED_AT_MS = defineNoteFamily('events seen ', NUMBER);

/** By node: the run has restarted it to get an event from an idle ledger. */
export const RESTARTED_WHEN_IDLE = defineNoteFamily('idle ', FLAG);

/** By node: why the readiness of its app is not known. Empty after a check that could tell. */
export const READINESS_PROBLEM = defineNoteFamily('readiness unchecked ', TEXT);

/** The node's app has answered this runner. */
export const APP_ANSWERED: Note<true, [node: string, runner: string]> = {
  toKey: (node, runner) => `app of ${node} answered ${runner}`,
  format: FLAG,
};

const OFFSET: Format<bigint> = { write: String, read: (text) => (/^\d+$/.test(text) ? BigInt(text) : undefined) };

/** By an app's database: its offset before the start. `status` warns while the app stays there. */
export const RESTORED_APP_OFFSET = defineNoteFamily('app offset ', OFFSET);

/** By an app's database: what its participant had for it when the node was back. */
export const APP_OFFSET_TO_REACH = defineNoteFamily('app target ', OFFSET);

/** By an app's database: why the run has continued without seeing it read the ledger. */
export const APP_READING_PROBLEM = defineNoteFamily('app problem ', jsonOf(Notice));

/** By the database of an app with its own records: how far it had ingested before its participant's start. */
export const APP_RECORD_TIMES = defineNoteFamily('app record times ', jsonOf(z.array(RecordTime)));

/** By the database of such an app: the offset at which it resumes, or why that is not known. */
export const APP_RESUMPTION = defineNoteFamily('app resumes ', jsonOf(Notice));

const Digits = z.string().regex(/^\d+$/);

/** A participant's offsets before its pruning was suspended, and its schedule. That is null if only its app has it. */
const Suspension = z.object({ schedule: PruningSchedule.nullable(), ledgerEnd: Digits, prunedUpTo: Digits });
export type Suspension = z.infer<typeof Suspension>;

/** By a participant's database. Null if its pruning need not be suspended. */
export const PRUNING_DECISION = defineNoteFamily('pruning decision ', jsonOf(Suspension.nullable()));

/** By a participant's database: the run has written its schedule back. */
export const PRUNING_PUT_BACK = defineNoteFamily('pruning put back ', FLAG);

// Chains

/** The path at which the node's key file was last seen. */
export const SEEN_KEY_FILE = defineNote('key file', TEXT);

// Lightning

/** Whether the node's files were written to close its channels, or to keep them. */
export const FILES_FOR_CLOSING = defineNote('files for closing', oneOf(true, false));

/** The options of lightningd that lead to its folder and its config. */
export const LIGHTNINGD_ARGS = defineNote('args', joinedBy('\n'));

/** The folder in which the old node had its spools. */
export const SPOOLS_FOLDER = defineNote('spools', TEXT);

/** The first block that the on-chain wallet needs. */
export const WALLET_FIRST_BLOCK = defineNote('firstBlock', NUMBER);

/** The lease with which the restored node has locked the old one out. */
export const REPLICA_LEASE = defineNote('lease', NUMBER);

/** Set once the peers were asked to close the channels. */
export const CLOSING_ASKED = defineNote('closing', flagWrittenAs('asked'));

// MultiChain

/** Set until the import. A new wallet may have the only key already, but not the subscriptions. */
export const NEW_WALLET = defineNote('new wallet', FLAG);

/** The height of the chain when mining was resumed. */
export const MINING_RESUMED_HEIGHT = defineNote('height', NUMBER);

export const MINING_RESUMED_AT = defineNote('resumedAt', TIME);
