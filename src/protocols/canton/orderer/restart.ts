import { findOwnGeneration } from '#core/sets/generations.ts';
import type { KnownReading } from '#core/sets/positions.ts';
import type { OrdererState, SequencerState } from './state.ts';

/** Why a sequencer never delivers another block. The numbers are those of the rules in spec/ledgers/orderer.md. */
export type HangCause =
  /** Rule 1: the orderer needs a topology that its sequencer has not seen. */
  | 'unknown-topology'
  /** Rule 2: a successor without an event of its own was stopped at the last block of an epoch. */
  | 'successor-at-epoch-end'
  /** Rule 3: an epoch with a topology change ends among the blocks that the orderer lacks. */
  | 'topology-change-in-gap'
  /** Rule 4: the sequencer cannot subscribe to itself again, so it stops at the next topology change. */
  | 'own-event-pruned';

export type Restart =
  | { readonly kind: 'starts' }
  /** The orderer makes these blocks again, and its sequencer ignores them with every request in them. */
  | { readonly kind: 'silent'; readonly missingBlocks: number }
  | { readonly kind: 'hangs'; readonly cause: HangCause };

export interface RestartInput {
  readonly orderer: OrdererState;
  readonly sequencer: SequencerState;
  /** Whether the orderer can fetch the blocks that it lacks from another one. */
  readonly hasPeer: boolean;
  /** For an orderer that runs again: its `completedBlock` when it was restored. */
  readonly restoredBlock?: number | undefined;
}

/** Predicts what happens when Canton starts from these rows. */
export function predictRestart({ orderer, sequencer, hasPeer, restoredBlock }: RestartInput): Restart {
  if (needsUnknownTopology(orderer, sequencer)) return { kind: 'hangs', cause: 'unknown-topology' };
  if (isNewSuccessor(sequencer) && resumesInEarlierEpoch(orderer, sequencer))
    return { kind: 'hangs', cause: 'successor-at-epoch-end' };
  if (hasPrunedOwnEvent(sequencer)) return { kind: 'hangs', cause: 'own-event-pruned' };
  if (hasPeer) return { kind: 'starts' };

  if (losesTopologyTick(orderer, sequencer, restoredBlock ?? orderer.completedBlock))
    return { kind: 'hangs', cause: 'topology-change-in-gap' };

  const missingBlocks = sequencer.height - orderer.completedBlock;
  return missingBlocks > 0 ? { kind: 'silent', missingBlocks } : { kind: 'starts' };
}

/** A restored sequencer with its orderer. */
export interface RestoredPair {
  readonly reading: KnownReading | undefined;
  readonly orderer: OrdererState;
  readonly sequencer: SequencerState;
}

/** Whether a peer has the blocks of `own`: one that is not among the `restored`, or one whose orderer is far enough. */
export function hasPeerWithBlocks(own: RestoredPair, restored: readonly RestoredPair[]): boolean {
  const synchronizer = findOwnGeneration(own.reading)?.id;

  return (own.reading?.peers ?? []).some((identity) => {
    const peer = restored.find(
      ({ reading }) => reading?.identity === identity && findOwnGeneration(reading)?.id === synchronizer,
    );
    return peer === undefined || peer.orderer.completedBlock >= own.sequencer.height;
  });
}

/** Such a sequencer cannot start from the last block of an epoch. Its first topology change ends this state. */
export const isNewSuccessor = ({ isSuccessor, ownEventTime }: SequencerState): boolean =>
  isSuccessor && ownEventTime === undefined;

/** A subscription continues with its last event, which must be after the pruned ones (`SequencerReader`). */
export const hasPrunedOwnEvent = ({ ownEventTime, prunedTime }: SequencerState): boolean =>
  ownEventTime !== undefined && prunedTime !== undefined && BigInt(ownEventTime) <= BigInt(prunedTime);

/** Canton's default `topologyChangeDelay`, by which a successor's first epochs are ahead of its sequencer. */
const TOPOLOGY_DELAY_MICROS = 250_000n;

function needsUnknownTopology({ epoch }: OrdererState, { ownEventTime }: SequencerState): boolean {
  // Without an event, the sequencer knows the times of its topology store, which are not read.
  if (ownEventTime === undefined) return false;

  const neededTime = BigInt(epoch.topologyTime) - 1n;
  return neededTime > BigInt(ownEventTime) + TOPOLOGY_DELAY_MICROS;
}

/** The orderer resumes with the epoch of the last block that both have. Only the first epoch needs no topology. */
function resumesInEarlierEpoch({ outputBlock, epoch }: OrdererState, { height }: SequencerState): boolean {
  const blocksBeforeEpoch = epoch.firstBlock - Math.min(outputBlock, height);
  const resumedEpoch = epoch.number - Math.ceil(blocksBeforeEpoch / epoch.length);
  return blocksBeforeEpoch > 0 && resumedEpoch > 0;
}

function losesTopologyTick(orderer: OrdererState, sequencer: SequencerState, restoredBlock: number): boolean {
  const { epoch, topologyEpoch, outputBlock, outputTime } = orderer;
  const { height, ownEventTime } = sequencer;
  if (topologyEpoch === undefined || topologyEpoch < epoch.number) return false;

  // The first block that is made again gets the time that it had, so the sequencer has already seen its tick.
  const lastBlockOfEpoch = epoch.firstBlock + (topologyEpoch - epoch.number + 1) * epoch.length - 1;
  if (lastBlockOfEpoch >= restoredBlock + 2) return lastBlockOfEpoch <= height;

  // These are the rows of an orderer that already hangs: it has made that block again, with a later time.
  const isAtEpochEnd = outputBlock === lastBlockOfEpoch && outputBlock < height;
  return (
    isAtEpochEnd && outputTime !== undefined && ownEventTime !== undefined && BigInt(outputTime) > BigInt(ownEventTime)
  );
}

/** An idle orderer makes an empty block at this interval. Requests make blocks sooner. */
const IDLE_BLOCK_SECONDS = 5;

/** How long an idle network takes to make the missing blocks again, and the first new one. */
export const getSilenceSeconds = (missingBlocks: number): number => (missingBlocks + 1) * IDLE_BLOCK_SECONDS;
