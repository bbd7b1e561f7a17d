import { tryRead } from '#core/errors.ts';
import { STALLED_SEQUENCERS } from '#core/restore/notes/sequencers.ts';
import { cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { RunCondition, RunState, Step } from '#features/restore/contracts/recovery.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { EPOCH_BLOCKS, type Standing } from '#protocols/canton/orderer/quorum.ts';
import { describeStanding, SEVERAL_SEQUENCERS_GUIDE } from '#protocols/canton/orderer/quorum-messages.ts';
import { COMPARE_BY_HAND, checkSameBlocks } from './blocks.ts';
import { buildStalledRestartStep } from './control.ts';
import {
  findOrdererSource,
  formatIds,
  listNotedStandings,
  type RunSequencer,
  type RunSynchronizer,
  readStanding,
} from './synchronizers.ts';

/** Sequencers that come back pass the newest backup within a minute. Each restart gets a minute more, for a slow start. */
const STANDSTILL_MS = 60_000;

/** Three idle blocks. Until then, a pause is not worth a line with the heights. */
const PAUSE_MS = 15_000;

/** With the waits before them, the restarts take 1 + 2 + 3 + 4 + 5 = 15 minutes. */
const MAX_RESTARTS = 4;

export interface Wait {
  readonly id: string;
  readonly title: string;
  /** The id of the step that restarts sequencers for this wait. */
  readonly restartId: string;
  /** The steps that are repeated before each restart. */
  readonly repeated: readonly string[];
  /** The sequencers that must get a new block. Undefined if they are not known. */
  readonly listAwaited: (run: RunState) => readonly RunSequencer[] | undefined;
  readonly requires: readonly RunCondition[];
}

/** What one process has seen of a wait. */
interface Watch {
  /** The heights of the sequencers that are behind, and since when they have been these. */
  last?: { readonly heights: string; readonly since: number; readonly hasMoved: boolean };
  /** Set by a look that has found a standstill. */
  standstill?: { readonly text: string; readonly stalled: readonly RunSequencer[] };
  /** The newest block of any sequencer at the first look after the start. */
  heightAtStart?: number;
  restarts: number;
}

/**
 * The steps that wait until sequencers have passed the newest state with the same blocks, and that restart them at a
 * standstill. An orderer that has crashed while catching up leaves no other sign in its database.
 */
export function buildWaitSteps(synchronizer: RunSynchronizer, wait: Wait): Step[] {
  const { sequencers, restored, survivors, isStalled } = synchronizer;
  const canCompare = sequencers.length > 1 && sequencers.every((each) => findOrdererSource(each) !== undefined);
  const watch: Watch = { restarts: 0 };

  const moves: RunCondition = {
    id: `moves-${wait.id}`,
    title: 'the sequencers get new blocks',
    read: async ({ notes }) => {
      const { standstill } = watch;
      if (standstill === undefined) return DONE;

      Object.assign(watch, { last: undefined, standstill: undefined, restarts: watch.restarts + 1 });
      notes.set(
        STALLED_SEQUENCERS,
        wait.restartId,
        standstill.stalled.map(({ id }) => id),
      );
      return notDone(standstill.text);
    },
    remedy: `Read the sequencers’ logs, correct the cause, and run this again. Start no sequencer that the recovery has not asked for. See ${SEVERAL_SEQUENCERS_GUIDE}.`,
    restoredBy: [...wait.repeated, wait.restartId],
    maxRestores: MAX_RESTARTS,
  };

  return [
    buildStalledRestartStep(wait.restartId, isStalled ? [...restored, ...survivors] : restored),
    {
      id: wait.id,
      title: wait.title,
      action: 'wait',
      phase: 'start',
      directions: canCompare ? [] : [COMPARE_BY_HAND],
      requires: [...wait.requires, moves],
      check: (run) => checkProgress(run, synchronizer, wait, watch),
    },
  ];
}

async function checkProgress(
  run: RunState,
  synchronizer: RunSynchronizer,
  wait: Wait,
  watch: Watch,
): Promise<StepCheck> {
  const { sequencers, survivors, isStalled, total } = synchronizer;
  const awaited = wait.listAwaited(run);
  if (awaited === undefined || listNotedStandings(run, awaited).length < awaited.length)
    return cannotTell('the blocks of the sequencers before their start are not known');

  const newest = Math.max(...listNotedStandings(run, sequencers).flatMap(({ height, decided }) => [height, decided]));
  const { standings, unread } = await readStandings(run, sequencers);
  const getHeight = ({ id }: RunSequencer): number => standings.find((each) => each.id === id)?.height ?? -1;
  const hasPassed = (each: RunSequencer): boolean => getHeight(each) > newest;

  // The peers keep ordering, so a sequencer that follows them is always some blocks behind the newest.
  const highest = Math.max(...sequencers.map(getHeight));
  watch.heightAtStart ??= highest;
  const target = Math.max(newest + 1, watch.heightAtStart, highest - EPOCH_BLOCKS * total);

  const behind = awaited.filter((each) => getHeight(each) < target);
  if (behind.length === 0) {
    const areSurvivorsUnread = unread.length > 0 && unread.length === survivors.length;
    const same = await checkSameBlocks(run, synchronizer, findLastSharedBlock(standings, awaited));
    if (same.state !== 'done' || !areSurvivorsUnread) return same;
    return cannotTell(`the heights of the peers are not known: ${unread.join('; ')}`);
  }

  const now = run.ctx.clock.now().getTime();
  const heights = standings.flatMap((each) => (behind.some(({ id }) => id === each.id) ? describeStanding(each) : []));
  const { since, hasMoved } = noteHeights(watch, heights.join(), now);
  const progress = heights.join();
  if (hasMoved && now - since < PAUSE_MS)
    return { ...notDone(`catching up to block ${target}: ${formatIds(behind)}`), progress };

  const places = standings.map(describeStanding).join(', ');
  const stalled = [...behind, ...(isStalled && !sequencers.some(hasPassed) ? survivors : [])];
  if (now - since > STANDSTILL_MS * (1 + watch.restarts)) {
    // A fork crashes orderers too, and no restart mends that.
    await checkSameBlocks(run, synchronizer, newest);
    watch.standstill = { text: `a standstill on ${formatIds(behind)}: ${places}`, stalled };
  }

  const next = `If that lasts for a minute, it is a standstill, and the next step is to restart ${formatIds(stalled)}`;
  return { ...notDone(`no new block on ${formatIds(behind)}: ${places}. ${next}`), progress };
}

/** Rejects if a restored sequencer cannot be read. `unread`: each such survivor, with the cause. */
async function readStandings({ ctx }: RunState, sequencers: readonly RunSequencer[]) {
  const unread: string[] = [];
  const standings = await mapConcurrent(sequencers, async (each): Promise<Standing | undefined> => {
    const read = await tryRead(() => readStanding(ctx, each));
    if (read.failure === undefined) return read.value;
    if (each.isRestored) throw read.failure;

    unread.push(`${each.id} (${read.failure.message})`);
    return undefined;
  });
  return { standings: standings.flatMap((each) => each ?? []), unread: unread.toSorted() };
}

const findLastSharedBlock = (standings: readonly Standing[], awaited: readonly RunSequencer[]): number =>
  Math.min(...standings.flatMap(({ id, height }) => (awaited.some((each) => each.id === id) ? height : [])));

function noteHeights(watch: Watch, heights: string, now: number): NonNullable<Watch['last']> {
  const { last } = watch;
  watch.last = last?.heights === heights ? last : { heights, since: now, hasMoved: last !== undefined };
  return watch.last;
}
