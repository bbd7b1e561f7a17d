import type { RunRecord } from './run-record.ts';

/**
 * What a run remembers about a step besides its outcome. It is stored in the record's `notes`, in the words that
 * earlier releases read and write. Only this file knows those.
 */
type Notes = RunRecord['notes'];

/** How far the commands of a step with conditions have got. `started` is stored before they run. */
export type CommandsState = 'not-run' | 'started' | 'failed';

export function getCommandsState(notes: Notes, step: string): CommandsState {
  const note = notes[`ran ${step}`];
  return note === undefined ? 'not-run' : note === 'failed' ? 'failed' : 'started';
}

export const setCommandsState = (notes: Notes, step: string, state: CommandsState): void =>
  setNote(notes, `ran ${step}`, { 'not-run': undefined, started: 'yes', failed: 'failed' }[state]);

/** Whether a step must be done again. It is stored, so that a kill does not leave a condition half restored. */
export const isDueAgain = (notes: Notes, step: string): boolean => `redo ${step}` in notes;

export const setDueAgain = (notes: Notes, step: string, isDue: boolean): void =>
  setNote(notes, `redo ${step}`, isDue ? 'yes' : undefined);

/** The digest of the doubt about a condition that a person has answered. Empty once that doubt is over. */
export const getAnsweredDoubt = (notes: Notes, condition: string): string | undefined =>
  notes[`confirmed ${condition}`];

export const setAnsweredDoubt = (notes: Notes, condition: string, doubt: string): void =>
  setNote(notes, `confirmed ${condition}`, doubt);

/** Whether a run may have started a node: it has done a step that starts one, or begun its commands. */
export const hasStartedNode = ({ steps, notes }: Pick<RunRecord, 'steps' | 'notes'>): boolean =>
  steps.some(({ id }) => /^(start|offline|additions)-/.test(id)) ||
  Object.keys(notes).some((key) => key.startsWith('ran start-'));

function setNote(notes: Notes, key: string, value: string | undefined): void {
  if (value === undefined) Reflect.deleteProperty(notes, key);
  else notes[key] = value;
}
