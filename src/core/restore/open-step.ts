import * as z from 'zod';
import { isExecutionArn } from '../aws/executions.ts';
import { tryParseJson } from '../parsing/json.ts';
import { findOutcome, type RunRecord, type StepOutcome } from './run-record.ts';

/** Notes in a run's record at which step it is. Notes, and not fields, so that earlier releases still read the record. */
export function noteOpenStep(
  notes: RunRecord['notes'],
  step: { readonly id: string; readonly title: string } | undefined,
  needsDone = false,
): void {
  for (const name of ['open step', 'open step done']) Reflect.deleteProperty(notes, name);
  if (step !== undefined) notes['open step'] = `${step.id} (${step.title})`;
  if (step !== undefined && needsDone) notes['open step done'] = step.id;
}

const STEPS_NOTE = 'steps';
const NotedSteps = z.array(z.tuple([z.string(), z.string()]));

type TitledStep = Readonly<Record<'id' | 'title', string>>;

/** Notes all steps of a run, for a reader that has neither its plan nor its config. */
export function noteSteps(notes: RunRecord['notes'], steps: readonly TitledStep[]): void {
  notes[STEPS_NOTE] = JSON.stringify(steps.map(({ id, title }) => [id, title]));
}

export interface RecordedStep extends TitledStep {
  /** Null until the step has ended. */
  readonly outcome: StepOutcome | null;
  readonly isOpen: boolean;
}

/** The steps of a run in order. The record of an earlier release has only the ids of those that have ended, and the open one. */
export function listRecordedSteps({ steps, notes }: Pick<RunRecord, 'steps' | 'notes'>): RecordedStep[] {
  const [, open, openTitle = ''] = /^(\S+) \((?:\d+ of \d+: )?(.*)\)$/s.exec(notes['open step'] ?? '') ?? [];
  const titles = new Map(NotedSteps.safeParse(tryParseJson(notes[STEPS_NOTE])).data ?? steps.map(({ id }) => [id, id]));
  if (open !== undefined) titles.set(open, openTitle);
  return [...titles].map(([id, title]) => ({
    id,
    title,
    outcome: findOutcome({ steps }, id) ?? null,
    isOpen: id === open,
  }));
}

/**
 * The arguments after `ledgerhold` that continue an open recovery, also without a terminal: its fence was confirmed when
 * it began. `--done` is only for a step that no check can tell.
 */
export function listContinuingArgs(node: string, by: string, { state, notes }: RunRecord): string[] {
  const done = state === 'running' ? undefined : notes['open step done'];
  const workflow = isExecutionArn(by) ? ['--workflow'] : [];
  return ['restore', 'run', '--node', node, ...workflow, ...(done === undefined ? [] : ['--done', done]), '--fenced'];
}

/** Says where an open recovery is, and how it goes on. */
export function describeOpenRun(node: string, by: string, run: RunRecord) {
  const { nodes, startedAt, state, steps, notes } = run;
  const last = steps.at(-1)?.id;
  const step = notes['open step'];
  const place =
    step === undefined ? (last === undefined ? 'at its first step' : `after step ${last}`) : `at step ${step}`;
  const text = `the recovery of ${nodes.join(', ')} by ${by} is open since ${startedAt}, and ${state === 'running' ? 'is' : 'waits'} ${place}`;
  const args = listContinuingArgs(node, by, run);
  const ifStopped = args.includes('--done') ? 'When that is done, continue' : 'Continue';
  const lead = state === 'running' ? 'If its command no longer runs, continue' : ifStopped;
  const next = `${lead} it with \`ledgerhold ${args.join(' ')}\``;
  return { text, remedy: `${next}, or add --abandon to give it up.` };
}
