import { COMMANDS_STATE } from './notes/loop.ts';
import { openNotes } from './notes/notes.ts';
import type { RunRecord } from './run-record.ts';

/** Whether a run may have started a node: it has done a step that starts one, or begun its commands. */
export function hasStartedNode(record: Pick<RunRecord, 'steps' | 'notes'>): boolean {
  const hasDoneStart = record.steps.some(({ id }) => /^(start|offline|additions)-/.test(id));
  const commandsBegun = openNotes(record).listSubjects(COMMANDS_STATE);
  return hasDoneStart || commandsBegun.some((step) => step.startsWith('start-'));
}
