import { formatCount } from '#core/text/format-count.ts';
import type { BlockDifference } from './blocks.ts';
import { ORDERER_GUIDE } from './messages.ts';
import { MAX_EPOCHS_APART, type QuorumProblem, type Standing, TESTED_SEQUENCERS } from './quorum.ts';

// What `status`, the plan and the run say about several sequencers. No text has a final period.

export const SEVERAL_SEQUENCERS_GUIDE = `${ORDERER_GUIDE}#several-sequencers`;

export function describeQuorumProblem(problem: QuorumProblem): string {
  const { id, height } = problem.newest;
  if (problem.kind === 'fork')
    return `${id} has blocks up to ${height}, which no orderer has, so the sequencers would fork`;

  return `the orderer of ${id} is ${formatCount(problem.epochs, 'epoch')} ahead of that of ${problem.next.id}, which can catch up on at most ${MAX_EPOCHS_APART}`;
}

export const describeFork = ({ block, sides }: BlockDifference): string =>
  `the sequencers have forked: block ${block} has one time in ${sides.map((side) => side.join(', ')).join(', and another in ')}`;

export const STOP_FORKED =
  'If a quorum has the same time, keep it running, and stop the other sequencers and each member that has read that block from them. Otherwise, stop all sequencers and members';

export function describeStanding({ id, height, decided, epoch }: Standing): string {
  const details = [
    ...(epoch === undefined ? [] : [`epoch ${epoch}`]),
    ...(decided > height ? [`decided up to ${decided}`] : []),
  ];
  return details.length === 0 ? `${id} at block ${height}` : `${id} at block ${height} (${details.join(', ')})`;
}

export const listSizeWarnings = (total: number): string[] =>
  total === TESTED_SEQUENCERS
    ? []
    : [`The recovery of a synchronizer with ${total} sequencers is not tested: only one with ${TESTED_SEQUENCERS} is`];

export const REJECTIONS_AFTERWARDS =
  'Canton can reject commands for about three minutes after sequencers have returned, for example because one is “currently blacklisted”. That ends by itself';

/** For a synchronizer that cannot catch up from survivors, and has the sequencers of other operators. */
export const listAgreements = (outside: readonly string[], quorum: number): string[] => [
  `Agree with the operators of ${outside.join(', ')} on one state of each sequencer. Exchange the highest epoch_number in ord_epochs: the two newest must be at most ${MAX_EPOCHS_APART} apart`,
  'Exchange the rows of ord_availability_batch, and add all of them to every restored orderer',
  `Start only the ${quorum} newest sequencers, and the others after those have delivered a new block`,
  'Afterwards, compare bft_ts in ord_metadata_output_blocks for the blocks since the oldest backup',
];

export const PAIR_ORDERERS =
  'In the config, list each orderer in the node of its sequencer, and name that sequencer with `reads`';
