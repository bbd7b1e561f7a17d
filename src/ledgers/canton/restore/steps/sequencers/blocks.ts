import { defineError, type LedgerholdError, tryRead } from '#core/errors.ts';
import { SEQUENCER_STANDING } from '#core/restore/notes/sequencers.ts';
import { byHand, cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { RunCondition, RunState, Step } from '#features/restore/contracts/recovery.ts';
import { isOverruled } from '#features/restore/shared/confirmations.ts';
import { isDatabaseGone } from '#io/postgres/failures.ts';
import {
  BLOCK_TIMES_QUERY,
  type BlockDifference,
  type BlockTimes,
  findBlockDifference,
  queryBlockTimes,
} from '#protocols/canton/orderer/blocks.ts';
import { lacksOrderer } from '#protocols/canton/orderer/groups.ts';
import { findQuorumProblem, MAX_EPOCHS_APART } from '#protocols/canton/orderer/quorum.ts';
import {
  describeFork,
  describeQuorumProblem,
  SEVERAL_SEQUENCERS_GUIDE,
  STOP_FORKED,
} from '#protocols/canton/orderer/quorum-messages.ts';
import {
  connect,
  findOrdererSource,
  formatIds,
  listNotedStandings,
  type RunSequencer,
  type RunSynchronizer,
  readStanding,
} from './synchronizers.ts';

export const SequencersForked = defineError('SequencersForked', 'violation', (difference: BlockDifference) => [
  describeFork(difference),
  `${STOP_FORKED}. Run \`ledgerhold restore run --abandon\`, and recover what you have stopped from backups before that block: ${SEVERAL_SEQUENCERS_GUIDE}.`,
]);

/** A failed read of each sequencer. */
type Failures = Map<RunSequencer, LedgerholdError>;

/** Notes where each sequencer stands while the restored ones are down, and refuses states of different histories. */
export function buildCompareStep(synchronizer: RunSynchronizer): Step {
  let seen = DONE;
  const compare = async (run: RunState): Promise<StepCheck> => (seen = await compareBeforeStart(run, synchronizer));

  return {
    id: synchronizer.toId('compare-sequencers'),
    title: 'Compare the sequencers’ blocks',
    requires: [],
    alwaysActs: true,
    action: async (run) => void (await compare(run)),
    check: async (run) => (seen.state === 'done' ? seen : compare(run)),
  };
}

async function compareBeforeStart(run: RunState, synchronizer: RunSynchronizer): Promise<StepCheck> {
  const { sequencers, restored, survivors } = synchronizer;
  const failures: Failures = new Map();

  for (const each of sequencers) {
    const read = await tryRead(() => readStanding(run.ctx, each));
    run.notes.delete(SEQUENCER_STANDING, each.id);
    if (read.failure !== undefined) failures.set(each, read.failure);
    else if (read.value !== undefined) run.notes.set(SEQUENCER_STANDING, each.id, read.value);
  }

  // Each restored state must be a part of the others' history.
  for (const { height } of listNotedStandings(run, restored))
    await assertSameBlocks(run, sequencers, { first: height - BLOCKS_BEFORE_BACKUP, last: height }, failures);

  // A peer that is gone decides nothing. One that refuses does, unless another one was compared.
  const areSurvivorsUnread = survivors.every((each) => failures.has(each));
  const missed = [...failures].flatMap(([each, failure]) =>
    each.isRestored || (areSurvivorsUnread && !isDatabaseGone(failure)) ? each : [],
  );
  if (missed.length === 0) return DONE;

  const advice =
    'Compare the newest blocks of the restored orderers with their peers’, by bft_ts in ord_metadata_output_blocks';
  return cannotTell(`${describeUnreadBlocks(missed, failures)}. ${advice}`);
}

function describeUnreadBlocks(sequencers: readonly RunSequencer[], failures: Failures): string {
  const causes = new Set(sequencers.flatMap((each) => failures.get(each)?.message ?? []));
  const text = `the blocks of ${formatIds(sequencers)} cannot be read`;
  return causes.size === 0 ? text : `${text} (${[...causes].join('; ')})`;
}

const BLOCKS_BEFORE_BACKUP = 100;

/** Bounds the memory of a comparison. */
const PAGE_BLOCKS = 20_000;

/** Rejects with `SequencersForked`. Resolves to the sequencers whose orderers could not be read, or had none of the blocks. */
async function assertSameBlocks(
  run: RunState,
  sequencers: readonly RunSequencer[],
  { first, last }: { readonly first: number; readonly last: number },
  failures: Failures,
): Promise<RunSequencer[]> {
  const unread = new Set<RunSequencer>();
  const compared = new Set<RunSequencer>();

  for (let from = first; from <= last; from += PAGE_BLOCKS) {
    const histories = new Map<string, BlockTimes>();
    for (const each of sequencers) {
      const read = await tryRead(() => readBlockTimes(run, each, from, Math.min(last, from + PAGE_BLOCKS - 1)));
      if (read.failure !== undefined) failures.set(each, read.failure);

      const times = read.failure === undefined ? read.value : undefined;
      if (times === undefined) unread.add(each);
      else histories.set(each.id, times);
      if (times !== undefined && times.size > 0) compared.add(each);
    }
    for (const { id, lastBlock } of listNotedStandings(run, sequencers))
      if (lastBlock !== undefined)
        histories.set(`${id} before the start`, new Map([[lastBlock.number, lastBlock.time]]));

    const difference = findBlockDifference(histories);
    if (difference !== undefined) throw new SequencersForked(difference);
  }
  return sequencers.filter((each) => unread.has(each) || !compared.has(each));
}

async function readBlockTimes({ ctx }: RunState, each: RunSequencer, from: number, to: number) {
  const source = findOrdererSource(each);
  if (source === undefined) return undefined;

  await using session = await connect(ctx, source);
  return await queryBlockTimes(session, from, to);
}

/** Compares the blocks from the oldest backup up to `last`. Rejects with `SequencersForked`. */
export async function checkSameBlocks(run: RunState, synchronizer: RunSynchronizer, last: number): Promise<StepCheck> {
  const { sequencers, restored } = synchronizer;
  const first = Math.min(...listNotedStandings(run, restored).map(({ height }) => height));
  const failures: Failures = new Map();
  const unread = await assertSameBlocks(run, sequencers, { first: Math.min(first, last), last }, failures);

  // A survivor that is down decides nothing, as long as another one was compared.
  const areSurvivorsUnread = synchronizer.survivors.every((each) => unread.includes(each));
  const missed = unread.filter(({ isRestored }) => isRestored || areSurvivorsUnread);
  if (missed.length > 0)
    return cannotTell(
      `${describeUnreadBlocks(missed, failures)}. Compare blocks ${first} to ${last}, by bft_ts in each orderer’s ord_metadata_output_blocks`,
    );

  const hasNobodyToCompare = sequencers.length === 1;
  return hasNobodyToCompare
    ? cannotTell(`no peer is in the config. Compare blocks ${first} to ${last} with one`)
    : DONE;
}

export const COMPARE_BY_HAND = byHand(
  `if the recovery asks you to compare blocks, run this in each orderer’s database: ${BLOCK_TIMES_QUERY}`,
  'with the block numbers that it names. Different answers mean a fork',
);

const OLDER_BACKUPS =
  'Run `ledgerhold restore run --abandon`, and name every sequencer with --lost, so that the plan can choose older backups.';

/** Keeps sequencers from starting if their states predict a fork, or a hang that nobody has overruled. */
export function listQuorumConditions(synchronizer: RunSynchronizer): RunCondition[] {
  const { sequencers, outside, total, canJoin, toId } = synchronizer;
  if (canJoin) return [];

  const findProblem = (run: RunState) => {
    const standings = listNotedStandings(run, sequencers);
    return standings.length === total ? findQuorumProblem(standings) : undefined;
  };
  const noFork: RunCondition = {
    id: toId('one-history'),
    title: 'the sequencers continue one history',
    read: async (run) => {
      const withOrderer = sequencers.filter((each) => !lacksOrderer(each));
      const noted = new Set(listNotedStandings(run, withOrderer).map(({ id }) => id));
      const unread = [...sequencers.flatMap(({ id }) => (noted.has(id) ? [] : id)), ...outside];
      if (unread.length > 0) return cannotTell(describeUnread(unread));

      const problem = findProblem(run);
      return problem?.kind === 'fork' ? notDone(describeQuorumProblem(problem)) : DONE;
    },
    remedy: OLDER_BACKUPS,
  };

  const id = toId('epochs');
  const noHang: RunCondition = {
    id,
    title: 'the sequencers can catch up with the newest',
    read: async (run) => {
      const problem = findProblem(run);
      return problem?.kind !== 'too-far-ahead' || isOverruled(run, id) ? DONE : notDone(describeQuorumProblem(problem));
    },
    remedy: `${OLDER_BACKUPS} To start them anyway, add --done ${id}.`,
  };
  return [noFork, noHang];
}

const describeUnread = (names: readonly string[]): string =>
  `the blocks of ${names.join(', ')} are not known. The two newest orderers must be at most ${MAX_EPOCHS_APART} epochs apart, and no quorum may run without the newest: ${SEVERAL_SEQUENCERS_GUIDE}`;
