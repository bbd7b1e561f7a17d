import { defineError } from '../../../core/errors.ts';
import { DatabaseUnavailable, NoSuchDatabase } from '../errors.ts';
import { ThrowawayPostgresFailed } from '../servers/server.ts';
import { PgBackRestFailed } from './repository.ts';
import { ServerCommandFailed } from './server-shell.ts';

export const PgBackRestDamaged = defineError('PgBackRestDamaged', 'violation', (label: string, why: string) => [
  `pgBackRest’s backup ${label} is damaged: ${why}`,
  'Run `pgbackrest verify`, then `ledgerhold backup`, which will not build on this one.',
]);

/** pgBackRest's errors for a wrong checksum or format, and for a file that is missing from a backup. */
const DAMAGE = /ERROR: \[(026|029)\]|ERROR: \[055\].*\/backup\//;

/** What PostgreSQL logs when it gives up or crashes, and what a client then sees. */
const DEATH =
  /FATAL:|PANIC:|terminated by signal|could not find the database system|server closed the connection|terminated unexpectedly|in recovery mode/;

const RESOURCES =
  /no space left|quota exceeded|input\/output error|read-only file|out of memory|allocate memory|could not \w+ (?:anonymous )?shared memory|semaphore|could not fork|too many (?:open|clients)|signal (?:9|15)\b|administrator command|could not (?:bind|create any|create lock)|socket path/i;

/** Whether a server has failed because of what this machine has, or does meanwhile. */
export const lacksResources = (log: string): boolean => RESOURCES.test(log);

/** Causes in this machine's programs, or the settings of the temporary server. */
const SETUP =
  /permission|ownership|could not (?:load library|access file)|locale|incompatible with|parameter|configuration file|not registered/i;

/** A server that cannot be restored, or dies on its files, shows that the backup is bad, unless this machine is the cause. */
export function blameDeadServer(error: unknown, label: string): unknown {
  const hasDied =
    (error instanceof ThrowawayPostgresFailed || error instanceof DatabaseUnavailable) &&
    DEATH.test(error.message) &&
    !lacksResources(error.message) &&
    !SETUP.test(error.message);
  const isDamaged =
    (error instanceof PgBackRestFailed || error instanceof ServerCommandFailed) && DAMAGE.test(error.message);
  return hasDied || isDamaged || error instanceof NoSuchDatabase ? new PgBackRestDamaged(label, error.message) : error;
}
