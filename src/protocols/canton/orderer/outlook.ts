import { findOwnGeneration, isOutOfService } from '#core/sets/generations.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { getReadingWithMembers } from '#core/sets/noted-members.ts';
import { getReadingIfKnown, type KnownReading, type Reader } from '#core/sets/positions.ts';
import { getObservedReading } from '#core/sets/probed.ts';
import { getQuorumSize } from '#core/sets/quorums.ts';
import type { EndReceipt } from '#core/sets/receipts.ts';
import type { Protocol } from '../../protocol.ts';
import { omitInactivePeers } from './active-sequencers.ts';
import { listOrdererPairs, type OrdererPair } from './pairs.ts';
import { EPOCH_BLOCKS } from './quorum.ts';
import { type HangCause, hasPrunedOwnEvent, isNewSuccessor, predictRestart } from './restart.ts';
import { parseRestartNotes, type RestartState } from './state.ts';

// What to expect when sequencers start from restored states. No verdict and no retention depends on this.

/** A database in the state that a restore leaves it in. */
export interface SynchronizerPart extends Reader {
  readonly node: string;
  /** False for a database that survives. */
  readonly isRestored: boolean;
  /** The time of the state, in milliseconds since 1970. */
  readonly at: number;
  /** Equal for the databases of one snapshot or physical backup. */
  readonly snapshot?: string | undefined;
  /** For a point in time: identifies the transaction log. The databases of one log come back to one moment. */
  readonly log?: string | undefined;
  /** Read in the state if `isExact`, and otherwise at about its time. */
  readonly reading: KnownReading | undefined;
  readonly state: RestartState;
  readonly isExact: boolean;
  /** Whether the ledger has other sequencers unless the reading shows that it has none. */
  readonly expectsPeers: boolean;
}

export type RestartProblem = { readonly sequencer: SynchronizerPart } & (
  | { readonly kind: 'hangs'; readonly cause: HangCause }
  /** A new successor, whose state may be at the last block of an epoch. */
  | { readonly kind: 'may-hang' }
  | { readonly kind: 'gap'; readonly missingBlocks: number }
  /** The orderer's state is older than the sequencer's, and its blocks are not known. */
  | { readonly kind: 'earlier'; readonly seconds: number }
  | { readonly kind: 'unread'; readonly reason: string }
);

type Pair = OrdererPair<SynchronizerPart>;

export const hasPeersByDefault = ({ laws }: Pick<Protocol, 'laws'>): boolean =>
  laws.some(({ catchesUpFromPeers }) => catchesUpFromPeers === true);

/** A component as its backup has it. */
export function toBackedUpPart(part: Reader, end: EndReceipt, protocol: Pick<Protocol, 'laws'>): SynchronizerPart {
  const { component, role, reads } = part;
  const reading = getReadingIfKnown(getReadingWithMembers({ ...end, reading: getObservedReading(end) }));
  const state = parseRestartNotes(end.notes);

  return {
    component,
    role,
    reads,
    node: end.node,
    isRestored: true,
    at: Date.parse(end.startedAt),
    // The databases of one RDS snapshot cite the same artifact.
    snapshot: end.physical?.id ?? end.artifacts[0]?.key,
    reading: reading && omitInactivePeers(reading, state.activeSequencers),
    state,
    isExact: end.reading !== undefined && end.physical === undefined,
    expectsPeers: hasPeersByDefault(protocol),
  };
}

export const listBackedUpParts = (
  { components }: Pick<Manifest, 'components'>,
  receipts: ReadonlyMap<string, EndReceipt>,
  protocol: Pick<Protocol, 'laws'>,
): SynchronizerPart[] =>
  components.flatMap((part) => {
    const end = receipts.get(part.component);
    return end === undefined ? [] : toBackedUpPart(part, end, protocol);
  });

/** At most one problem for each sequencer that goes back, or whose orderer does. */
export function findRestartProblems(parts: readonly SynchronizerPart[]): RestartProblem[] {
  const pairs = listRestoredPairs(parts);

  return pairs.flatMap((pair) => {
    const hasPeer = canFetchBlocks(pair, pairs);
    const hang = findProblemInRows(pair, hasPeer) ?? findPrunedOwnEvent(pair);
    return hang ?? (hasPeer ? undefined : findGap(pair)) ?? findDoubt(pair, hasPeer) ?? [];
  });
}

/** A generation that an upgrade has ended orders nothing that matters. */
function listRestoredPairs(parts: readonly SynchronizerPart[]): Pair[] {
  return [...Map.groupBy(parts, ({ node }) => node).values()].flatMap((ofNode) => {
    const readings = ofNode.map(({ reading }) => reading);
    return listOrdererPairs(ofNode).filter(({ sequencer, orderer }) => {
      const goesBack = sequencer.isRestored || orderer?.isRestored === true;
      return goesBack && !isOutOfService(sequencer.reading, readings);
    });
  });
}

const findCounter = (part: SynchronizerPart | undefined, name: string): number | undefined => {
  const counter = part?.reading?.counters.find((each) => each.name === name);
  return counter && Number(counter.value);
};

const getHeight = ({ sequencer }: Pair): number | undefined =>
  sequencer.isExact ? (sequencer.state.sequencer?.height ?? findCounter(sequencer, 'block-height')) : undefined;

function getOrdererBlock(pair: Pair): number | undefined {
  const { orderer } = pair;
  if (orderer === undefined) return getHeight(pair);
  return orderer.isExact ? (orderer.state.orderer?.completedBlock ?? findCounter(orderer, 'block-number')) : undefined;
}

/** The other sequencers of the synchronizer. Undefined if no reading lists its members. */
function listPeers({ reading }: SynchronizerPart): readonly string[] | undefined {
  return reading?.peers ?? (reading?.members === undefined ? undefined : []);
}

const getSynchronizerId = ({ sequencer }: Pair): string | undefined => findOwnGeneration(sequencer.reading)?.id;

const listRestoredPeers = (pair: Pair, all: readonly Pair[]): Pair[] =>
  all.filter((other) => {
    const isListed = listPeers(pair.sequencer)?.includes(other.sequencer.reading?.identity ?? '') === true;
    return isListed && getSynchronizerId(other) === getSynchronizerId(pair);
  });

/** The pairs that can order without any sequencer that is not among them. */
export function listQuorumPairs(parts: readonly SynchronizerPart[]): Pair[] {
  const pairs = listRestoredPairs(parts);

  return pairs.filter((pair) => {
    const peers = listPeers(pair.sequencer);
    if (peers === undefined) return !pair.sequencer.expectsPeers;
    return 1 + listRestoredPeers(pair, pairs).length >= getQuorumSize(1 + peers.length);
  });
}

/** Whether another orderer has this sequencer's blocks: one that survives, or one that is restored to a later state. */
function canFetchBlocks(pair: Pair, all: readonly Pair[]): boolean {
  const peers = listPeers(pair.sequencer);
  if (peers === undefined) return pair.sequencer.expectsPeers;

  const restoredPeers = listRestoredPeers(pair, all);
  if (restoredPeers.length < peers.length) return true;

  const height = getHeight(pair);
  return restoredPeers.some((other) => {
    const block = getOrdererBlock(other);
    if (height !== undefined && block !== undefined) return block >= height;
    return (other.orderer ?? other.sequencer).at >= pair.sequencer.at;
  });
}

/** Undefined unless the rows of both states are known, and predict a hang. */
function findProblemInRows({ sequencer, orderer = sequencer }: Pair, hasPeer: boolean): RestartProblem | undefined {
  const rows = { orderer: orderer.state.orderer, sequencer: sequencer.state.sequencer };
  if (!orderer.isExact || !sequencer.isExact || rows.orderer === undefined || rows.sequencer === undefined)
    return undefined;

  const restart = predictRestart({ orderer: rows.orderer, sequencer: rows.sequencer, hasPeer });
  return restart.kind === 'hangs' ? { sequencer, ...restart } : undefined;
}

/** Also for a snapshot, and for a backup whose notes lack the bound. Its reading has the microsecond after it. */
function findPrunedOwnEvent({ sequencer }: Pair): RestartProblem | undefined {
  const noted = sequencer.state.sequencer;
  if (noted === undefined || !sequencer.isRestored || sequencer.log !== undefined) return undefined;

  const [servedFrom] = sequencer.reading?.servesFrom ?? [];
  const prunedTime = noted.prunedTime ?? (servedFrom && String(BigInt(servedFrom.value) - 1n));
  return hasPrunedOwnEvent({ ...noted, prunedTime })
    ? { sequencer, kind: 'hangs', cause: 'own-event-pruned' }
    : undefined;
}

function findGap(pair: Pair): RestartProblem | undefined {
  const { sequencer, orderer } = pair;
  if (orderer === undefined) return undefined;
  if (orderer.snapshot !== undefined && orderer.snapshot === sequencer.snapshot) return undefined;

  const height = getHeight(pair);
  const block = getOrdererBlock(pair);
  if (height !== undefined && block !== undefined)
    return height > block ? { sequencer, kind: 'gap', missingBlocks: height - block } : undefined;

  const seconds = Math.ceil((sequencer.at - orderer.at) / 1000);
  return seconds > 0 ? { sequencer, kind: 'earlier', seconds } : undefined;
}

/** What the records cannot rule out. */
function findDoubt(pair: Pair, hasPeer: boolean): RestartProblem | undefined {
  const { sequencer, orderer = sequencer } = pair;
  const lacksSequencerState = orderer.state.orderer !== undefined && sequencer.state.sequencer === undefined;
  const unread = orderer.state.unread ?? sequencer.state.unread;
  const reason = unread ?? (lacksSequencerState && sequencer.isRestored ? 'its tables could not be read' : undefined);
  if (reason !== undefined) return { sequencer, kind: 'unread', reason };

  if (mayBeAtEpochEnd(pair)) return { sequencer, kind: 'may-hang' };

  // With a peer, the orderer goes to an earlier time than its sequencer, and fetches the rest.
  const areLogsApart = orderer.log !== sequencer.log;
  return areLogsApart && !hasPeer ? { sequencer, kind: 'unread', reason: SEPARATE_LOGS } : undefined;
}

const SEPARATE_LOGS =
  'it does not come from the same transaction log as its orderer, so their rows can be compared only after the restore. `ledgerhold restore check` and `ledgerhold restore run` do that before the start, and report any gap';

function mayBeAtEpochEnd(pair: Pair): boolean {
  const { sequencer, orderer = sequencer } = pair;
  const noted = sequencer.state.sequencer;
  if (noted !== undefined) {
    const isChecked = sequencer.isExact && orderer.isExact;
    return !isChecked && isNewSuccessor(noted) && orderer.state.orderer !== undefined;
  }

  // Backups of release 0.9.0 and earlier have only heights. These show the epoch if the sequencer has no peers.
  const isSuccessor = (findOwnGeneration(sequencer.reading)?.serial ?? 0) > 0;
  const block = getOrdererBlock(pair) ?? 0;
  const isLastOfEpoch = block > EPOCH_BLOCKS && (block + 1) % EPOCH_BLOCKS === 0;
  return isSuccessor && isLastOfEpoch && listPeers(sequencer)?.length === 0;
}

/** Sequencers of one synchronizer that would not agree on the blocks after their restored states. */
export interface ForkRisk {
  /** They are a quorum, and would order those blocks differently. */
  readonly behind: readonly SynchronizerPart[];
  /** The restored sequencers that already have later blocks. Empty if only survivors have. */
  readonly ahead: readonly SynchronizerPart[];
}

/** With at most three sequencers, every block needs all of them, so a fork needs a gap as well. */
export function findForkRisks(parts: readonly SynchronizerPart[]): ForkRisk[] {
  const pairs = listRestoredPairs(parts).filter(({ sequencer }) => sequencer.isRestored);
  const withGap = findRestartProblems(parts).filter(({ kind }) => kind !== 'may-hang' && kind !== 'unread');

  // Sequencers that nobody has read are taken for those of one synchronizer.
  return [...Map.groupBy(pairs, getSynchronizerId)].flatMap(([synchronizer, group]) => {
    const total = Math.max(group.length, ...group.map(({ sequencer }) => 1 + (listPeers(sequencer)?.length ?? 0)));
    const ahead = total > group.length ? [] : selectNewest(group);
    const behind = group.filter((pair) => !ahead.includes(pair));

    const isOutvoted = behind.length >= getQuorumSize(total);
    const lacksBlocks = ahead.every(({ sequencer }) => withGap.some((each) => each.sequencer === sequencer));
    const differs = synchronizer !== undefined && ahead.length > 0 && behind.length > 0;
    if (!isOutvoted && !(differs && lacksBlocks)) return [];

    return { ahead: ahead.map(({ sequencer }) => sequencer), behind: behind.map(({ sequencer }) => sequencer) };
  });
}

function selectNewest(group: readonly Pair[]): Pair[] {
  const areHeightsKnown = group.every((pair) => getHeight(pair) !== undefined);
  const measure = (pair: Pair): number => (areHeightsKnown ? (getHeight(pair) ?? 0) : pair.sequencer.at);
  const newest = Math.max(...group.map(measure));
  return group.filter((pair) => measure(pair) === newest);
}
