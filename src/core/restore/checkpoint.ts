import { LOOP_CHECKPOINT, LoopCheckpoint } from './notes/loop.ts';
import { openNotes } from './notes/notes.ts';
import type { RunRecord } from './run-record.ts';

/** Empty without a record. */
export function readCheckpoint(record?: Pick<RunRecord, 'notes'>): LoopCheckpoint {
  const stored = record && openNotes(record).get(LOOP_CHECKPOINT);
  return stored ?? LoopCheckpoint.parse({});
}

export function closeOpenStep(checkpoint: LoopCheckpoint): void {
  checkpoint.action = undefined;
  checkpoint.step = {};
}
