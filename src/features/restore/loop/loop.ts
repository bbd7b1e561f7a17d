import { toInstant } from '../../../core/names.ts';
import { closeOpenStep, readCheckpoint } from '../../../core/restore/checkpoint.ts';
import { COMMANDS_STATE, DUE_AGAIN, type LoopCheckpoint } from '../../../core/restore/notes/loop.ts';
import { findOutcome, type RunRecord, type StepOutcome } from '../../../core/restore/run-record.ts';
import type { ListedStep } from '../../../core/restore/steps.ts';
import { notDone, toListedStep } from '../../../core/restore/steps.ts';
import { yieldIfDue } from '../../shared/system/invocation.ts';
import type { Recovery, Run, Step } from '../contracts/recovery.ts';
import type { Journal } from '../records/journal.ts';
import { findObstacle, type Obstacle, selectFailedConditions, type Watch } from './conditions.ts';
import { checkStep, type PendingStep, type WaitOptions, waitForStep } from './wait.ts';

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
    | { readonly type: 'ended'; readonly how: StepOutcome | 'earlier'; readonly milliseconds: number }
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
  readonly run: Run;
  readonly journal: Journal;
  readonly onAct: () => void;
}

/** `earlier`: the record has the step already. */
type TurnResult = { readonly kind: 'ended'; readonly how: StepOutcome | 'earlier' } | Obstacle;

const endStep = (how: StepOutcome | 'earlier'): TurnResult => ({ kind: 'ended', how });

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
    return (await findObstacle(preconditions, { ...turn, timeoutSeconds: 0 })) ?? runStep(step, turn);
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
        return { ...notDone(), step: { ...step, action: 'person', directions: [result.direction] } };
      case 'go-back':
        // A person's word was about the last time. Whoever stands in for a command goes on doing so.
        checkpoint.unconfirmed.push(...result.to.filter((id) => !steps.some((each) => isCommandStep(each, id))));
        closeOpenStep(checkpoint);
        await markDueAgain(result.to, turn);
        break;
      case 'ended': {
        const { how } = result;
        checkpoint.ended.push(step.id);
        closeOpenStep(checkpoint);
        if (how !== 'earlier') await recordStep(step, how, turn);
        await options.onStep?.({ ...place, type: 'ended', how, milliseconds: clock.now().getTime() - startedAt });
        if (how !== 'earlier') yieldIfDue(run.ctx);
      }
    }
  }
}

const isCommandStep = (step: Step, id: string): boolean => step.id === id && step.action === 'commands';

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

async function recordStep({ id }: Step, how: StepOutcome, { run, journal, record, checkpoint }: Turn): Promise<void> {
  run.notes.delete(DUE_AGAIN, id);
  checkpoint.recent.push(id);
  const at = toInstant(run.ctx.clock.now());
  await journal.save({ steps: [...record.steps.filter((each) => each.id !== id), { id, how, at }] });
}

/** A step that the run has not reached, or that a person has skipped, stays as it is. */
async function markDueAgain(ids: readonly string[], { run, journal, record, checkpoint }: Turn): Promise<void> {
  for (const id of ids) run.notes.delete(COMMANDS_STATE, id);
  for (const id of ids.filter((each) => (findOutcome(record, each) ?? 'skipped') !== 'skipped')) {
    run.notes.set(DUE_AGAIN, id, true);
    checkpoint.recent.push(id);
  }
  await journal.save();
}

/** Looks whether the step is done, then whether its conditions hold. Only then it acts, or waits for whoever does. */
async function runStep(step: Step, turn: Turn): Promise<TurnResult> {
  const { id, action, requires = [] } = step;
  const { run, journal, checkpoint } = turn;
  // An earlier invocation has yielded or died within this step.
  if (checkpoint.action?.hasSucceeded === true) return waitForEffect(step, turn);
  if (checkpoint.action !== undefined && typeof action === 'function')
    return (await findObstacle(await selectFailedConditions(requires, turn), turn)) ?? runAction(step, turn);

  const isAgain = run.notes.has(DUE_AGAIN, id) || (step.phase === 'check' && typeof action === 'function');
  const earlier = isAgain ? undefined : findOutcome(journal.record, id);
  if (earlier === 'skipped') return endStep('earlier');
  if (turn.skip?.includes(id) === true) return endStep('skipped');
  // A person can stand in for a command, but not for our own checks and records.
  const acts = typeof action === 'function' || (action === 'commands' && turn.done?.includes(id) !== true);
  const before = acts && step.alwaysActs === true && earlier === undefined ? notDone() : await checkStep(step, run);
  if (earlier !== undefined && before.state !== 'not-done') return endStep('earlier');
  if (before.state === 'done') return endStep('seen');

  // What guards only our own action does not hold a person up.
  const conditions = acts
    ? requires
    : requires.filter((each) => each.leavesToPerson !== true).map((each) => ({ ...each, isPartial: false }));
  const look = () => findObstacle(conditions, turn);
  const obstacle = await look();
  if (obstacle?.kind === 'hand-over')
    return runStep({ ...step, action: 'person', directions: [obstacle.direction, ...(step.directions ?? [])] }, turn);
  if (obstacle !== undefined) return obstacle;
  return acts ? runAction(step, turn) : toTurnResult(await waitForStep(step, before, turn, look));
}

async function runAction(step: Step, turn: Turn): Promise<TurnResult> {
  const { run, journal, checkpoint } = turn;
  const attempts = (checkpoint.action?.attempts ?? 0) + 1;
  checkpoint.action = { attempts, hasSucceeded: false };
  // An invocation acts only after it has written the record.
  await (run.ctx.invocation === undefined ? journal.assertOwn() : journal.save());
  turn.onAct();
  await (typeof step.action === 'function' ? step.action(run) : runCommands(step, turn));
  checkpoint.action = { attempts, hasSucceeded: true };
  return waitForEffect(step, turn);
}

async function waitForEffect(step: Step, turn: Turn): Promise<TurnResult> {
  const { run } = turn;
  const after = step.check === undefined ? 'seen' : await waitForStep(step, await checkStep(step, run), turn);
  return toTurnResult(after === 'seen' ? 'ran' : after);
}

const toTurnResult = (end: StepOutcome | PendingStep | Obstacle): TurnResult =>
  typeof end === 'string' ? endStep(end) : 'kind' in end ? end : { kind: 'stop', pending: end };

async function runCommands(
  { id, requires, directions = [] }: Step,
  { run, journal, timeoutSeconds }: Turn,
): Promise<void> {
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
