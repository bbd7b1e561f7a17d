import type { ResumedBackups } from '#features/restore/run/resume.ts';
import type { RenderAdvice } from '../../command.ts';

export const formatResumedBackups = (
  { status, node, ended, abandoned, reused, replaced }: ResumedBackups,
  render: RenderAdvice,
): string[] => [
  ...(ended === null ? [] : [`The restore that began at ${ended} is closed for ${node}, without a \`restore check\`.`]),
  ...(abandoned.length === 0
    ? []
    : [`The recovery of ${abandoned.join(', ')} is given up: \`restore run\` would begin a new one.`]),
  ...abandoned
    .filter((each) => each !== node)
    .map((each) => render(`For the backups of ${each}, run \`ledgerhold restore resume --node ${each}\`.`)),
  status === 'RESUMED'
    ? `Backups of ${node} can run: no restore blocks them.`
    : replaced.length === 0
      ? `Backups of ${node} stay paused: it was not restored since the take-over, so its databases may be empty. Restore it. Only if it has all its data, add --has-data.`
      : `Backups of ${node} are still blocked: the config names a replaced database. Correct it, or add --reuse-address if it leads to the node’s databases.`,
  ...reused.map(({ component, at }) => `${component} is at ${at} again.`),
  ...replaced.map(
    ({ component, at, replaces }) =>
      `${component}: the config names ${at}, but the restored database is at ${replaces[0]}.`,
  ),
];
