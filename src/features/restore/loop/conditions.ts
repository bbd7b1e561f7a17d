import { ANSWERED_DOUBT, type LoopCheckpoint } from '../../../core/restore/notes/loop.ts';
import type { Command } from '../../../core/restore/plan.ts';
import { findOutcome, type RunRecord } from '../../../core/restore/run-record.ts';
import { byHand, DONE, type StepCheck } from '../../../core/restore/steps.ts';
import { sha256 } from '../../../io/crypto/digest.ts';
import { pause } from '../../../local/timers.ts';
import type { RunCondition, Step } from '../contracts/recovery.ts';
import { ConditionFailed } from '../shared/run-errors.ts';
import { clearDeadline, type PendingStep, readCheck, type Waiter, waitForStep } from './wait.ts';

/** What one runner knows about the conditions of its run. */
export interface Watch extends Waiter {
  readonly record: RunRecord;
  readonly staySeconds: number;
  readonly checkpoint: LoopCheckpoint;
}

/** Why a step cannot go on: the run must stop, do steps again, or leave this one to a person. */
export type Obstacle =
  | { readonly kind: 'stop'; readonly pending: PendingStep }
  | { readonly kind: 'go-back'; readonly to: readonly string[] }
  | { readonly kind: 'hand-over'; readonly direction: Command };

/** Undefined if a condition holds. */
type Verdict = Obstacle | 'waited' | undefined;

/** A condition that fails a third time has a cause, such as a supervisor or a crash, that a person must remove. */
const MAX_RESTORES = 2;

/** Reads conditions in order. Resolves to undefined if all hold now, and rejects if one cannot be restored. */
export async function findObstacle(conditions: readonly RunCondition[], watch: Watch): Promise<Obstacle | undefined> {
  for (const condition of conditions) {
    const found = await judgeCondition(condition, watch);
    // Time has passed, so what was read before is old.
    if (found === 'waited') return findObstacle(conditions, watch);
    if (found !== undefined) return found;
  }
  const unwatched = conditions.filter((each) => each.mustLast === true && !watch.checkpoint.lasting.includes(each.id));
  return unwatched.length === 0
    ? undefined
    : ((await watchConditions(unwatched, watch)) ?? findObstacle(conditions, watch));
}

/** The conditions that certainly fail. An action in progress may itself keep others from being read, as a rename does. */
export async function selectFailedConditions(
  conditions: readonly RunCondition[],
  { run }: Watch,
): Promise<RunCondition[]> {
  const failed: RunCondition[] = [];
  for (const condition of conditions) {
    const [seen, isOutage] = await readCheck(condition.read, run);
    if (seen.state === 'not-done' && !isOutage) failed.push(condition);
  }
  return failed;
}

async function watchConditions(conditions: readonly RunCondition[], watch: Watch): Promise<Obstacle | undefined> {
  const { run, staySeconds, checkpoint } = watch;
  const titles = conditions.map(({ title }) => title).join(', and ');
  if (staySeconds > 0) run.ctx.report({ type: 'progress', message: `Watching for ${staySeconds} s that ${titles}` });
  for (let left = staySeconds; left > 0; left -= 1) {
    await pause(Math.min(left, 1), run.ctx.signal);
    for (const condition of conditions) {
      const found = await judgeCondition(condition, watch);
      if (found !== undefined) return found === 'waited' ? undefined : found;
    }
  }
  for (const { id } of conditions) checkpoint.lasting.push(id);
  return undefined;
}

const findAnswer = ({ answeredBy }: RunCondition, { record }: Watch) =>
  answeredBy === undefined ? undefined : findOutcome(record, answeredBy);

async function judgeCondition(condition: RunCondition, watch: Watch): Promise<Verdict> {
  const { id, restoredBy = [] } = condition;
  const { record, checkpoint } = watch;
  const { recent, restored } = checkpoint;
  const isSkipped = findAnswer(condition, watch) === 'skipped';
  if (isSkipped && condition.mustLast !== true) return undefined;
  if (
    condition.isPartial === true &&
    restoredBy.some((each) => findOutcome(record, each) === 'ran' && !recent.includes(each))
  )
    return { kind: 'go-back', to: restoredBy };
  const [seen, isOutage] = await readCheck(condition.read, watch.run);
  // What a person has said of an earlier doubt does not cover the next.
  if (seen.state !== 'unknown' && watch.run.notes.get(ANSWERED_DOUBT, id)) watch.run.notes.set(ANSWERED_DOUBT, id, '');
  if (seen.state === 'done') {
    clearDeadline(watch.run, id);
    return undefined;
  }
  if (seen.state === 'unknown') return askPerson(condition, seen, watch);
  checkpoint.lasting = checkpoint.lasting.filter((each) => each !== id);
  if (isSkipped) return waitForSkippedWork(condition, seen, watch);
  if (condition.leavesToPerson === true)
    return { kind: 'hand-over', direction: byHand(condition.remedy, seen.detail ?? condition.title) };
  if ((restoredBy.length === 0 && isOutage) || (seen.isPassing === true && watch.timeoutSeconds > 0))
    return waitOutOutage(condition, seen, watch);
  if (restoredBy.length === 0 || restored.filter((each) => each === id).length >= MAX_RESTORES) {
    await condition.contain?.(watch.run);
    throw new ConditionFailed(condition, seen.detail);
  }
  restored.push(id);
  watch.run.ctx.report({
    type: 'warning',
    message: `going back to make sure that ${condition.title}: ${seen.detail ?? 'it does not hold'}`,
  });
  return { kind: 'go-back', to: restoredBy };
}

const toStep = ({ id, title }: RunCondition, action: 'person' | 'wait'): Step => ({
  id,
  title: `Make sure that ${title}`,
  action,
});

/** A person's word counts for as long as the same thing cannot be read. */
async function askPerson(condition: RunCondition, seen: StepCheck, watch: Watch): Promise<Verdict> {
  const { notes } = watch.run;
  const answered = notes.get(ANSWERED_DOUBT, condition.id);
  // Notes are not encrypted, and a detail can quote a command.
  const doubt = sha256(Buffer.from(seen.detail ?? '')).slice(0, 16);
  const isAnswered = answered === undefined ? findAnswer(condition, watch) === 'confirmed' : answered === doubt;
  if (
    isAnswered ||
    watch.done?.some((id) => [condition.id, condition.answeredBy, condition.obscuredBy].includes(id)) === true
  ) {
    notes.set(ANSWERED_DOUBT, condition.id, doubt);
    return undefined;
  }
  const end = await waitOrStop(toStep(condition, 'person'), seen, watch);
  if (end === 'waited') notes.set(ANSWERED_DOUBT, condition.id, doubt);
  return end;
}

async function waitOutOutage(condition: RunCondition, first: StepCheck, watch: Watch): Promise<Verdict> {
  const check = async () => {
    const [seen, isOutage] = await readCheck(condition.read, watch.run);
    return isOutage || seen.isPassing === true ? seen : DONE;
  };
  return waitOrStop({ ...toStep(condition, 'wait'), check }, first, watch);
}

/** A skip takes the work from the run, but the recovery does not end without it. */
async function waitForSkippedWork(condition: RunCondition, seen: StepCheck, watch: Watch): Promise<Verdict> {
  const { answeredBy, read } = condition;
  const directions = [
    byHand(
      `do the skipped step ${answeredBy} yourself`,
      `if you do it outside the deployment, add --done ${answeredBy}`,
    ),
  ];
  return waitOrStop({ ...toStep(condition, 'person'), directions, check: read }, seen, watch);
}

async function waitOrStop(step: Step, first: StepCheck, watch: Watch): Promise<Verdict> {
  const end = await waitForStep(step, first, watch);
  return typeof end === 'object' ? { kind: 'stop', pending: end } : 'waited';
}
