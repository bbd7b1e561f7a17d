import { ANSWERED_DOUBT, type LoopCheckpoint, SHOWN_FAILURE } from '#core/restore/notes/loop.ts';
import { findOutcome, type RunRecord } from '#core/restore/run-record.ts';
import { byHand, DONE, type StepCheck } from '#core/restore/steps.ts';
import { pause } from '#local/timers.ts';
import type { Run, RunCondition, Step } from '../contracts/recovery.ts';
import { ConditionFailed } from '../shared/run-errors.ts';
import { assertLoginWorks } from '../shared/unread.ts';
import type { Obstacle, TurnResult } from './result.ts';
import { clearDeadline, digestDoubt, readCheck, type Waiter, waitForStep } from './wait.ts';

/** What one runner knows about the conditions of its run. */
export interface Watch extends Waiter {
  readonly run: Run;
  readonly record: RunRecord;
  readonly staySeconds: number;
  readonly checkpoint: LoopCheckpoint;
  /** The conditions are those before the first change. */
  readonly isUnbegun?: boolean;
}

/** A condition that fails a third time has a cause, such as a supervisor or a crash, that a person must remove. */
const MAX_RESTORES = 2;

/** Reads conditions in order. Resolves to undefined if all hold now, and rejects if one cannot be restored. */
export async function findObstacle(conditions: readonly RunCondition[], watch: Watch): Promise<Obstacle | undefined> {
  for (const condition of conditions) {
    const found = await judgeCondition(condition, watch);
    // Time has passed, so what was read before is old.
    if (found?.kind === 'ended') return findObstacle(conditions, watch);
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
      if (found !== undefined) return found.kind === 'ended' ? undefined : found;
    }
  }
  for (const { id } of conditions) checkpoint.lasting.push(id);
  return undefined;
}

const findAnswer = ({ answeredBy }: RunCondition, { record }: Watch) =>
  answeredBy === undefined ? undefined : findOutcome(record, answeredBy);

/** Resolves to undefined if the condition holds, and to `ended` if the run has waited for it or for a person's answer. */
async function judgeCondition(condition: RunCondition, watch: Watch): Promise<TurnResult | undefined> {
  const { id, restoredBy = [] } = condition;
  const { run, checkpoint } = watch;
  const isSkipped = findAnswer(condition, watch) === 'skipped';
  if (isSkipped && condition.mustLast !== true) return undefined;
  if (condition.isPartial === true && restoredBy.some((step) => hasRunLongAgo(step, watch)))
    return { kind: 'go-back', to: restoredBy };

  const [seen, isOutage] = await readCheck(condition.read, run);
  if (seen.state === 'unknown') return askPerson(condition, seen, watch);

  // A node that does not answer is down, which its steps mend. Any other outage leaves the condition open.
  if (
    seen.unread !== undefined ||
    (isOutage && restoredBy.length === 0 && condition.leavesToPerson !== true && !isSkipped)
  )
    return waitForFacts(condition, seen, watch);

  run.notes.delete(SHOWN_FAILURE, condition.answeredBy ?? id);
  // What a person has said of an earlier doubt does not cover the next.
  if (run.notes.get(ANSWERED_DOUBT, id)) run.notes.set(ANSWERED_DOUBT, id, '');
  if (seen.state === 'done') {
    clearDeadline(run, id);
    return undefined;
  }

  checkpoint.lasting = checkpoint.lasting.filter((each) => each !== id);
  if (isSkipped) return waitForSkippedWork(condition, seen, watch);
  if (condition.leavesToPerson === true)
    return { kind: 'hand-over', direction: byHand(condition.remedy, seen.detail ?? condition.title) };

  const mayEndByItself = seen.isPassing === true && watch.timeoutSeconds > 0;
  return mayEndByItself ? waitOutOutage(condition, seen, watch) : goBackOrRefuse(condition, seen, watch);
}

/** Whether our action for the step ran before an interruption, or before a wait for a person. */
const hasRunLongAgo = (step: string, { record, checkpoint }: Watch): boolean =>
  findOutcome(record, step) === 'ran' && !checkpoint.recent.includes(step);

/** Sends the run back to the steps that restore a failed condition. Rejects if there are none, or they did not help. */
async function goBackOrRefuse(condition: RunCondition, seen: StepCheck, { run, checkpoint }: Watch): Promise<Obstacle> {
  const { id, title, restoredBy = [], maxRestores = MAX_RESTORES } = condition;
  const restores = checkpoint.restored.filter((each) => each === id).length;
  if (restoredBy.length === 0 || restores >= maxRestores) {
    const contained = await condition.contain?.(run);
    const remedy = typeof contained === 'string' ? `${contained} ${condition.remedy}` : condition.remedy;
    throw new ConditionFailed({ title, remedy }, seen.detail);
  }

  checkpoint.restored.push(id);
  run.ctx.report({
    type: 'warning',
    message: `going back to make sure that ${title}: ${seen.detail ?? 'it does not hold'}`,
  });
  return { kind: 'go-back', to: restoredBy };
}

const toStep = ({ id, title }: RunCondition, action: 'person' | 'wait'): Step => ({
  id,
  title: `Make sure that ${title}`,
  action,
});

/** A person's word counts for as long as the same thing cannot be read. */
async function askPerson(condition: RunCondition, seen: StepCheck, watch: Watch): Promise<TurnResult | undefined> {
  const { notes } = watch.run;
  const answered = notes.get(ANSWERED_DOUBT, condition.id);
  const doubt = digestDoubt(seen);
  const isAnswered = answered === undefined ? findAnswer(condition, watch) === 'confirmed' : answered === doubt;
  if (
    isAnswered ||
    watch.done?.some((id) => [condition.id, condition.answeredBy, condition.obscuredBy].includes(id)) === true
  ) {
    notes.set(ANSWERED_DOUBT, condition.id, doubt);
    return undefined;
  }

  const result = await waitForStep(toStep(condition, 'person'), seen, watch);
  if (result.kind === 'ended') notes.set(ANSWERED_DOUBT, condition.id, doubt);
  return result;
}

/**
 * A condition that could not be read neither holds nor fails. Only a person's word about this failure stands in for it:
 * `--done` with the condition's own id, or the confirmation of a step whose check has failed in the same way.
 */
async function waitForFacts(condition: RunCondition, seen: StepCheck, watch: Watch): Promise<TurnResult | undefined> {
  const { id, answeredBy = id } = condition;
  const { notes } = watch.run;
  const doubt = digestDoubt(seen);
  const isStepConfirmed =
    findAnswer(condition, watch) === 'confirmed' && notes.get(SHOWN_FAILURE, answeredBy) === doubt;
  if (isStepConfirmed || watch.done?.includes(id) === true || notes.get(ANSWERED_DOUBT, id) === doubt) {
    notes.set(ANSWERED_DOUBT, id, doubt);
    return undefined;
  }

  if (watch.isUnbegun === true) assertLoginWorks(seen);
  return waitOutOutage(condition, seen, watch);
}

async function waitOutOutage(condition: RunCondition, first: StepCheck, watch: Watch): Promise<TurnResult> {
  const check = async () => {
    const [seen, isOutage] = await readCheck(condition.read, watch.run);
    const isOpen = seen.unread !== undefined || (isOutage && (condition.restoredBy ?? []).length === 0);
    return isOpen || seen.isPassing === true ? seen : DONE;
  };
  return waitForStep({ ...toStep(condition, 'wait'), check }, first, watch);
}

/** A skip takes the work from the run, but the recovery does not end without it. */
async function waitForSkippedWork(condition: RunCondition, seen: StepCheck, watch: Watch): Promise<TurnResult> {
  const { answeredBy, read } = condition;
  const directions = [
    byHand(
      `do the skipped step ${answeredBy} yourself`,
      `if you do it outside the deployment, add --done ${answeredBy}`,
    ),
  ];
  return waitForStep({ ...toStep(condition, 'person'), directions, check: read }, seen, watch);
}
