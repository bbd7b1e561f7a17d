import { LedgerholdError } from '#core/errors.ts';
import { SHOWN_FAILURE } from '#core/restore/notes/loop.ts';
import { DEADLINE_MS, LAST_PROGRESS } from '#core/restore/notes/step-memory.ts';
import type { StepCheck } from '#core/restore/steps.ts';
import { cannotTell, notDone } from '#core/restore/steps.ts';
import { pause } from '#local/timers.ts';
import { getStepMemory, yieldIfDue } from '../../shared/system/invocation.ts';
import type { RunState, Step } from '../contracts/recovery.ts';
import { digestText } from '../shared/confirmations.ts';
import { isMisconfigured, isUnread } from '../shared/unread.ts';
import { endStep, type Obstacle, stopAt, type TurnResult } from './result.ts';

export interface WaitOptions {
  /** The ids of steps that a person says are done. That counts only where no check says otherwise. */
  readonly done?: readonly string[] | undefined;
  /** How long to wait for one step that is not a person's. */
  readonly timeoutSeconds: number;
  /** Asks whether a step is done. Absent without a terminal: then the run stops at a person's step. */
  readonly askDone?: (() => Promise<boolean>) | undefined;
}

export interface Waiter extends WaitOptions {
  readonly run: RunState;
  readonly onWait: (step: Step, detail: string | undefined, isFirst: boolean) => void;
}

/** `isOutage`: what the check asks has not answered. */
export async function readCheck(check: Step['check'], run: RunState): Promise<[StepCheck, isOutage: boolean]> {
  try {
    const seen = (await check?.(run)) ?? cannotTell();
    return [seen, seen.unread !== undefined];
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    if (isUnread(error)) return [{ ...notDone(error.message), unread: error }, true];
    if (!['external', 'unknown'].includes(error.kind)) throw error;
    return error.kind === 'external' ? [notDone(error.message), true] : [cannotTell(error.message), false];
  }
}

export const checkStep = async ({ check }: Step, run: RunState): Promise<StepCheck> => (await readCheck(check, run))[0];

export const digestDoubt = ({ detail = '' }: StepCheck): string => digestText(detail);

/** How long a failed read may last where waiting seldom helps: at a person's step, or after a wrong password. */
const BRIEF_FAILURE_SECONDS = 15;

/** Polls start quickly, for a node that is up at once, and slow down to this. */
const MAX_POLL_SECONDS = 2;

/** Returns a function that tells whether `limit` milliseconds have passed without progress. */
function startDeadline({ ctx }: RunState, id: string, limit: number): (seen: StepCheck) => boolean {
  const memory = getStepMemory(ctx);
  // A process has a monotonic clock, but invocations share only the wall clock.
  const now = (): number => (ctx.invocation === undefined ? performance.now() : ctx.clock.now().getTime());
  memory.getOrSet(DEADLINE_MS, id, now() + limit);

  return ({ progress }) => {
    if (progress !== undefined && progress !== memory.get(LAST_PROGRESS, id)) {
      memory.set(LAST_PROGRESS, id, progress);
      memory.set(DEADLINE_MS, id, now() + limit);
    }
    return now() >= (memory.get(DEADLINE_MS, id) ?? Number.POSITIVE_INFINITY);
  };
}

/** What ends a wait although its step is not done. `ask`: only a person can tell. */
type WaitEnd = 'stop' | 'continue' | 'ask';

/** Starts the run's time limit for a step. Its own limit starts when its check first has the state that it limits. */
function startLimits(step: Step, waiter: Waiter): (seen: StepCheck) => WaitEnd | undefined {
  const { run, askDone, timeoutSeconds } = waiter;
  const { id, action, timeLimit } = step;
  const personSeconds = askDone === undefined ? 0 : Number.POSITIVE_INFINITY;
  const isOverdue = startDeadline(run, id, 1000 * (action === 'person' ? personSeconds : timeoutSeconds));
  const hasFailureLasted = startFailureLimit(step, waiter);
  let isOwnLimitOver: typeof isOverdue | undefined;

  return (seen) => {
    const hasLasted = hasFailureLasted(seen);
    if (seen.state === timeLimit?.state) {
      isOwnLimitOver ??= startDeadline(run, `${id} ${seen.state}`, 1000 * timeLimit.seconds);
      return isOwnLimitOver(seen) ? timeLimit.onTimeout : undefined;
    }

    if (seen.unread !== undefined) return hasLasted ? 'stop' : undefined;
    if (seen.state === 'unknown') return askDone === undefined ? 'stop' : 'ask';
    return isOverdue(seen) ? 'stop' : undefined;
  };
}

/** Returns a function that tells whether the check has failed for too long on end. */
function startFailureLimit(step: Step, { run, askDone, timeoutSeconds }: Waiter): (seen: StepCheck) => boolean {
  const id = `${step.id} unread`;
  let isOverdue: ((seen: StepCheck) => boolean) | undefined;

  return (seen) => {
    if (seen.unread === undefined) {
      isOverdue = undefined;
      getStepMemory(run.ctx).delete(DEADLINE_MS, id);
      return false;
    }

    const isBrief = isMisconfigured(seen) || (step.action === 'person' && askDone === undefined);
    const seconds = isBrief ? Math.min(timeoutSeconds, BRIEF_FAILURE_SECONDS) : timeoutSeconds;
    isOverdue ??= startDeadline(run, id, 1000 * seconds);
    return isOverdue(seen);
  };
}

/** The next wait for this condition gets the whole time limit again. */
export function clearDeadline({ ctx }: RunState, id: string): void {
  getStepMemory(ctx).delete(DEADLINE_MS, id);
  getStepMemory(ctx).delete(DEADLINE_MS, `${id} unread`);
}

const isConfirmed = ({ id, impliedBy }: Step, done: readonly string[] = []): boolean =>
  done.some((each) => each === id || each === impliedBy);

const isFailureKnown = ({ id }: Step, { unread }: StepCheck, { notes }: RunState): boolean =>
  unread !== undefined && notes.has(SHOWN_FAILURE, id);

function noteFailure({ id }: Step, seen: StepCheck, { notes }: RunState): void {
  if (seen.unread === undefined) notes.delete(SHOWN_FAILURE, id);
  else notes.set(SHOWN_FAILURE, id, digestDoubt(seen));
}

const describeWait = ({ id }: Step, { detail, unread }: StepCheck): string | undefined =>
  unread === undefined
    ? detail
    : `cannot check this: ${detail}. If that lasts, check it yourself, interrupt the run, and add --done ${id}`;

/** Waits until the step is done. `findObstacle` is asked between the polls, and ends the wait if it finds one. */
export async function waitForStep(
  step: Step,
  first: StepCheck,
  waiter: Waiter,
  findObstacle?: () => Promise<Obstacle | undefined>,
): Promise<TurnResult> {
  const { run, done, askDone, onWait } = waiter;
  const findEnd = startLimits(step, waiter);
  // A confirmation that was given in advance does not cover a failure that nobody has seen.
  if (isFailureKnown(step, first, run) && isConfirmed(step, done)) return endStep('confirmed');

  let shown: StepCheck | undefined;
  for (let seen = first, seconds = 0.1; seen.state !== 'done'; seen = await checkStep(step, run)) {
    const obstacle = shown && (await findObstacle?.());
    if (obstacle !== undefined) return obstacle;

    noteFailure(step, seen, run);
    if (seen.state === 'unknown' && isConfirmed(step, done)) return endStep('confirmed');

    const end = findEnd(seen);
    if (end === 'stop') return stopAt(step, seen);
    if (end === 'continue') {
      await step.timeLimit?.noteTimeout?.(run);
      break;
    }

    if (shown === undefined || shown.detail !== seen.detail)
      onWait(step, describeWait(step, seen), shown === undefined);
    shown = seen;
    if (end === 'ask') {
      if ((await askDone?.()) !== true) return stopAt(step, seen);
      return (await findObstacle?.()) ?? endStep('confirmed');
    }

    yieldIfDue(run.ctx);
    await pause(seconds, run.ctx.signal);
    seconds = Math.min(seconds * 2, MAX_POLL_SECONDS);
  }
  run.notes.delete(SHOWN_FAILURE, step.id);
  return endStep('seen');
}
