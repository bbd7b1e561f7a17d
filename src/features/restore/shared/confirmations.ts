import { DONE_BY_HAND, OVERRULED, SHOWN_FAILURE } from '#core/restore/notes/loop.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { RunState } from '../contracts/recovery.ts';

// What `--done` means to a check. The record keeps it, because the next command may confirm only the next question.

type Confirmed = Pick<RunState, 'done' | 'notes'>;

/** Notes are not encrypted, and a text can quote a command. */
export const digestText = (text: string): string => sha256(Buffer.from(text)).slice(0, 16);

/** Whether `--done ID` has waived a check, with this command or an earlier one. A new `subject` needs a new `--done`. */
export function isWaived({ done, notes }: Confirmed, id: string, subject = ''): boolean {
  const key = `${id} ${digestText(subject)}`;
  if (done?.includes(id) === true) notes.set(OVERRULED, key, true);
  return notes.has(OVERRULED, key);
}

/**
 * Whether a person has accepted what the condition `id` has found. Ask only after the read, so that the loop sees its
 * failure. A `--done` that answers such a failure accepts nothing, because nobody has seen the finding yet.
 */
export function isOverruled(run: Confirmed, id: string, finding = ''): boolean {
  return isWaived(takeShownFailure(run, id) ? { notes: run.notes } : run, id, finding);
}

/** Whether the last thing that a person has seen of `id` is a failed read. It is true once for each failure. */
export function takeShownFailure({ notes }: Confirmed, id: string): boolean {
  const wasShown = notes.has(SHOWN_FAILURE, id);
  notes.delete(SHOWN_FAILURE, id);
  return wasShown;
}

/** Whether a person has stood in for the commands of a step. */
export const isDoneByHand = ({ done, notes }: Confirmed, step: string): boolean =>
  done?.includes(step) === true || notes.has(DONE_BY_HAND, step);
