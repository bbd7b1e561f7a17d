import type { WaitProgress } from '../../../core/restore/waits.ts';
import { formatIsoMicroseconds } from '../../../core/sets/positions.ts';
import type { Checked } from '../../../features/restore/plan/check-network.ts';
import { describeMembers, OUTSIDE_MEMBERS } from './lost-plan.ts';
import { list } from './steps.ts';

export function checkText({ forks, open, compared, outside, waits }: Checked): string[] {
  const verdict =
    forks.length > 0
      ? 'The network would fork. Do not start it.'
      : open.length > 0
        ? 'Not everything could be compared. Do not start it yet.'
        : `No component is ahead of what it reads from (${compared} compared).`;
  return [
    verdict,
    ...forks.map((each) => `  - ${each}`),
    ...open.map((each) => `  - ${each}`),
    ...list(`${OUTSIDE_MEMBERS}:`, describeMembers({ outside })),
    ...(waits.length === 0 ? [] : ['', 'To wait for:']),
    ...waits.flatMap(({ node, component, text, progress }) => [
      `  - ${node}/${component}: ${text}`,
      ...progress.map((each) => `    ${progressText(each)}`),
    ]),
  ];
}

/** How far a source is on the way to the time that it must pass. */
export function progressText({ source, reached, needed, isOver }: WaitProgress): string {
  if (reached <= 0n) return `not yet: ${source} has shown no time`;
  const times = `${formatIsoMicroseconds(reached) ?? reached}, needs more than ${formatIsoMicroseconds(needed) ?? needed}`;
  return `${isOver ? 'done' : 'not yet'}: ${source} is at ${times}`;
}
