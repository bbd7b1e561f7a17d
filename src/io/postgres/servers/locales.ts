import { LedgerholdError } from '#core/errors.ts';
import type { LeftOut } from '#core/restore/left-out.ts';
import type { Session } from '../sessions/session-port.ts';
import { getSqlState } from '../sql-state.ts';
import type { CreateDatabaseOptions } from './database-options.ts';

const INVALID_PARAMETER_VALUE = '22023';

const BUILT_IN = ["'C'", "'POSIX'"];

/** Each locale gets a session of its own, because a failed statement may end one. */
type Connect = () => Promise<Session & AsyncDisposable>;

/**
 * Lists the locales of a database that the server's operating system lacks. Changes nothing. `pg_collation` cannot tell:
 * it has only the locales that were installed when the server was created.
 */
export async function listMissingLocales(options: CreateDatabaseOptions, connect: Connect): Promise<LeftOut[]> {
  const literals = new Set(['LOCALE', 'LC_COLLATE', 'LC_CTYPE'].flatMap((name) => options.get(name) ?? []));
  const missing: LeftOut[] = [];

  for (const literal of literals) {
    if (BUILT_IN.includes(literal) || !(await lacksLocale(literal, connect))) continue;
    missing.push({
      what: `the locale ${literal}`,
      why: 'the server’s operating system does not have it, and its default may sort and compare text differently',
      make: `-- install the locale ${literal} on the server’s machine, as with locale-gen, and restart PostgreSQL`,
    });
  }
  return missing;
}

/** Every user may set `lc_time`. False if the server refuses for another reason. */
async function lacksLocale(literal: string, connect: Connect): Promise<boolean> {
  try {
    await using session = await connect();
    await session.queryRows(`SELECT pg_catalog.set_config('lc_time', ${literal}, true)`);
    return false;
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return getSqlState(error) === INVALID_PARAMETER_VALUE;
  }
}
