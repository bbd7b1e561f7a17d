import { type CheckFinding, toOkFinding, toSkippedFinding, toWarnFinding } from '#core/checks/results.ts';
import { findArchivedNode } from '#core/sets/archive.ts';
import type { ObservedCapture } from '#core/sets/probed.ts';
import { groupSequencers, lacksOrderer, type SequencerGroup } from '#protocols/canton/orderer/groups.ts';
import { listOrdererPairs, listUnpairedOrderers } from '#protocols/canton/orderer/pairs.ts';
import { findQuorumProblem, MAX_EPOCHS_APART, toStanding } from '#protocols/canton/orderer/quorum.ts';
import {
  describeQuorumProblem,
  PAIR_ORDERERS,
  SEVERAL_SEQUENCERS_GUIDE,
} from '#protocols/canton/orderer/quorum-messages.ts';
import { mapNodes } from '../access/concurrency.ts';
import type { SetStatus } from '../sets/status.ts';
import type { CheckedNode, NodeBackups } from './ports.ts';
import { type Candidates, toUsableBackup } from './sets.ts';
import { listStoredParts } from './stored-parts.ts';

/** The part of the checks' inspector that is needed here. */
interface Inspector {
  readonly nodes: readonly CheckedNode[];
  readonly now: Date;
  readBackups(node: CheckedNode): Promise<NodeBackups>;
  listSets(node: CheckedNode): Candidates;
  readRelatedCaptures(node: CheckedNode, set: SetStatus): Promise<ObservedCapture[]>;
}

function listSequencers(node: CheckedNode, backup: string, set: SetStatus) {
  return listOrdererPairs(listStoredParts(set)).map(({ sequencer, orderer }) => {
    const id = `${node.name}/${sequencer.component}`;
    const { reading, state, expectsPeers } = sequencer;
    const standing = toStanding(id, sequencer, orderer);
    return { id, node, backup, reading, state, isPaired: orderer !== undefined, expectsPeers, standing };
  });
}

type BackedUpSequencer = ReturnType<typeof listSequencers>[number];

interface NewestBackup {
  readonly sequencers: readonly BackedUpSequencer[];
  readonly hasUnpairedOrderer: boolean;
}

async function readNewestBackup(node: CheckedNode, inspector: Inspector): Promise<NewestBackup> {
  const { id = '', set } = (node.kind === 'sets' ? await inspector.readBackups(node) : {}).usable ?? {};
  // An archive's dumps are of the snapshots of the node in RDS.
  if (set?.manifest === undefined || findArchivedNode(set.manifest) !== undefined)
    return { sequencers: [], hasUnpairedOrderer: false };

  const hasUnpairedOrderer = listUnpairedOrderers(listStoredParts(set)).length > 0;
  return { sequencers: listSequencers(node, id, set), hasUnpairedOrderer };
}

/** The synchronizers with several BFT sequencers of which this node has one, as their newest backups show them. */
async function readGroups(node: CheckedNode, inspector: Inspector): Promise<SequencerGroup<BackedUpSequencer>[]> {
  const { sequencers: own } = await readNewestBackup(node, inspector);
  if (!own.some(({ reading, expectsPeers }) => reading?.peers !== undefined && !expectsPeers)) return [];

  const active = inspector.nodes.filter(({ isRetired }) => isRetired !== true);
  const backups = await mapNodes(active, (each) => readNewestBackup(each, inspector));
  const all = backups.flatMap(({ sequencers }) => sequencers);
  const hasUnpairedOrderer = backups.some((each) => each.hasUnpairedOrderer);

  return groupSequencers(all, hasUnpairedOrderer).filter(
    ({ isBft, sequencers }) => isBft && sequencers.some((each) => each.node.name === node.name),
  );
}

const isPredictable = ({ sequencers, outside }: SequencerGroup<BackedUpSequencer>): boolean =>
  outside.length === 0 && sequencers.every((each) => each.standing !== undefined && !lacksOrderer(each));

/** Leaves out the backups of a node that the recovery of all sequencers would pass over, or not start. */
export async function omitBackupsTooFarApart(node: CheckedNode, inspector: Inspector): Promise<NodeBackups> {
  const backups = await inspector.readBackups(node);

  for (const { sequencers } of (await readGroups(node, inspector)).filter(isPredictable)) {
    const problem = findProblem(sequencers);
    if (problem === undefined) continue;

    const text = `${backups.usable?.id} cannot be restored with the other sequencers: ${describeQuorumProblem(problem)}`;
    const rejections = [{ cause: 'not-fitting', text } as const, ...backups.rejections];
    const older = await findOlderBackups(sequencers, inspector);
    const own = (older ?? sequencers).filter((each) => each.node.name === node.name);

    if (older === undefined) {
      if (own.some(({ id }) => id === problem.newest.id)) return { rejections };
    } else if (own.some(({ backup }) => backup !== backups.usable?.id)) {
      const ids = [...own.map(({ backup }) => backup), backups.fitting?.id];
      return { ...backups, rejections, ...(await readOldestBackup(node, ids, inspector)) };
    }
  }
  return backups;
}

async function readOldestBackup(
  node: CheckedNode,
  ids: readonly (string | undefined)[],
  inspector: Inspector,
): Promise<Pick<NodeBackups, 'fitting'>> {
  const sets = inspector.listSets(node);
  const missing = new Set(ids.filter((id) => id !== undefined));

  for await (const set of sets) {
    missing.delete(set.id);
    if (missing.size > 0) continue;

    const backup = await toUsableBackup(
      set,
      sets,
      inspector.now,
      await inspector.readRelatedCaptures(node, set.status),
    );
    const { sourceNodes = [] } = (await inspector.readBackups(node)).fitting ?? {};
    return { fitting: { ...backup, sourceNodes } };
  }
  return {};
}

/**
 * Says whether a synchronizer with several sequencers would come back if all were lost. Only the first node with one of
 * its sequencers reports that. It reads the vault, and raises no alarm.
 */
export async function checkSequencerBackups(node: CheckedNode, inspector: Inspector): Promise<CheckFinding[]> {
  const findings: CheckFinding[] = [];
  for (const group of await readGroups(node, inspector))
    if (group.sequencers[0]?.node.name === node.name) findings.push(await judgeGroup(group, inspector));
  return findings;
}

const formatBackups = (sequencers: readonly BackedUpSequencer[]): string =>
  [...new Set(sequencers.map(({ backup }) => backup))].join(', ');

const findProblem = (sequencers: readonly BackedUpSequencer[]) =>
  findQuorumProblem(sequencers.flatMap(({ standing }) => standing ?? []));

async function judgeGroup(group: SequencerGroup<BackedUpSequencer>, inspector: Inspector): Promise<CheckFinding> {
  const { sequencers, outside, total } = group;
  const notChecked = `whether the synchronizer would come back from the loss of all ${total} sequencers is not checked`;

  const unknown = [...sequencers.flatMap(({ id, standing }) => (standing === undefined ? id : [])), ...outside];
  if (unknown.length > 0)
    return toSkippedFinding(
      'SEQUENCER_BACKUPS_UNCHECKED',
      `${notChecked}: no backup here has the blocks of ${unknown.join(', ')}`,
      `Back up all sequencers at the same time, also those of other operators: ${SEVERAL_SEQUENCERS_GUIDE}.`,
    );

  const unpaired = sequencers.filter(lacksOrderer).map(({ id }) => id);
  if (unpaired.length > 0)
    return toSkippedFinding(
      'SEQUENCER_BACKUPS_UNCHECKED',
      `${notChecked}: the backups name no orderer of ${unpaired.join(', ')}`,
      `${PAIR_ORDERERS}. Then take a backup.`,
    );

  const problem = findProblem(sequencers);
  if (problem === undefined)
    return toOkFinding(`the ${total} sequencers can be restored together from ${formatBackups(sequencers)}`);

  const older = await findOlderBackups(sequencers, inspector);
  const outcome =
    older === undefined
      ? 'No older backups are close enough either'
      : `A recovery of all would take ${formatBackups(older)}, and lose the later transactions`;
  const isOneNode = sequencers.every(({ node }) => node.name === sequencers[0]?.node.name);
  const advice = isOneNode
    ? 'Take a backup. If it is no closer, dump all sequencers from their primaries on one machine, or use `quiesce`'
    : 'List all sequencers in one node of the config';
  return toWarnFinding(
    'SEQUENCER_BACKUPS_APART',
    `the newest backups of the ${total} sequencers cannot be restored together: ${describeQuorumProblem(problem)}. ${outcome}`,
    `${advice}, so that each backup captures them within ${MAX_EPOCHS_APART} epochs: ${SEVERAL_SEQUENCERS_GUIDE}.`,
  );
}

/** As a plan does, it takes an older backup of the newest sequencer until the states fit. */
async function findOlderBackups(
  newest: readonly BackedUpSequencer[],
  inspector: Inspector,
): Promise<readonly BackedUpSequencer[] | undefined> {
  for (let chosen = newest; ;) {
    const problem = findProblem(chosen);
    if (problem === undefined) return chosen;

    const index = chosen.findIndex(({ id }) => id === problem.newest.id);
    const older = chosen[index] && (await findPreviousBackup(chosen[index], inspector));
    if (older === undefined) return undefined;
    chosen = chosen.with(index, older);
  }
}

async function findPreviousBackup({ id, node, backup }: BackedUpSequencer, inspector: Inspector) {
  let isOlder = false;
  for await (const set of inspector.listSets(node)) {
    const usable = isOlder && set.rejection === undefined ? listSequencers(node, set.id, set.status) : [];
    const found = usable.find((each) => each.id === id && each.standing !== undefined);
    if (found !== undefined) return found;
    isOlder ||= set.id === backup;
  }
  return undefined;
}
