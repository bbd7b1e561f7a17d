import { isExecutionArn } from '../aws/executions.ts';
import { openNotes, type RunNotes } from './notes/notes.ts';
import { ALL_STEPS, OPEN_STEP, OPEN_STEP_LINE, type OpenStep, STEP_TO_CONFIRM, type TitledStep } from './notes/run.ts';
import { findOutcome, type RunRecord, type StepOutcome } from './run-record.ts';

/** Notes at which step a run is. `needsDone`: no check can tell that the step is done. */
export function noteOpenStep(notes: RunNotes, step: OpenStep | undefined, needsDone = false): void {
  notes.delete(OPEN_STEP);
  notes.delete(STEP_TO_CONFIRM);
  if (step === undefined) return;

  notes.set(OPEN_STEP, step);
  if (needsDone) notes.set(STEP_TO_CONFIRM, step.id);
}

export interface RecordedStep extends TitledStep {
  /** Null until the step has ended. */
  readonly outcome: StepOutcome | null;
  readonly isOpen: boolean;
}

/** The steps of a run in order. The record of an earlier release has only the ids of those that have ended, and the open one. */
export function listRecordedSteps(record: Pick<RunRecord, 'steps' | 'notes'>): RecordedStep[] {
  const notes = openNotes(record);
  const open = notes.get(OPEN_STEP);
  const steps = notes.get(ALL_STEPS) ?? record.steps.map(({ id }) => ({ id, title: id }));

  const titles = new Map(steps.map(({ id, title }) => [id, title]));
  if (open !== undefined) titles.set(open.id, open.title);

  return [...titles].map(([id, title]) => ({
    id,
    title,
    outcome: findOutcome(record, id) ?? null,
    isOpen: id === open?.id,
  }));
}

/**
 * The arguments after `ledgerhold` that continue an open recovery, also without a terminal: its fence was confirmed when
 * it began. `--done` is only for a step that no check can tell.
 */
export function listContinuingArgs(node: string, by: string, run: RunRecord): string[] {
  const done = run.state === 'running' ? undefined : openNotes(run).get(STEP_TO_CONFIRM);
  const workflow = isExecutionArn(by) ? ['--workflow'] : [];
  return ['restore', 'run', '--node', node, ...workflow, ...(done === undefined ? [] : ['--done', done]), '--fenced'];
}

/** Says where an open recovery is, and how it goes on. */
export function describeOpenRun(node: string, by: string, run: RunRecord) {
  const { nodes, startedAt, state, steps } = run;
  const last = steps.at(-1)?.id;
  const step = openNotes(run).get(OPEN_STEP_LINE);
  const place =
    step === undefined ? (last === undefined ? 'at its first step' : `after step ${last}`) : `at step ${step}`;
  const text = `the recovery of ${nodes.join(', ')} by ${by} is open since ${startedAt}, and ${state === 'running' ? 'is' : 'waits'} ${place}`;
  const args = listContinuingArgs(node, by, run);
  const ifStopped = args.includes('--done') ? 'When that is done, continue' : 'Continue';
  const lead = state === 'running' ? 'If its command no longer runs, continue' : ifStopped;
  const next = `${lead} it with \`ledgerhold ${args.join(' ')}\``;
  return { text, remedy: `${next}, or add --abandon to give it up.` };
}
