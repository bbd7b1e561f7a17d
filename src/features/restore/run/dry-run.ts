import { findOutcome, type RunRecord } from '#core/restore/run-record.ts';
import { type CheckedStep, DONE, type StepCheck } from '#core/restore/steps.ts';
import type { Recovery, Run, RunCondition } from '../contracts/recovery.ts';
import { countPassedSteps } from '../loop/loop.ts';
import { checkStep, readCheck } from '../loop/wait.ts';
import { ConditionFailed } from '../shared/run-errors.ts';
import { assertLoginWorks } from '../shared/unread.ts';

/** Makes the checks that stand before the next change of a run, and rejects where the run would. Changes nothing. */
export async function checkWithoutChange(
  { steps, preconditions = [] }: Recovery,
  run: Run,
  record: RunRecord,
  skip: readonly string[] = [],
): Promise<CheckedStep[]> {
  const checks: CheckedStep[] = [];
  const isSkipped = (id = '') => skip.includes(id) || findOutcome(record, id) === 'skipped';
  const add = (
    { id, title, answeredBy = id }: Pick<RunCondition, 'id' | 'title' | 'answeredBy'>,
    { state, detail }: StepCheck,
  ) => {
    const isConfirmed = run.done?.includes(id) === true || findOutcome(record, answeredBy) === 'confirmed';
    checks.push({ id, title, ...(state === 'unknown' && isConfirmed ? DONE : { state, detail }) });
  };
  const passed = countPassedSteps(steps, record);
  for (const step of steps.slice(passed).filter(({ id, phase }) => phase === 'check' && !isSkipped(id))) {
    if (typeof step.action === 'function') await step.action(run);
    add(step, typeof step.action === 'function' && step.check === undefined ? DONE : await checkStep(step, run));
  }
  const next = steps.slice(passed).find(({ id }) => findOutcome(record, id) === undefined);
  for (const condition of passed === 0 ? preconditions : (next?.requires ?? [])) {
    if ((isSkipped(condition.answeredBy) && condition.mustLast !== true) || condition.leavesToPerson === true) continue;
    const [seen, isOutage] = await readCheck(condition.read, run);
    if (passed === 0) assertLoginWorks(seen);
    if (seen.state === 'not-done' && !isOutage && (condition.restoredBy ?? []).length === 0)
      throw new ConditionFailed(condition, seen.detail);
    if (seen.isUnchecked !== true) add({ ...condition, title: `Make sure that ${condition.title}` }, seen);
  }
  return checks;
}
