import { UNSEEN_PEERS } from '#core/restore/peer-help.ts';
import { getQuorumSize } from '#core/sets/quorums.ts';
import type { GroupCaution } from '#features/restore/contracts/groups.ts';
import { lacksOrderer } from '#protocols/canton/orderer/groups.ts';
import { selectFirstToStart, sortNewestFirst } from '#protocols/canton/orderer/quorum.ts';
import {
  describeQuorumProblem,
  describeStanding,
  listAgreements,
  listSizeWarnings,
  PAIR_ORDERERS,
  SEVERAL_SEQUENCERS_GUIDE,
} from '#protocols/canton/orderer/quorum-messages.ts';
import { listPrunedSurvivors, type QuorumOutlook } from './outlook.ts';

const formatIds = (all: readonly { readonly id: string }[]): string => all.map(({ id }) => id).join(', ');

const OTHER_ORDERING =
  'The backups have no BFT orderer, so the recovery compares no blocks, and the ordering service must still have every block since the backup. This is not tested';

/** Says how a synchronizer with several sequencers comes back, and which survivors were seen. */
export function describeQuorumOutlook(outlook: QuorumOutlook): GroupCaution[] {
  const { synchronizer, restored, peerHelp } = outlook;
  const sentences = [
    ...(peerHelp === undefined ? describeRebuild(outlook) : describeCatchUp(outlook)),
    ...describeSurvivors(outlook),
    ...(synchronizer.isBft
      ? [...describeUnnamedOrderers(outlook), ...listSizeWarnings(synchronizer.total)]
      : [OTHER_ORDERING]),
  ];
  return restored.slice(0, 1).map(({ id }) => ({ about: id, text: `${sentences.join('. ')}.` }));
}

function describeUnnamedOrderers({ synchronizer }: QuorumOutlook): string[] {
  const unpaired = synchronizer.sequencers.filter(lacksOrderer);
  if (unpaired.length === 0) return [];

  return [
    `The config names no orderer of ${formatIds(unpaired)}, so the recovery cannot predict a fork, and copying the batches and comparing the blocks are manual steps`,
    `${PAIR_ORDERERS}, and then plan again`,
  ];
}

/** For restored orderers that no outlook covers, because their sequencers are not known. */
export const describeAmbiguousOrderers = (ids: readonly string[]): GroupCaution[] =>
  ids.slice(0, 1).map((about) => ({
    about,
    text: `the config does not name the sequencer of ${ids.join(', ')}, so the recovery supplies no batches from other orderers, and compares no blocks. ${PAIR_ORDERERS}, and then plan again.`,
  }));

function describeCatchUp({ synchronizer: { total }, restored }: QuorumOutlook): string[] {
  const catchUp = `${formatIds(restored)} will catch up from the surviving sequencers, so the members need not go back, and the synchronizer loses no transaction`;
  if (total - restored.length >= getQuorumSize(total)) return [catchUp];

  return [
    catchUp,
    'The survivors cannot order blocks alone, so the recovery copies their batches to the restored orderers, and has the survivors restarted',
  ];
}

function describeSurvivors({ survivors: { complete, incomplete, unseen }, peerHelp }: QuorumOutlook): string[] {
  const format = (standings: typeof complete) => standings.map(describeStanding).join(', ');
  const notRead = peerHelp === 'confirmed' ? 'Not read, but confirmed by you' : 'Not read';
  return [
    ...(complete.length === 0 ? [] : [`Survivors with every block since the backup: ${format(complete)}`]),
    ...(incomplete.length === 0 ? [] : [`Survivors without all of those blocks: ${format(incomplete)}`]),
    ...(unseen.length === 0 ? [] : [`${notRead}: ${unseen.join(', ')}`]),
  ];
}

function describeRebuild(outlook: QuorumOutlook): string[] {
  const { synchronizer, restored, survivors, canJoin } = outlook;
  const { total, outside } = synchronizer;
  const { complete, unseen, needed } = survivors;

  const mayBeConfirmed = canJoin && complete.length < needed && complete.length + unseen.length >= needed;
  return [
    `the recovery restores ${restored.length} of the synchronizer’s ${total} sequencers, and no member may be ahead of them`,
    ...(mayBeConfirmed ? [describeConfirmation(needed)] : []),
    ...describeRolledBackSurvivors(outlook),
    ...describeObstacle(outlook),
    ...(canJoin ? [] : describeStartOrder(outlook)),
    ...(outside.length === 0 || canJoin ? [] : listAgreements(outside, getQuorumSize(total))),
  ];
}

const describeConfirmation = (needed: number): string =>
  `If at least ${needed} other sequencers have survived with every block since the backup, confirm that with --accept ${UNSEEN_PEERS}, and the members can keep running`;

function describeRolledBackSurvivors({ rolledBack, standings }: QuorumOutlook): string[] {
  const newest = Math.max(...standings.map(({ height }) => height));

  return rolledBack.map(({ id, height }) => {
    const loss = height > newest ? `blocks ${newest + 1} to ${height}, with every transaction in them` : 'no block';
    return `${id} has survived, but the others cannot catch up from it, so it goes back too. That gives up ${loss}`;
  });
}

function describeObstacle(outlook: QuorumOutlook): string[] {
  const { problem, synchronizer } = outlook;
  const pruned = listPrunedSurvivors(outlook);
  const everyNode = [...new Set(synchronizer.sequencers.map(({ sequencer }) => sequencer.node))].join(' ');
  const advice = `\`ledgerhold restore plan --lost ${everyNode}\` looks for older backups of all sequencers. See ${SEVERAL_SEQUENCERS_GUIDE}`;

  if (pruned.length > 0)
    return [`They cannot catch up, because ${formatIds(pruned)} has pruned blocks that they need`, advice];
  if (problem === undefined) return [];
  return [`The recovery will stop before it starts them, because ${describeQuorumProblem(problem)}`, advice];
}

function describeStartOrder({ synchronizer, restored, standings, survivors, problem }: QuorumOutlook): string[] {
  if (problem !== undefined || survivors.unseen.length > 0) return [];

  const batches = 'It gives every restored orderer the batches of the others';
  if (getQuorumSize(synchronizer.total) === synchronizer.total) return [batches];
  if (standings.length < restored.length) return [`${batches}, and starts the oldest sequencer last`];

  const first = selectFirstToStart(synchronizer.total, standings);
  const last = standings.filter(({ id }) => !first.includes(id));
  return [
    `The backups have ${sortNewestFirst(standings).map(describeStanding).join(', ')}`,
    `${batches}, and starts ${formatIds(last)} only after the others have delivered a new block`,
  ];
}
