import { DUE_AGAIN } from '#core/restore/notes/loop.ts';
import { STALLED_SEQUENCERS } from '#core/restore/notes/sequencers.ts';
import { byHand, cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import { getQuorumSize } from '#core/sets/quorums.ts';
import type { Run, RunCondition, RunState, Step } from '#features/restore/contracts/recovery.ts';
import { selectFirstToStart } from '#protocols/canton/orderer/quorum.ts';
import { formatIds, isRunning, listNotedStandings, type RunSequencer, type RunSynchronizer } from './synchronizers.ts';

// The steps that start and restart single sequencers. The restored rows decide which, so the checks name them.

const START_ONE = 'in a process with several nodes, use canton --manual-start, and NAME.start() in its console';
const RESTART_ONE = 'restart its process, or use NAME.stop() and NAME.start() in Canton’s console';

const haveControl = (sequencers: readonly RunSequencer[]): boolean =>
  sequencers.every(({ control }) => control !== undefined);

/** The stop comes first, so that no start makes a second copy. */
async function restart(run: Run, sequencers: readonly RunSequencer[]): Promise<void> {
  for (const { id, control } of sequencers) {
    run.ctx.report({ type: 'progress', message: `Starting ${id}` });
    await run.execute([...(control?.stop ?? []), ...(control?.start ?? [])]);
  }
}

/** The restored sequencers that start before the others. Undefined unless the states of all are known. */
export function findFirstToStart(run: RunState, { restored, total }: RunSynchronizer): RunSequencer[] | undefined {
  const standings = listNotedStandings(run, restored);
  if (standings.length < restored.length) return undefined;

  return selectFirstToStart(total, standings).flatMap((id) => restored.find((each) => each.id === id) ?? []);
}

async function filterByRunning(run: RunState, sequencers: readonly RunSequencer[], wanted: boolean) {
  const found: RunSequencer[] = [];
  for (const each of sequencers) if ((await isRunning(run.ctx, each)) === wanted) found.push(each);
  return found;
}

export function buildFirstStartStep(synchronizer: RunSynchronizer): Step {
  const { restored, total, toId } = synchronizer;
  const count = getQuorumSize(total) - (total - restored.length);

  const check = async (run: RunState): Promise<StepCheck> => {
    const first = findFirstToStart(run, synchronizer);
    if (first === undefined) return cannotTell('the recovery cannot read which sequencers are the newest');

    const idle = await filterByRunning(run, first, false);
    const last = restored.filter((each) => !first.includes(each));
    return idle.length === 0 ? DONE : notDone(`${formatIds(idle)} must run, and ${formatIds(last)} must not start yet`);
  };
  const known: RunCondition = {
    id: toId('newest-known'),
    title: 'the newest sequencers are known',
    read: async (run) => (findFirstToStart(run, synchronizer) ? DONE : notDone('their blocks could not be read')),
    remedy: 'find the newest sequencers by the highest block_number in ord_pbft_messages_completed',
    leavesToPerson: true,
  };
  const start = async (run: Run) =>
    restart(run, await filterByRunning(run, findFirstToStart(run, synchronizer) ?? [], false));

  return {
    id: toId('start-newest-sequencers'),
    title: `Start the ${count} newest of the restored sequencers`,
    phase: 'start',
    directions: [byHand(`start only the ${count} newest of ${formatIds(restored)}, and no member`, START_ONE)],
    action: haveControl(restored) ? start : 'person',
    requires: [known],
    check,
  };
}

/** With one more, a quorum could order blocks without the newest. */
export const requireOldestDown = (synchronizer: RunSynchronizer): RunCondition => ({
  id: synchronizer.toId('oldest-down'),
  title: 'the oldest sequencer waits for the others’ first new block',
  read: async (run) => {
    const first = findFirstToStart(run, synchronizer) ?? synchronizer.restored;
    const last = synchronizer.restored.filter((each) => !first.includes(each));
    const running = await filterByRunning(run, last, true);
    return running.length === 0 ? DONE : notDone(`${formatIds(running)} runs`);
  },
  remedy: 'Stop it at once, because it can fork the synchronizer, and run this again.',
});

/** Survivors that have stood still tell no returning peer how far they are, until they start again. */
export function buildSurvivorRestartStep({ survivors, outside, toId }: RunSynchronizer): Step {
  const names = [...survivors.map(({ id }) => id), ...outside].join(', ');
  const isAutomatic = outside.length === 0 && haveControl(survivors);
  return {
    id: toId('restart-survivors'),
    title: 'Restart the surviving sequencers',
    phase: 'start',
    directions: isAutomatic
      ? survivors.flatMap(({ control }) => [...(control?.stop ?? []), ...(control?.start ?? [])])
      : [byHand(`restart each of ${names}`, RESTART_ONE)],
    action: isAutomatic ? 'commands' : 'person',
    requires: [],
  };
}

/** Has nothing to do until a standstill sends the run back to it. `candidates`: the sequencers that it may concern. */
export function buildStalledRestartStep(id: string, candidates: readonly RunSequencer[]): Step {
  const listStalled = ({ notes }: RunState) =>
    (notes.get(STALLED_SEQUENCERS, id) ?? []).flatMap((name) => candidates.find((each) => each.id === name) ?? []);
  const step = {
    id,
    title: 'Restart the sequencers, if they stand still',
    phase: 'start',
    directions: [
      byHand('if a sequencer gets no block for a minute, or its /health answers 503, restart it', RESTART_ONE),
    ],
  } as const;

  if (!haveControl(candidates)) {
    const check = async (run: RunState) =>
      run.notes.has(DUE_AGAIN, id) ? cannotTell(`restart ${formatIds(listStalled(run))}, in this order`) : DONE;
    return { ...step, action: 'person', check };
  }
  return {
    ...step,
    action: async (run) => {
      await restart(run, listStalled(run));
      run.notes.delete(STALLED_SEQUENCERS, id);
    },
    check: async (run) => (listStalled(run).length === 0 ? DONE : notDone()),
  };
}
