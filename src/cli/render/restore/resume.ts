import type { ResumedBackups } from '../../../features/restore/resume.ts';

export const formatResumedBackups = ({ status, node, ended, reused, replaced }: ResumedBackups): string[] => [
  ...(ended === null ? [] : [`The restore that began at ${ended} has ended for ${node}, unchecked.`]),
  ...reused.map(({ component, at }) => `${component} is at ${at} again.`),
  ...replaced.map(
    ({ component, at, replaces }) => `${component}: the config names ${at}, but it is at ${replaces[0]}.`,
  ),
  status === 'RESUMED'
    ? `No restore blocks the backups of ${node}.`
    : 'The config names a replaced database. Correct it, or add --reuse-address if it leads to the node’s databases.',
];
