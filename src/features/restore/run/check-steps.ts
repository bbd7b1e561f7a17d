import { readOrElse, tryRead } from '#core/errors.ts';
import { openNotes } from '#core/restore/notes/notes.ts';
import { type CheckedStep, cannotTell, DONE } from '#core/restore/steps.ts';
import { findConfiguredContext, type VaultContext } from '../../shared/context.ts';
import { createDatabaseAccess } from '../../shared/logins/database-access.ts';
import { checkStep } from '../loop/wait.ts';
import { buildRecovery } from '../plan/build-recovery.ts';
import { listLastRuns } from '../records/journal.ts';
import { isUnread } from '../shared/unread.ts';
import { loadPlan, openVaultOfPlan } from './plans.ts';

/**
 * Runs the checks of a plan's steps, and changes nothing. Empty for a plan that `restore run` does not take.
 * `passed`: the steps that the caller has just checked itself.
 */
export async function checkRecoverySteps(
  base: VaultContext,
  file: string,
  passed: readonly string[] = [],
): Promise<CheckedStep[]> {
  const check = async (): Promise<CheckedStep[]> => {
    const ctx = findConfiguredContext({ ...base, databaseAccess: createDatabaseAccess(base.childEnv) });
    if (ctx === undefined) return [];
    const loaded = await loadPlan(ctx, file);
    const record = (await listLastRuns(ctx)).find(({ plan }) => plan === loaded.digest)?.run;
    const source = {
      ctx,
      vault: await openVaultOfPlan(ctx, loaded.plan),
      options: record?.options ?? {},
      checksOnly: true,
    };
    const { steps } = await buildRecovery(source, loaded.plan, loaded.file, loaded.nodePlans);
    const state = { ctx, identity: undefined, notes: openNotes({ notes: { ...record?.notes } }) };
    const checked: CheckedStep[] = [];
    // From the end: a recorded or own act that is done stands for the steps before it, which later ones have undone.
    for (const step of steps.toReversed()) {
      const read = await tryRead(() => checkStep(step, state));
      const answer = read.failure === undefined ? read.value : cannotTell(read.failure.message);
      const isRecorded = record?.steps.some(({ id, how }) => id === step.id && how !== 'skipped') === true;
      const seen = answer.state === 'unknown' && (isRecorded || passed.includes(step.id)) ? DONE : answer;
      checked.unshift({ id: step.id, title: step.title, state: seen.state, detail: seen.detail });
      const isAct = step.requires !== undefined && (isRecorded || typeof step.action === 'function');
      if (isAct && step.check !== undefined && seen.state === 'done') break;
    }
    return checked;
  };
  return readOrElse(check, (failure) => {
    // The plan's own comparison has its result. Any other error says that `restore run` does not take this plan.
    if (isUnread(failure)) base.report({ type: 'warning', message: `not checked: the steps (${failure.message})` });
    return [];
  });
}
