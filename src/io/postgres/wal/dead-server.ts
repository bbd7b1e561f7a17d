import { defineError, LedgerholdError } from '#core/errors.ts';
import { lacksResources } from '../../process/resources.ts';
import { NoSuchDatabase } from '../errors.ts';
import { ThrowawayPostgresFailed } from '../servers/server.ts';
import { getSqlState } from '../sql-state.ts';
import { PgBackRestFailed } from './repository.ts';
import { ServerCommandFailed } from './server-shell.ts';

export const PgBackRestDamaged = defineError('PgBackRestDamaged', 'violation', (label: string, why: string) => [
  `pgBackRest’s backup ${label} is damaged: ${why}`,
  'Run `pgbackrest verify`, then `ledgerhold backup`, which will not build on this one.',
]);

/** pgBackRest's errors for a wrong checksum or format, and for a file that is missing from a backup. */
const DAMAGE = /ERROR: \[(026|029)\]|ERROR: \[055\].*\/backup\//;

/** What PostgreSQL logs when it gives up or crashes. The log has no SQLSTATEs, but `lc_messages` is set to C. */
const DEATH = /FATAL:|PANIC:|terminated by signal|could not find the database system/;

/** Corrupt data, an internal error or a missing file. The files of a restored server are the backup itself. */
const DAMAGED_FILE_STATES = /^(?:XX|58P01)/;

/** A missing library has the same SQLSTATE as a missing data file. */
const MISSING_LIBRARY = /could not (?:load library|access file)/;

/** Causes in this machine's programs, or the settings of the temporary server. */
const SETUP =
  /permission|ownership|could not (?:load library|access file)|locale|incompatible with|parameter|configuration file|not registered/i;

/** The server has found its own files unusable. A lost connection has no such evidence: the server may have been killed. */
function isFileDamage(error: LedgerholdError): boolean {
  const { message } = error;
  if (lacksResources(message)) return false;
  const sqlState = getSqlState(error);
  if (sqlState !== undefined) return DAMAGED_FILE_STATES.test(sqlState) && !MISSING_LIBRARY.test(message);
  return error instanceof ThrowawayPostgresFailed && DEATH.test(message) && !SETUP.test(message);
}

/** Turns an error that shows damage in the restored files into `PgBackRestDamaged`. Returns any other error unchanged. */
export function blameDeadServer(error: unknown, label: string): unknown {
  if (!(error instanceof LedgerholdError)) return error;
  const isFromPgBackRest = error instanceof PgBackRestFailed || error instanceof ServerCommandFailed;
  const isDamaged = isFromPgBackRest
    ? DAMAGE.test(error.message)
    : error instanceof NoSuchDatabase || isFileDamage(error);
  return isDamaged ? new PgBackRestDamaged(label, error.message) : error;
}
