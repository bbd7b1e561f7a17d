import type { Maintenance } from '../../core/maintenance.ts';
import { createTimeFormatter } from '../../core/report/period.ts';

const formatNodes = (all: readonly Maintenance[]): string => all.map(({ node }) => node).join(', ');

export const formatAnnouncedMaintenance = (
  all: readonly Maintenance[],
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
  'If you finish earlier, run:',
  `  ${endCommand}`,
];

export const formatEndedMaintenance = (all: readonly Maintenance[]): string[] => [
  all.length === 0
    ? 'No maintenance is under way.'
    : `Maintenance of ${formatNodes(all)} has ended. The scheduler takes a backup as soon as the node answers.`,
];
