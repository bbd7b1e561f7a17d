import pLimit from 'p-limit';
import { noteOpenStep } from '../../../core/restore/open-step.ts';
import { runSteps, type StepEvent } from '../loop/loop.ts';
import type { Journal } from '../records/journal.ts';

/** Far below the time after which the checks call a recovery stalled. */
const HEARTBEAT_MS = 5 * 60_000;

/** Like `runSteps`, but the record names the open step, and is renewed while a long step is at work. */
export const runRecordedSteps: typeof runSteps = async (recovery, run, journal, options) => {
  const { notes } = journal.record;
  const serially = pLimit(1);
  const save: Journal['save'] = (change) => {
    const done = change?.steps?.map(({ id }) => id);
    if (done !== undefined)
      noteOpenStep(
        notes,
        recovery.steps.find(({ id }) => !done.includes(id)),
      );
    return serially(() => journal.save(change));
  };
  /** A wait counts as progress only when what it sees has changed. */
  let unrecorded: StepEvent['type'] | undefined;
  const onStep = (event: StepEvent) => {
    if (event.type !== 'ended') noteOpenStep(notes, event.step);
    unrecorded = event.type;
    return options.onStep?.(event);
  };
  const heartbeat = setInterval(() => {
    // The run's own next record reports a failure.
    if (unrecorded !== undefined) save().catch(() => {});
    if (unrecorded !== 'acting') unrecorded = undefined;
  }, HEARTBEAT_MS).unref();
  try {
    const pending = await runSteps(recovery, run, { ...journal, save }, { ...options, onStep });
    noteOpenStep(notes, pending?.step, pending?.state === 'unknown');
    return pending;
  } finally {
    clearInterval(heartbeat);
    await serially(() => {});
  }
};
