import * as z from 'zod';
import { toCanonicalBytes } from '../../canonical.ts';
import { defineNote, defineNoteFamily, FLAG, TEXT } from './define.ts';

// The notes of the loop: what it remembers about steps and conditions, besides the outcomes of the steps.

/** By step with conditions: how far its commands have got. `started` is stored before they run. */
export const COMMANDS_STATE = defineNoteFamily<'started' | 'failed'>('ran ', {
  write: (state) => (state === 'failed' ? 'failed' : 'yes'),
  read: (text) => (text === 'failed' ? 'failed' : 'started'),
});

/** By step: it must be done again. It is stored, so that a kill does not leave a condition half restored. */
export const DUE_AGAIN = defineNoteFamily('redo ', FLAG);

/** By condition: the digest of the doubt that a person has answered. Empty once that doubt is over. */
export const ANSWERED_DOUBT = defineNoteFamily('confirmed ', TEXT);

/** By step: the digest of the failure of its check that a run has shown. Only then may a person answer for that check. */
export const SHOWN_FAILURE = defineNoteFamily('unread ', TEXT);

/** By the id of a check and the digest of its subject: a person has overruled it with `--done`. */
export const OVERRULED = defineNoteFamily('overruled ', FLAG);

/** By step: a person has stood in for its commands, and they have not run since. */
export const DONE_BY_HAND = defineNoteFamily('stood in ', FLAG);

const Ids = z.array(z.string()).default(() => []);

/**
 * The working state of one runner of a recovery. A process keeps it in memory. An execution of the workflow stores it
 * in the record between invocations. Every other runner starts with an empty one.
 */
export const LoopCheckpoint = z.object({
  /** The steps that this runner has passed. */
  ended: Ids,
  /** The steps that have ended since the runner began, or last waited for a person. */
  recent: Ids,
  /** The conditions that were seen to last, and have not failed since. */
  lasting: Ids,
  /** The id of a condition, for each time that it was restored. */
  restored: Ids,
  /** The steps whose confirmation has expired, because the run went back to them. */
  unconfirmed: Ids,
  /** The action of the open step, once it has begun. */
  action: z.object({ attempts: z.int(), hasSucceeded: z.boolean() }).optional(),
  /** The notes of `step-memory.ts`: the open step's deadlines, and the calls that it must not repeat. */
  step: z.record(z.string(), z.string().optional()).default(() => ({})),
  /** The plan was replaced by one that restores more, which nobody has confirmed. */
  isPlanWider: z.boolean().optional(),
});
export type LoopCheckpoint = z.infer<typeof LoopCheckpoint>;

/** Reading a malformed one throws, because an empty checkpoint would repeat an action that has begun. */
export const LOOP_CHECKPOINT = defineNote<LoopCheckpoint>('checkpoint', {
  write: (checkpoint) => new TextDecoder().decode(toCanonicalBytes(checkpoint)),
  read: (text) => LoopCheckpoint.parse(JSON.parse(text)),
});
