import { COMMANDS_STATE } from '#core/restore/notes/loop.ts';
import { cannotTell, DONE, notDone } from '#core/restore/steps.ts';
import type { RunCondition, RunState, Step } from '../contracts/recovery.ts';

/** For a start command that would make a second copy of a node that runs, or is still starting. */
export const requireNotBegun = (step: string, isRunning: (run: RunState) => Promise<boolean>): RunCondition => ({
  id: `once-${step}`,
  title: 'no copy of the node is starting',
  read: async (run) =>
    run.notes.has(COMMANDS_STATE, step) || (await isRunning(run))
      ? notDone('it was started before, so its command could start a second copy')
      : DONE,
  remedy: 'wait if it is still starting, or else start what does not run',
  leavesToPerson: true,
});

/** A start command can fail after it has spawned the node, which then shows no sign for a while. */
export const requireNoLeftover = (start: string, stop: string): RunCondition => ({
  id: `clean-${start}`,
  title: 'nothing is left of a failed start',
  read: async ({ notes, done }) =>
    notes.get(COMMANDS_STATE, start) === 'failed' && done?.includes(start) !== true
      ? notDone('its command may have started the node')
      : DONE,
  remedy: `Start the node yourself, and add --done ${start}.`,
  restoredBy: [stop, start],
});

export const START_AGAIN = 'Run `ledgerhold restore run --abandon`, and then start the recovery again.';

/** What an earlier step's check has seen must still be so. */
export const requireStillDone = (
  { id, check }: Step,
  title: string,
  restoredBy: readonly string[] = [],
): RunCondition => ({
  id: `still-${id}`,
  title,
  read: check ?? (async () => cannotTell()),
  remedy: restoredBy.length === 0 ? START_AGAIN : 'Turn off or correct what undoes that, and run this again.',
  restoredBy,
  answeredBy: id,
});
