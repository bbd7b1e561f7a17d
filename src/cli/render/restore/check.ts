import type { WaitProgress } from '#core/restore/waits.ts';
import { type CounterpartyCounts, describeCounterpartyCounts } from '#core/sets/commitments.ts';
import { formatIsoMicroseconds } from '#core/text/format-counter.ts';
import { selectHangs } from '#features/restore/shared/orderer-problems.ts';
import { describeStepsForOutsideMembers, OUTSIDE_MEMBERS_TITLE } from '#features/restore/shared/wording.ts';
import type { RestoreCheckResult } from '#features/restore/steps/check-restore.ts';
import { CANNOT_START_GUIDE } from '#protocols/canton/orderer/messages.ts';
import { AFTER_FAILOVER, formatOrdererWarnings } from './failover.ts';
import { formatBulletSectionIfAny } from './steps.ts';

const RECOVER_AGAIN = `Restore an earlier point in time or another backup. See ${CANNOT_START_GUIDE}.`;

export function formatRestoreCheck({ status, comparison, failover, wrongStops = [] }: RestoreCheckResult): string[] {
  const { forks, open, compared, outside, waits, orderers = [] } = comparison;
  const isWaiting = waits.some(({ progress }) => progress.some(({ isOver }) => !isOver));
  const verdicts = {
    forked: 'The network would fork. Do not start it.',
    'cannot-start': 'A sequencer would never deliver a block. Do not start the network.',
    'wrong-stop': 'A server is not restored to the planned time. Make a new plan, and restore it again.',
    'not-compared':
      'Not everything could be compared. Do not start it yet, or if it is running, do not submit commands.',
    // Runbooks that were printed earlier tell the reader to expect the last sentence.
    fits: `No fork found.${isWaiting ? ' Do not submit commands yet.' : ''} No component is ahead of what it reads from (${compared} compared).`,
  };
  return [
    verdicts[status],
    ...forks.map((each) => `  - ${each}`),
    ...wrongStops.map((each) => `  - ${each}`),
    ...open.map((each) => `  - ${each}`),
    ...selectHangs(orderers).map(({ text }) => `  - ${text}`),
    ...(status === 'cannot-start' ? [RECOVER_AGAIN] : []),
    ...formatOrdererWarnings(orderers),
    ...formatBulletSectionIfAny(`${OUTSIDE_MEMBERS_TITLE}:`, describeStepsForOutsideMembers(outside)),
    ...(waits.length === 0 ? [] : ['', 'To wait for:']),
    ...waits.flatMap(({ node, component, text, progress }) => [
      `  - ${node}/${component}: ${text}`,
      ...progress.map((each) => `    ${formatWaitProgress(each)}`),
    ]),
    ...formatBulletSectionIfAny('Do not start these before they are restored from a backup:', failover?.ahead ?? []),
    ...formatBulletSectionIfAny(AFTER_FAILOVER, failover?.after ?? []),
  ];
}

export const formatCounterparties = (nodes: readonly { node: string; counts?: CounterpartyCounts }[]): string[] =>
  formatBulletSectionIfAny(
    'ACS commitments, which nothing waits for:',
    nodes.map(({ node, counts }) => `${node}: ${counts ? describeCounterpartyCounts(counts) : 'not checked'}`),
  );

/** Formats a progress line: the ledger time that a source has reached, and the time it must pass to end the wait. */
export function formatWaitProgress({ source, reached, needed, isOver }: WaitProgress): string {
  if (reached <= 0n) return `not yet: ${source} has not reported a time`;
  const times = `${formatIsoMicroseconds(reached) ?? reached}, and must pass ${formatIsoMicroseconds(needed) ?? needed}`;
  return `${isOver ? 'done' : 'not yet'}: the node’s catch-up with ${source} has reached ${times}`;
}
