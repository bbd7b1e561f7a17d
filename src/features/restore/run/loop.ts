import { LedgerholdError } from '../../../core/errors.ts';
import { toInstant } from '../../../core/names.ts';
import type { RunRecord, StepOutcome } from '../../../core/restore/run-record.ts';
import type { ListedStep, StepCheck } from '../../../core/restore/steps.ts';
import { byHand, cannotTell, notDone, toListedStep } from '../../../core/restore/steps.ts';
import { pause } from '../../../local/timers.ts';
import { queryWithFallback } from '../../backup/in-progress.ts';
import type { Run, RunState, Step } from '../steps/recovery.ts';
import { RecoveryConflict } from './errors.ts';
import type { Journal } from './journal.ts';

export type StepEvent = { readonly step: ListedStep; readonly number: number; readonly of: number } & (
  | { readonly type: 'acting' }
  | { readonly type: 'waiting'; readonly detail: string | undefined; readonly isFirst: boolean }
  | { readonly type: 'ended'; readonly how: StepOutcome | 'earlier'; readonly milliseconds: number }
);

export interface LoopOptions {
  /** The ids of steps that a person says are done. That counts only where no check says otherwise. */
  readonly done?: readonly string[] | undefined;
  readonly skip?: readonly string[] | undefined;
  /** How long to wait for one step that is not a person's. */
  readonly timeoutSeconds: number;
  /** Asks whether a step is done. Absent without a terminal: then the run stops at a person's step. */
  readonly askDone?: (() => Promise<boolean>) | undefined;
  readonly onStep?: (event: StepEvent) => void;
}

/** The step at which a run has stopped. */
export interface PendingStep extends StepCheck {
  readonly step: Step;
}

/** Carries out the steps that are left, in order. Resolves to undefined when all are done. */
export async function runSteps(
  steps: readonly Step[],
  run: Run,
  journal: Journal,
  options: LoopOptions,
): Promise<PendingStep | undefined> {
  const { clock, signal } = run.ctx;
  const passed = await countPassedSteps(steps, run, journal.record);
  for (const [at, step] of steps.entries()) {
    signal.throwIfAborted();
    const place = { step: toListedStep(step), number: at + 1, of: steps.length };
    const startedAt = clock.now().getTime();
    const how = at < passed ? 'earlier' : await runStep(step, run, journal, options, place);
    if (typeof how === 'object') return { step, ...how };
    if (how !== 'earlier') {
      const now = toInstant(clock.now());
      await journal.save({
        steps: [...journal.record.steps.filter(({ id }) => id !== step.id), { id: step.id, how, at: now }],
      });
    }
    options.onStep?.({ ...place, type: 'ended', how, milliseconds: clock.now().getTime() - startedAt });
  }
  return undefined;
}

/** The number of steps up to the last milestone. Refuses if one was undone: doing it again could replace newer data. */
async function countPassedSteps(steps: readonly Step[], run: RunState, record: RunRecord): Promise<number> {
  let passed = 0;
  for (const [at, step] of steps.entries()) {
    const how = record.steps.find(({ id }) => id === step.id)?.how;
    if (step.isMilestone !== true || how === undefined) continue;
    const { answer } = await queryWithFallback(async () => step.check?.(run), undefined);
    if (answer?.state === 'not-done' && how !== 'skipped')
      throw new RecoveryConflict(
        `the step “${step.title}” of the unfinished recovery was undone${answer.detail === undefined ? '' : `: ${answer.detail}`}`,
      );
    passed = at + 1;
  }
  return passed;
}

export async function checkStep({ check }: Step, run: RunState): Promise<StepCheck> {
  try {
    return (await check?.(run)) ?? cannotTell();
  } catch (error) {
    if (!(error instanceof LedgerholdError) || !['external', 'unknown'].includes(error.kind)) throw error;
    return error.kind === 'external' ? notDone(error.message) : cannotTell(error.message);
  }
}

type Place = Pick<StepEvent, 'step' | 'number' | 'of'>;

async function runStep(
  step: Step,
  run: Run,
  journal: Journal,
  options: LoopOptions,
  place: Place,
): Promise<StepOutcome | 'earlier' | StepCheck | PendingStep> {
  const { id, action } = step;
  const earlier = step.isRepeated === true ? undefined : journal.record.steps.find((each) => each.id === id)?.how;
  if (earlier === 'skipped') return 'earlier';
  if (options.skip?.includes(id) === true) return 'skipped';
  const isConfirmed = options.done?.includes(id) === true;
  // A person can stand in for a command, but not for our own checks and records.
  const acts = typeof action === 'function' || (action === 'commands' && !isConfirmed);
  const before = acts && step.alwaysActs === true && earlier === undefined ? notDone() : await checkStep(step, run);
  if (earlier !== undefined && before.state !== 'not-done') return 'earlier';
  if (before.state === 'done') return 'seen';
  if (!acts) return waitForStep(step, run, before, options, place);
  if (step.isBegun !== undefined && (getRanNote(step) in run.notes || (await step.isBegun(run)))) {
    const own: Step = { ...step, action: 'person', directions: [BEGUN, ...(step.directions ?? [])] };
    const seen = await waitForStep(own, run, before, options, { ...place, step: toListedStep(own) });
    return typeof seen === 'object' ? { ...seen, step: own } : seen;
  }
  await journal.assertOwn();
  options.onStep?.({ ...place, type: 'acting' });
  await (typeof action === 'function' ? action(run) : runCommands(step, run, journal));
  const after =
    step.check === undefined ? 'seen' : await waitForStep(step, run, await checkStep(step, run), options, place);
  return after === 'seen' ? 'ran' : after;
}

const BEGUN = byHand(
  'wait if it is still starting, or else start what does not run',
  'it was started before, so its command could start a second copy',
);

const getRanNote = ({ id }: Step): string => `ran ${id}`;

async function runCommands(step: Step, run: Run, journal: Journal): Promise<void> {
  if (step.isBegun !== undefined) {
    run.notes[getRanNote(step)] = 'yes';
    await journal.save();
  }
  try {
    await run.execute(step.directions ?? [], step.id);
  } catch (error) {
    if (!run.ctx.signal.aborted) Reflect.deleteProperty(run.notes, getRanNote(step));
    throw error;
  }
}

/** Polls start quickly, for a node that is up at once, and slow down to this. */
const MAX_POLL_SECONDS = 2;

async function waitForStep(
  step: Step,
  run: RunState,
  first: StepCheck,
  options: LoopOptions,
  place: Place,
): Promise<StepOutcome | StepCheck> {
  const { askDone, onStep, timeoutSeconds } = options;
  const personSeconds = askDone === undefined ? 0 : Number.POSITIVE_INFINITY;
  const deadline = performance.now() + 1000 * (step.action === 'person' ? personSeconds : timeoutSeconds);
  let shown: StepCheck | undefined;
  for (let seen = first, seconds = 0.1; seen.state !== 'done'; seen = await checkStep(step, run)) {
    const isUnknown = seen.state === 'unknown';
    if (isUnknown && options.done?.includes(step.id) === true) return 'confirmed';
    if (isUnknown ? askDone === undefined : performance.now() >= deadline) return seen;
    if (shown === undefined || shown.detail !== seen.detail)
      onStep?.({ ...place, type: 'waiting', detail: seen.detail, isFirst: shown === undefined });
    shown = seen;
    if (isUnknown) return (await askDone?.()) === true ? 'confirmed' : seen;
    await pause(seconds, run.ctx.signal);
    seconds = Math.min(seconds * 2, MAX_POLL_SECONDS);
  }
  return 'seen';
}
