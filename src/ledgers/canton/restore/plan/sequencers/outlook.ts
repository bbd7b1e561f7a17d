import type { PeerHelp } from '#core/restore/peer-help.ts';
import type { SynchronizerPart } from '#protocols/canton/orderer/outlook.ts';
import {
  canJoinSurvivors,
  findQuorumProblem,
  type QuorumProblem,
  type Standing,
  toStanding,
} from '#protocols/canton/orderer/quorum.ts';
import {
  type ConfiguredSequencer,
  isAmong,
  judgeSurvivors,
  type Survivors,
  type Synchronizer,
} from '../../survey/sequencers.ts';
import { formatId } from '../synchronizers.ts';

/** A synchronizer with several sequencers, before any state is chosen. */
export interface SurveyedSynchronizer {
  readonly synchronizer: Synchronizer;
  /** By id, each sequencer of the config that is not lost. Undefined if it cannot be read. */
  readonly live: ReadonlyMap<string, Standing | undefined>;
}

/** What to expect of a synchronizer with several sequencers from the chosen states. */
export interface QuorumOutlook {
  readonly synchronizer: Synchronizer;
  readonly restored: readonly ConfiguredSequencer[];
  /** Of the restored ones. A point in time, and an unread snapshot, have none. */
  readonly standings: readonly Standing[];
  readonly survivors: Survivors;
  /** The sequencers that have survived, as they are now, if they are restored too. */
  readonly rolledBack: readonly Standing[];
  /** Whether enough sequencers are not restored that the others could catch up from them. */
  readonly canJoin: boolean;
  /** Set if the members need not go back. */
  readonly peerHelp: PeerHelp | undefined;
  readonly problem: QuorumProblem | undefined;
}

/** `arePeersConfirmed`: the operator has confirmed that the peers which cannot be read have survived. */
export function predictQuorum(
  { synchronizer, live }: SurveyedSynchronizer,
  chosen: readonly SynchronizerPart[],
  arePeersConfirmed: boolean,
): QuorumOutlook {
  const parts = new Map(chosen.map((part) => [formatId(part), part]));
  const restoredIds = new Set(chosen.filter(({ isRestored }) => isRestored).map(formatId));
  const restored = synchronizer.sequencers.filter((each) => isAmong(each, restoredIds));

  const listParts = (each: ConfiguredSequencer) => [parts.get(each.sequencer.id), parts.get(each.orderer.id)];
  const isAtPoint = (each: ConfiguredSequencer) => listParts(each).some((part) => part?.log !== undefined);
  const standings = restored.flatMap((each) => {
    const [sequencer, orderer] = listParts(each);
    return (sequencer && !isAtPoint(each) ? toStanding(each.id, sequencer, orderer) : undefined) ?? [];
  });

  const staying = new Map([...live].filter(([id]) => !restored.some((each) => each.id === id)));
  const survivors = judgeSurvivors(synchronizer, standings, staying);
  const canJoin = canJoinSurvivors(synchronizer.total, restored.length);
  const peerHelp = canJoin && !restored.some(isAtPoint) ? findPeerHelp(survivors, arePeersConfirmed) : undefined;

  const all = [...standings, ...survivors.complete, ...survivors.incomplete];
  const isPredictable = synchronizer.isBft && all.length === synchronizer.total;
  const problem = peerHelp === undefined && isPredictable ? findQuorumProblem(all) : undefined;
  const rolledBack = restored.flatMap(({ id }) => live.get(id) ?? []);
  return { synchronizer, restored, standings, survivors, rolledBack, canJoin, peerHelp, problem };
}

function findPeerHelp({ complete, unseen, needed }: Survivors, arePeersConfirmed: boolean): PeerHelp | undefined {
  if (complete.length >= needed) return 'seen';
  return arePeersConfirmed && complete.length + unseen.length >= needed ? 'confirmed' : undefined;
}

/** The survivors that keep the restored sequencers from catching up, because they have pruned the blocks between. */
export function listPrunedSurvivors({ survivors, standings }: QuorumOutlook): Standing[] {
  const { complete, incomplete, unseen, needed } = survivors;
  if (complete.length + unseen.length >= needed) return [];

  return incomplete.filter(({ lowestBlock = 0 }) => standings.some(({ decided }) => lowestBlock > decided + 1));
}
