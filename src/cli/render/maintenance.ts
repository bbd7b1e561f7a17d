import type { Maintenance } from '#core/alarms/maintenance.ts';
import { createTimeFormatter } from '#core/reports/period.ts';
import type { PageDeadline } from '#features/checks/page-deadlines.ts';

const formatNodes = (all: readonly Maintenance[]): string => all.map(({ node }) => node).join(', ');

const formatPageDeadline = ({ node, at }: PageDeadline, timeZone: string): string =>
  `Without a new backup, ${node} pages by ${createTimeFormatter(timeZone)(Date.parse(at))}, even if the maintenance is renewed.`;

export const formatAnnouncedMaintenance = (
  all: readonly Maintenance[],
  earliest: PageDeadline | undefined,
  timeZone: string,
  endCommand: string,
): string[] => [
  ...all
    .slice(0, 1)
    .map(
      ({ until, reason }) =>
        `Maintenance of ${formatNodes(all)} until ${createTimeFormatter(timeZone)(Date.parse(until))} (${timeZone}): ${reason}`,
    ),
  'Scheduled backups and alarms about missing ones wait until then. Damage and forks still page.',
  ...(earliest === undefined ? [] : [formatPageDeadline(earliest, timeZone)]),
  'If you finish earlier, run:',
  `  ${endCommand}`,
];

export const formatEndedMaintenance = (all: readonly Maintenance[]): string[] => [
  all.length === 0
    ? 'No maintenance is under way.'
    : `Maintenance of ${formatNodes(all)} has ended. The scheduler takes a backup as soon as the node answers.`,
];
