import pLimit from 'p-limit';
import { openNotes } from '#core/restore/notes/notes.ts';
import { ALL_STEPS } from '#core/restore/notes/run.ts';
import { noteOpenStep } from '#core/restore/open-step.ts';
import { Yielded } from '../../shared/system/invocation.ts';
import type { RunState, Step } from '../contracts/recovery.ts';
import { runSteps, type StepEvent } from '../loop/loop.ts';
import type { PendingStep } from '../loop/result.ts';
import type { Journal } from '../records/journal.ts';

/** Far below the time after which the checks call a recovery stalled. */
const HEARTBEAT_MS = 5 * 60_000;

/** A step without a check is a person's work, whatever the probe does. */
function findProbeFailure({ step, state }: PendingStep, steps: readonly Step[], { ctx }: RunState) {
  const isManual = steps.some(({ id, check }) => id === step.id && check === undefined);
  return state === 'unknown' && !isManual ? ctx.databaseAccess?.probeFailure : undefined;
}

/** Like `runSteps`, but the record names the open step, and is renewed while a long step is at work. */
export const runRecordedSteps: typeof runSteps = async (recovery, run, journal, options) => {
  const notes = openNotes(journal.record);
  notes.set(ALL_STEPS, recovery.steps);
  const note = (step: Pick<Step, 'id' | 'title'> | undefined, needsDone?: boolean): void => {
    const place = { number: recovery.steps.findIndex(({ id }) => id === step?.id) + 1, of: recovery.steps.length };
    noteOpenStep(notes, step && { id: step.id, title: step.title, place }, needsDone);
  };
  const serially = pLimit(1);
  const save: Journal['save'] = (change) => {
    const done = change?.steps?.map(({ id }) => id);
    if (done !== undefined) note(recovery.steps.find(({ id }) => !done.includes(id)));
    return serially(() => journal.save(change));
  };
  /** A wait counts as progress only when what it sees has changed. */
  let unrecorded: StepEvent['type'] | undefined;
  const onStep = (event: StepEvent) => {
    if (event.type !== 'ended') note(event.step);
    // A failure that a step has outlasted, as while a new name spreads in DNS, says nothing about the next one.
    else delete run.ctx.databaseAccess?.probeFailure;
    unrecorded = event.type;
    return options.onStep?.(event);
  };
  const heartbeat = setInterval(() => {
    // The run's own next record reports a failure.
    if (unrecorded !== undefined) save().catch(() => {});
    if (unrecorded !== 'acting') unrecorded = undefined;
  }, HEARTBEAT_MS).unref();
  if (run.ctx.invocation !== undefined) run.ctx.invocation.journal = { ...journal, save };
  try {
    const pending = await runSteps(recovery, run, { ...journal, save }, { ...options, onStep });
    const probeFailure = pending && findProbeFailure(pending, recovery.steps, run);
    note(pending?.step, pending?.state === 'unknown' && (probeFailure ?? pending.unread) === undefined);
    return probeFailure && pending ? { ...pending, probeFailure } : pending;
  } catch (error) {
    if (error instanceof Yielded) await save();
    throw error;
  } finally {
    clearInterval(heartbeat);
    await serially(() => {});
  }
};
