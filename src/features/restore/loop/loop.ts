import { toInstant } from '#core/names.ts';
import { closeOpenStep, readCheckpoint } from '#core/restore/checkpoint.ts';
import {
  COMMANDS_STATE,
  DONE_BY_HAND,
  DUE_AGAIN,
  type LoopCheckpoint,
  SHOWN_FAILURE,
} from '#core/restore/notes/loop.ts';
import type { Command } from '#core/restore/plan.ts';
import { findOutcome, type RunRecord, type StepOutcome } from '#core/restore/run-record.ts';
import type { ListedStep, StepCheck } from '#core/restore/steps.ts';
import { byHand, notDone, toListedStep } from '#core/restore/steps.ts';
import { yieldIfDue } from '../../shared/system/invocation.ts';
import type { Recovery, Run, RunCondition, Step } from '../contracts/recovery.ts';
import type { Journal } from '../records/journal.ts';
import { StepLeftToPerson } from '../shared/run-errors.ts';
import { findObstacle, selectFailedConditions, type Watch } from './conditions.ts';
import { endStep, type PendingStep, type StepEnd, type TurnResult } from './result.ts';
import { checkStep, type WaitOptions, waitForStep } from './wait.ts';
import { runWatched } from './watched-action.ts';

type Place = { readonly step: ListedStep; readonly number: number; readonly of: number };

export type StepEvent = Place &
  (
    | { readonly type: 'acting' }
    | {
        readonly type: 'waiting';
        readonly detail: string | undefined;
        readonly isFirst: boolean;
        readonly isConditional: boolean;
      }
    | { readonly type: 'ended'; readonly how: StepEnd; readonly milliseconds: number }
  );

export interface LoopOptions extends WaitOptions {
  readonly skip?: readonly string[] | undefined;
  /** How long the node must stay up before it counts as recovered. */
  readonly staySeconds?: number | undefined;
  /** This process has just done the recorded steps, for a plan that was replaced. */
  readonly isUninterrupted?: boolean;
  /** The next step begins when this has resolved for the end of the one before. */
  readonly onStep?: (event: StepEvent) => unknown;
}

/** A forked Canton participant crashes 7 to 10 seconds after it looks healthy. */
const DEFAULT_STAY_SECONDS = 10;

/** One look at one step, and at most one act. */
interface Turn extends Watch, Pick<LoopOptions, 'skip'> {
  readonly journal: Journal;
  readonly onAct: () => void;
}

/** The number of steps up to the last one with conditions that the run has done. */
export const countPassedSteps = (steps: readonly Step[], record: Pick<RunRecord, 'steps'>): number =>
  steps.findLastIndex(({ id, requires }) => requires !== undefined && findOutcome(record, id) !== undefined) + 1;

/**
 * Takes the first step that is left or due again, and gives it a turn, until none is left. A turn ends the step, sends
 * the run back to earlier ones, or stops it. Resolves to the step at which it has stopped, or to undefined at the end.
 * In the workflow, it rejects with `Yielded` when the invocation's time is up.
 */
export async function runSteps(
  { steps, preconditions = [] }: Pick<Recovery, 'steps' | 'preconditions'>,
  run: Run,
  journal: Journal,
  options: LoopOptions,
): Promise<PendingStep | undefined> {
  const { clock, signal, invocation } = run.ctx;
  const checkpoint = invocation?.checkpoint ?? readCheckpoint();
  if (options.isUninterrupted === true) checkpoint.recent = journal.record.steps.map(({ id }) => id);
  const openTurn = createTurns(run, journal, checkpoint, options);
  const passed = steps.slice(0, countPassedSteps(steps, journal.record));
  const firstChange = passed.length === 0 ? steps.find(({ phase }) => phase !== 'check') : undefined;
  const isLeft = ({ id }: Step): boolean => !checkpoint.ended.includes(id);

  const takeTurn = async (step: Step, turn: Turn): Promise<TurnResult> => {
    if (passed.includes(step) && !run.notes.has(DUE_AGAIN, step.id)) return endStep('earlier');
    if (step !== firstChange || !isLeft(step)) return runStep(step, turn);
    // Nothing has changed yet, so an outage is not worth a wait.
    return (await findObstacle(preconditions, { ...turn, timeoutSeconds: 0, isUnbegun: true })) ?? runStep(step, turn);
  };

  for (;;) {
    signal.throwIfAborted();
    const next = steps.find((each) => isLeft(each) || run.notes.has(DUE_AGAIN, each.id));
    const step = next ?? steps.at(-1);
    if (step === undefined) return undefined;

    const place = { step: toListedStep(step), number: steps.indexOf(step) + 1, of: steps.length };
    const turn = openTurn(place);
    const startedAt = clock.now().getTime();
    // When no step is left, the conditions of the last one must still hold.
    const result = await (next === undefined ? findObstacle(step.requires ?? [], turn) : takeTurn(step, turn));

    switch (result?.kind) {
      case undefined:
        return undefined;
      case 'stop':
        return result.pending;
      case 'hand-over':
        return { ...notDone(), step: leaveToPerson(step, [result.direction]) };
      case 'go-back':
        await goBack(result.to, steps, turn);
        break;
      case 'ended': {
        const { how } = result;
        checkpoint.ended.push(step.id);
        closeOpenStep(checkpoint);
        noteStandIn(step, turn);
        if (how !== 'earlier') await recordStep(step, how, turn);
        await options.onStep?.({ ...place, type: 'ended', how, milliseconds: clock.now().getTime() - startedAt });
        if (how !== 'earlier') yieldIfDue(run.ctx);
      }
    }
  }
}

const isCommandStep = (step: Step, id: string): boolean => step.id === id && step.action === 'commands';

const leaveToPerson = (step: Step, directions: readonly Command[]): Step => ({ ...step, action: 'person', directions });

/** The turns of one runner share what it has seen of the conditions. */
function createTurns(run: Run, journal: Journal, checkpoint: LoopCheckpoint, options: LoopOptions) {
  const { record } = journal;
  const { onStep, staySeconds = DEFAULT_STAY_SECONDS } = options;
  const shared = { ...options, run, journal, record, staySeconds, checkpoint };
  return (place: Place): Turn => ({
    ...shared,
    done: options.done?.filter((id) => !checkpoint.unconfirmed.includes(id)),
    onAct: () => onStep?.({ ...place, type: 'acting' }),
    onWait: (step, detail, isFirst) => {
      if (step.action === 'person') checkpoint.recent = [];
      const isConditional = step.isConditional === true;
      onStep?.({ ...place, step: toListedStep(step), type: 'waiting', detail, isFirst, isConditional });
    },
  });
}

/** The later steps must know that a person has done this one another way. A word about a failed read does not say so. */
function noteStandIn({ id, action }: Step, { run, done }: Turn): void {
  const isStandIn = action === 'commands' && done?.includes(id) === true && !run.notes.has(SHOWN_FAILURE, id);
  if (isStandIn) run.notes.set(DONE_BY_HAND, id, true);
}

async function recordStep({ id }: Step, how: StepOutcome, { run, journal, record, checkpoint }: Turn): Promise<void> {
  run.notes.delete(DUE_AGAIN, id);
  checkpoint.recent.push(id);
  const at = toInstant(run.ctx.clock.now());
  await journal.save({ steps: [...record.steps.filter((each) => each.id !== id), { id, how, at }] });
}

/** Makes steps due again. One that the run has not reached, or that a person has skipped, stays as it is. */
async function goBack(ids: readonly string[], steps: readonly Step[], turn: Turn): Promise<void> {
  const { run, journal, record, checkpoint } = turn;
  // A person's word was about the last time. Whoever stands in for a command goes on doing so.
  checkpoint.unconfirmed.push(...ids.filter((id) => !steps.some((each) => isCommandStep(each, id))));
  closeOpenStep(checkpoint);

  for (const id of ids) run.notes.delete(COMMANDS_STATE, id);
  for (const id of ids.filter((each) => (findOutcome(record, each) ?? 'skipped') !== 'skipped')) {
    run.notes.set(DUE_AGAIN, id, true);
    checkpoint.recent.push(id);
  }
  await journal.save();
}

/** Looks whether the step is done, then whether its conditions hold. Only then it acts, or waits for whoever does. */
async function runStep(step: Step, turn: Turn): Promise<TurnResult> {
  const { run, checkpoint } = turn;
  // An earlier invocation has yielded or died within this step.
  if (checkpoint.action?.hasSucceeded === true) return waitForEffect(step, turn);
  if (checkpoint.action !== undefined && typeof step.action === 'function') return continueAction(step, turn);

  const earlier = findValidOutcome(step, turn);
  if (earlier === 'skipped') return endStep('earlier');
  if (turn.skip?.includes(step.id) === true) return endStep('skipped');

  const acts = isOurAction(step, turn);
  const mustAct = acts && step.alwaysActs === true && earlier === undefined;
  const before = mustAct ? notDone() : await checkStep(step, run);
  if (earlier === 'confirmed' && before.unread !== undefined) return endStep('earlier');
  // The run does not wait a second time for a step that it has continued without.
  const isUndone = before.state === 'not-done' && !isOptionalWait(step);
  if (earlier !== undefined && !isUndone) return endStep('earlier');
  if (before.state === 'done') return endStep('seen');

  return acts ? actIfSafe(step, turn) : waitForOthers(step, before, turn);
}

const isOptionalWait = ({ timeLimit }: Step): boolean =>
  timeLimit?.state === 'not-done' && timeLimit.onTimeout === 'continue';

/** The recorded outcome, unless the step is due again, or is a check of ours, which every runner repeats. */
function findValidOutcome({ id, phase, action }: Step, { run, journal }: Turn): StepOutcome | undefined {
  const isRepeated = run.notes.has(DUE_AGAIN, id) || (phase === 'check' && typeof action === 'function');
  return isRepeated ? undefined : findOutcome(journal.record, id);
}

/** A person can stand in for a command, but not for our own checks and records. */
const isOurAction = ({ id, action }: Step, { done }: Turn): boolean =>
  typeof action === 'function' || (action === 'commands' && done?.includes(id) !== true);

const listConditions = ({ requires = [], watches = [] }: Step): RunCondition[] => [...requires, ...watches];

async function actIfSafe(step: Step, turn: Turn): Promise<TurnResult> {
  const obstacle = await findObstacle(listConditions(step), turn);
  if (obstacle?.kind !== 'hand-over') return obstacle ?? runAction(step, turn);

  return handOver(step, obstacle.direction, turn);
}

const handOver = (step: Step, reason: Command, turn: Turn): Promise<TurnResult> =>
  runStep(leaveToPerson(step, [reason, ...(step.directions ?? [])]), turn);

async function continueAction(step: Step, turn: Turn): Promise<TurnResult> {
  const failed = await selectFailedConditions(listConditions(step), turn);
  return (await findObstacle(failed, turn)) ?? runAction(step, turn);
}

/** For a step that a person does, or that happens by itself. */
async function waitForOthers(step: Step, first: StepCheck, turn: Turn): Promise<TurnResult> {
  // What guards only our own action does not hold a person up.
  const conditions = listConditions(step)
    .filter((each) => each.leavesToPerson !== true)
    .map((each) => ({ ...each, isPartial: false }));
  const look = () => findObstacle(conditions, turn);

  return (await look()) ?? waitForStep(step, first, turn, look);
}

async function runAction(step: Step, turn: Turn): Promise<TurnResult> {
  const { run, journal, checkpoint } = turn;
  const attempts = (checkpoint.action?.attempts ?? 0) + 1;
  checkpoint.action = { attempts, hasSucceeded: false };
  // An invocation acts only after it has written the record.
  await (run.ctx.invocation === undefined ? journal.assertOwn() : journal.save());
  turn.onAct();

  const { action, watches = [] } = step;
  try {
    await runWatched(() => (typeof action === 'function' ? action(run) : runCommands(step, turn)), watches, run);
  } catch (error) {
    if (!(error instanceof StepLeftToPerson) || action !== 'commands') throw error;

    checkpoint.action = undefined;
    return handOver(step, byHand(`do this step yourself, because ${error.message}`, error.remedy), turn);
  }
  checkpoint.action = { attempts, hasSucceeded: true };
  return waitForEffect(step, turn);
}

async function waitForEffect(step: Step, turn: Turn): Promise<TurnResult> {
  if (step.check === undefined) return endStep('ran');

  const { requires = [], watches = [] } = step;
  const watched = [...requires.filter(({ isWatched }) => isWatched === true), ...watches];
  const look = () => findObstacle(watched, turn);

  const first = await checkStep(step, turn.run);
  const obstacle = first.state === 'done' ? undefined : await look();
  const result = obstacle ?? (await waitForStep(step, first, turn, look));
  return result.kind === 'ended' && result.how === 'seen' ? endStep('ran') : result;
}

async function runCommands(
  { id, requires, directions = [] }: Step,
  { run, journal, timeoutSeconds }: Turn,
): Promise<void> {
  run.notes.delete(DONE_BY_HAND, id);
  if (requires !== undefined) {
    run.notes.set(COMMANDS_STATE, id, 'started');
    await journal.save();
  }
  const deadline = performance.now() + 1000 * timeoutSeconds;
  try {
    await run.execute(directions, id);
  } catch (error) {
    // What a command has started outlives its interruption and its time limit.
    if (!run.ctx.signal.aborted && performance.now() < deadline) run.notes.set(COMMANDS_STATE, id, 'failed');
    throw error;
  }
}
