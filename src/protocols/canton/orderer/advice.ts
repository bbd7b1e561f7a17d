import { formatSeconds } from '#core/time/format-seconds.ts';
import {
  ALLOCATE_PARTY,
  describeHang,
  describeMissingBlocks,
  describeSilence,
  NO_TOPOLOGY_CHANGE,
  ORDERER_GUIDE,
  SAFE_LAYOUTS,
} from './messages.ts';
import type { ForkRisk, RestartProblem, SynchronizerPart } from './outlook.ts';
import { SEVERAL_SEQUENCERS_GUIDE } from './quorum-messages.ts';

const formatId = ({ node, component }: SynchronizerPart): string => `${node}/${component}`;

/** A network under load makes about this many blocks in the time in which an idle one makes one. */
const BUSY_FACTOR = 25;

/** What to expect after a restore, and what not to do then. Without a final period. */
export function describeRestartProblem(problem: RestartProblem): string {
  const id = formatId(problem.sequencer);
  switch (problem.kind) {
    case 'hangs':
      return `after a restore, ${describeHang(id, problem.cause)}`;
    case 'may-hang':
      return `after a restore, ${id} may not start: a successor cannot start from the last block of an epoch until it has had a topology change`;
    case 'gap':
      return `${describeMissingBlocks(id, problem.missingBlocks)}. After a restore, the synchronizer looks healthy but ${describeSilence(problem.missingBlocks)}. ${NO_TOPOLOGY_CHANGE}`;
    case 'earlier':
      return `the orderer of ${id} lacks the blocks of ${formatSeconds(problem.seconds)}. After a restore, the synchronizer looks healthy but drops every request for that long, or for about ${formatSeconds(problem.seconds * BUSY_FACTOR)} if it was busy. ${NO_TOPOLOGY_CHANGE}`;
    case 'unread':
      return `whether ${id} would start after a restore is not checked: ${problem.reason}`;
  }
}

/** The same for databases that a node is about to start from. Without a final period. */
export function describeStartProblem(problem: RestartProblem): string {
  const id = formatId(problem.sequencer);
  switch (problem.kind) {
    case 'hangs':
      return describeHang(id, problem.cause);
    case 'gap':
      return `${describeMissingBlocks(id, problem.missingBlocks)}. Once started, the synchronizer looks healthy but ${describeSilence(problem.missingBlocks)}. ${NO_TOPOLOGY_CHANGE}`;
    case 'unread':
      return `whether ${id} can start is not checked: ${problem.reason}`;
    case 'may-hang':
    case 'earlier':
      return describeRestartProblem(problem);
  }
}

/** How the next backup avoids the problem. `backUp`: the command that takes it. */
export function adviseNextBackup(problem: RestartProblem, backUp: string): string {
  if (problem.kind === 'unread') return 'Backups continue. `ledgerhold restore test --start` shows whether it starts.';

  const isSuccessor =
    problem.kind === 'may-hang' || (problem.kind === 'hangs' && problem.cause === 'successor-at-epoch-end');
  if (isSuccessor) return `${ALLOCATE_PARTY}, and then run ${backUp}.`;
  if (problem.kind === 'hangs' && problem.cause === 'own-event-pruned')
    return `If the sequencer has been restarted since that pruning, make no topology change. Otherwise, keep it running, allocate a party, which gives it a later event, and then run ${backUp}.`;
  if (problem.kind === 'earlier') return `${SAFE_LAYOUTS}. See ${ORDERER_GUIDE}.`;
  return `Run ${backUp}. If that backup has a gap too, see ${ORDERER_GUIDE}.`;
}

/** Without a final period. */
export function describeForkRisk({ ahead, behind }: ForkRisk): string {
  const behindIds = behind.map(formatId).join(', ');
  const aheadIds = ahead.length === 0 ? 'the surviving sequencers' : ahead.map(formatId).join(', ');
  return `the sequencers continue from different blocks, so the synchronizer can fork: ${behindIds} can order the newest blocks of ${aheadIds} differently. Before you start any of them, read ${SEVERAL_SEQUENCERS_GUIDE}`;
}
