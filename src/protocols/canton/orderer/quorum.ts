import type { KnownReading } from '#core/sets/positions.ts';
import { getQuorumSize, getWeakQuorumSize } from '#core/sets/quorums.ts';
import type { RestartState } from './state.ts';

// The rules for a synchronizer with several sequencers. See spec/ledgers/orderer.md.

/** An orderer retransmits the blocks of this many epochs (`RetransmissionsManager.HowManyEpochsToKeep`). */
export const MAX_EPOCHS_APART = 5;

/** The default length of an epoch, for each sequencer. */
export const EPOCH_BLOCKS = 10;

/** The size of the only network on which these rules have been tried. */
export const TESTED_SEQUENCERS = 4;

/** How far a sequencer and its orderer are. */
export interface Standing {
  /** `<node>/<component>` of the sequencer. */
  readonly id: string;
  /** The sequencer's newest block. */
  readonly height: number;
  /** The newest block on which its orderer has agreed. Equal to `height` if the orderer's rows are not known. */
  readonly decided: number;
  readonly epoch?: number | undefined;
  /** The oldest block that a pruned orderer still has. */
  readonly lowestBlock?: number | undefined;
}

interface Source {
  readonly state: RestartState;
  readonly reading?: KnownReading | undefined;
}

/** Undefined if the sequencer's height is not known. */
export function toStanding(id: string, sequencer: Source, orderer: Source = sequencer): Standing | undefined {
  const counter = sequencer.reading?.counters.find(({ name }) => name === 'block-height');
  const height = sequencer.state.sequencer?.height ?? (counter && Number(counter.value));
  if (height === undefined) return undefined;

  const { orderer: rows, lowestBlock } = orderer.state;
  return { id, height, decided: rows?.completedBlock ?? height, epoch: rows?.epoch.number, lowestBlock };
}

export const sortNewestFirst = <T extends Standing>(standings: readonly T[]): T[] =>
  standings.toSorted((a, b) => b.decided - a.decided || b.height - a.height || a.id.localeCompare(b.id));

/** Whether the restored sequencers cannot order blocks alone, and enough others are left to serve them theirs. */
export const canJoinSurvivors = (total: number, restored: number): boolean =>
  restored < getQuorumSize(total) && total - restored >= getWeakQuorumSize(total);

/** Whether a survivor has every block that these sequencers lack. */
export const hasBlocksFor = (survivor: Standing, restored: readonly Standing[]): boolean =>
  restored.every(({ height, decided }) => survivor.decided >= height && (survivor.lowestBlock ?? 0) <= decided + 1);

/** Why sequencers do not come back from these states. It would take an older state of `newest`. */
export type QuorumProblem = { readonly newest: Standing } & (
  | { readonly kind: 'too-far-ahead'; readonly epochs: number; readonly next: Standing }
  /** The others would order its last blocks differently. */
  | { readonly kind: 'fork' }
);

/** `standings`: one for each sequencer of the synchronizer. */
export function findQuorumProblem(standings: readonly Standing[]): QuorumProblem | undefined {
  const total = standings.length;
  const sorted = sortNewestFirst(standings);
  const [newest] = sorted;
  // Once this one has caught up too, there are enough peers for a state transfer, which has no limit.
  const next = sorted[getWeakQuorumSize(total) - 1];
  if (newest === undefined || next === undefined) return undefined;

  const [highest = newest] = standings.toSorted((a, b) => b.height - a.height);
  const doHeightsDiffer = standings.some(({ height }) => height !== highest.height);
  if (doHeightsDiffer && highest.height > newest.decided) return { kind: 'fork', newest: highest };

  const estimateEpoch = ({ decided }: Standing): number => Math.floor(decided / (EPOCH_BLOCKS * total));
  const epochs =
    newest.epoch === undefined || next.epoch === undefined
      ? estimateEpoch(newest) - estimateEpoch(next)
      : newest.epoch - next.epoch;
  return epochs > MAX_EPOCHS_APART ? { kind: 'too-far-ahead', newest, next, epochs } : undefined;
}

/**
 * The ids of the restored sequencers that start first. With the survivors they are exactly a quorum, so no block is
 * ordered without the newest.
 */
export function selectFirstToStart(total: number, restored: readonly Standing[]): string[] {
  const survivors = total - restored.length;
  return sortNewestFirst(restored)
    .slice(0, getQuorumSize(total) - survivors)
    .map(({ id }) => id);
}
