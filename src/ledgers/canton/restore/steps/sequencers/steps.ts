import { byHand, guardSteps } from '#core/restore/steps.ts';
import { getQuorumSize } from '#core/sets/quorums.ts';
import type { Step } from '#features/restore/contracts/recovery.ts';
import { listAgreements, REJECTIONS_AFTERWARDS } from '#protocols/canton/orderer/quorum-messages.ts';
import { buildBatchStep } from './batches.ts';
import { buildCompareStep, listQuorumConditions } from './blocks.ts';
import { buildFirstStartStep, buildSurvivorRestartStep, findFirstToStart, requireOldestDown } from './control.ts';
import { formatIds, type RunSynchronizer } from './synchronizers.ts';
import { buildWaitSteps } from './watch.ts';

/** What synchronizers with several sequencers add to a recovery. See spec/ledgers/orderer.md. */
export interface SequencerSteps {
  /** While the restored nodes are down. */
  readonly compare: readonly Step[];
  /** Before the nodes' usual start. */
  readonly beforeStart: readonly Step[];
  /** After it. */
  readonly afterStart: readonly Step[];
}

function buildSteps(synchronizer: RunSynchronizer): SequencerSteps {
  const { restored, outside, total, canJoin, isStalled, hasPeerHelp, toId } = synchronizer;

  // Nobody has said that the other operators' sequencers run. The step `outside-members` is about them.
  const areOthersInCharge = outside.length > 0 && !hasPeerHelp && restored.length < getQuorumSize(total);
  if (areOthersInCharge) return { compare: [], beforeStart: [], afterStart: [] };

  const batches = isStalled ? [buildBatchStep(synchronizer)] : [];
  const restartSurvivors = isStalled && restored.length < total ? [buildSurvivorRestartStep(synchronizer)] : [];
  const repeated = batches.flatMap(({ id, action }) => (action === 'person' && outside.length > 0 ? [] : id));
  const compare = [buildCompareStep(synchronizer)];
  const sameBlocks = buildWaitSteps(synchronizer, {
    id: toId('same-blocks'),
    title: `Wait until ${formatIds(restored)} ${restored.length === 1 ? 'has' : 'have'} caught up, with the same blocks`,
    restartId: toId('restart-sequencers'),
    repeated,
    listAwaited: () => restored,
    requires: [],
  });

  const checked = guardSteps(listQuorumConditions(synchronizer), batches);
  const needsEverySequencer = getQuorumSize(total) === total;
  if (canJoin || needsEverySequencer)
    return { compare, beforeStart: checked, afterStart: [...restartSurvivors, ...sameBlocks] };

  const oldestDown = requireOldestDown(synchronizer);
  const firstBlock = buildWaitSteps(synchronizer, {
    id: toId('first-block'),
    title: 'Wait until the newest sequencers deliver a new block',
    restartId: toId('restart-newest-sequencers'),
    repeated,
    listAwaited: (run) => findFirstToStart(run, synchronizer),
    requires: [oldestDown],
  });
  const firstStart = guardSteps([oldestDown], [buildFirstStartStep(synchronizer)]);
  return {
    compare,
    beforeStart: [...checked, ...firstStart, ...restartSurvivors, ...firstBlock],
    afterStart: sameBlocks,
  };
}

export function buildSequencerSteps(synchronizers: readonly RunSynchronizer[]): SequencerSteps {
  const all = synchronizers.map(buildSteps);
  return {
    compare: all.flatMap(({ compare }) => compare),
    beforeStart: all.flatMap(({ beforeStart }) => beforeStart),
    afterStart: all.flatMap(({ afterStart }) => afterStart),
  };
}

/** Puts the sequencers' steps around the nodes' usual start. A participant is kept from connecting while all is down. */
export function surroundStart(start: readonly Step[], { beforeStart, afterStart }: SequencerSteps): Step[] {
  const isFirst = ({ id }: Step): boolean => beforeStart.length > 0 && id.startsWith('offline-');
  return [...start.filter(isFirst), ...beforeStart, ...start.filter((step) => !isFirst(step)), ...afterStart];
}

/** Adds to the step `outside-members` what the operators of several sequencers must agree on. */
export function addAgreements(step: Step, synchronizers: readonly RunSynchronizer[]): Step {
  if (step.action !== 'person' || step.id !== 'outside-members') return step;

  const shared = synchronizers.filter(({ outside }) => outside.length > 0);
  const agreements = shared.flatMap(({ outside, total }) => listAgreements(outside, getQuorumSize(total)));
  const directions = agreements.map((why) => byHand('if too few sequencers survive to catch up from', why));
  return { ...step, directions: [...(step.directions ?? []), ...directions] };
}

export const describeRejections = (synchronizers: readonly RunSynchronizer[]): string[] =>
  synchronizers.length === 0 ? [] : [`${REJECTIONS_AFTERWARDS}.`];
