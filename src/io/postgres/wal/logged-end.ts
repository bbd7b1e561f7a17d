import { formatIsoSeconds } from '#core/names.ts';

/** A client that connects too early causes such a line. */
const REFUSED_CONNECTION = /the database system is/;

const LAST_COMMIT = /last completed transaction was at log time (\S+ [\d:]+)(\.\d+)?([+-][\d:]+)/;

/** Why a restored server has ended, from the last lines of its log. Undefined if they do not say. */
export function explainLoggedEnd(log: string): string | undefined {
  const lines = log.split('starting PostgreSQL').at(-1)?.split('\n') ?? [];
  const fatal = lines.findLast((line) => /FATAL|PANIC/.test(line) && !REFUSED_CONNECTION.test(line));
  if (fatal?.includes('recovery ended before configured recovery target') !== true) return fatal?.trim();

  // `--at` drops the fraction of a second, and with it that commit.
  const [, second, fraction, zone] = LAST_COMMIT.exec(lines.join('\n')) ?? [];
  const time = Date.parse(`${second}${zone}`) + (fraction === undefined ? 0 : 1000);
  const choice = Number.isNaN(time)
    ? 'from a backup'
    : `with \`--at ${formatIsoSeconds(time)}\`, or from a later backup`;
  return `it cannot read the archived log as far as the planned time. \`pgbackrest verify\` names damaged files. Unless you can bring them back, run \`ledgerhold restore run --abandon\`, and restore ${choice}`;
}
