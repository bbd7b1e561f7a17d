import { formatIsoSeconds } from '#core/names.ts';
import { describeLoading, HOW_TO_WARM } from '#core/restore/lazy-loading.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { CopyResult } from '#features/restore/kinds/rds/copy/copy.ts';
import type { CreatedCopy } from '#features/restore/kinds/rds/copy/create.ts';
import type { OpenCopies } from '#features/status/network/copies.ts';
import type { RenderAdvice } from '../../command.ts';

const formatTime = (instant: string): string => formatIsoSeconds(Date.parse(instant));

export function formatCopy({ set, copy, dumps }: CopyResult, render: RenderAdvice): string[] {
  const lines =
    copy === null ? [`No copy was created, because ${set} has no database in RDS.`] : formatCreated(copy, render);
  if (dumps.length === 0) return lines;

  return [
    ...lines,
    'Read a dump directly. Replace TABLE with the name of a table, without its schema:',
    ...dumps.flatMap(({ component, command }) => [`  ${component}:`, `    ${command}`]),
    'A view or a partitioned table gives no table.sql, because it has no rows of its own. Give --table for each partition.',
  ];
}

function formatCreated(
  { name, recoveryPoint, until, secret, region, databases, remove }: CreatedCopy,
  render: RenderAdvice,
): string[] {
  const loading = databases.flatMap(({ id, coldStorage }) =>
    coldStorage ? `${describeLoading(id, coldStorage)}.` : [],
  );
  const readSecret = `aws secretsmanager get-secret-value --region ${region} --secret-id ${secret}`;
  return [
    `The copy ${name} is ready, with the data of ${formatTime(recoveryPoint)}.`,
    'It has the node’s keys, and the passwords of all users except the master user. Never start a node on it.',
    'Connect from a machine that its security group admits:',
    `  export PGPASSWORD=$(${readSecret} --query SecretString --output text)`,
    ...databases.map(({ components, host, port, user = 'postgres', database = 'postgres' }) => {
      const login = `-U ${quoteShellArg(user)} -d ${quoteShellArg(database)}`;
      return `  psql -h ${host} -p ${port} ${login}  # ${components.join(', ')}`;
    }),
    ...(loading.length === 0 ? [] : [...loading, render(HOW_TO_WARM)]),
    `The stack deletes it within an hour after ${formatTime(until)}. To delete it now: ${remove}`,
  ];
}

export const formatRemovedCopies = (names: readonly string[]): string[] =>
  names.map((name) => `${name} is removed. RDS takes some minutes to delete its databases.`);

/** The rows of `status` for a node's copies. */
export function renderCopyRows(copies: OpenCopies | undefined): [string, string][] {
  if (copies === undefined) return [];
  if (copies.unasked !== undefined) return [['copies', `unknown: ${copies.unasked}`]];

  return copies.answer.map(({ name, set, pointInTime, by, until, isOverdue, remove }) => {
    const state = pointInTime === undefined ? set : formatTime(pointInTime);
    const end = isOverdue ? `NOT DELETED, although it expired at ${formatTime(until)}` : `until ${formatTime(until)}`;
    return ['copy', `${name} of ${state}, by ${by}, ${end}: ${remove}`];
  });
}
