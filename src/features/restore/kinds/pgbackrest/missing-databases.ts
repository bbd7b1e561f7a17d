import { catchLedgerholdError, defineError, type LedgerholdError } from '../../../../core/errors.ts';
import { formatIsoSeconds } from '../../../../core/names.ts';
import { type PostgresSource, parseConnection } from '../../../../io/postgres/connection.ts';
import { NoSuchDatabase } from '../../../../io/postgres/errors.ts';
import { openSession } from '../../../../io/postgres/sessions/session.ts';
import { getSqlState } from '../../../../io/postgres/sql-state.ts';
import type { RunState } from '../../contracts/recovery.ts';

export const DatabaseNotInLog = defineError('DatabaseNotInLog', 'refused', (ids: readonly string[], at: number) => [
  `the server is restored to ${formatIsoSeconds(at)}, but has no database for ${ids.join(', ')} at that time`,
  'Run `ledgerhold restore run --abandon`, and start again with --at and a time before the database was dropped. If it was never dropped, check its name in the config, and that it existed at that time.',
]);

/** PostgreSQL's answer for a database whose `DROP DATABASE` has begun. `psql` shows no SQLSTATE for a failed login. */
const OBJECT_NOT_IN_PREREQUISITE_STATE = '55000';
const INVALID_DATABASE = /cannot connect to invalid database/;

const isDropped = (error: LedgerholdError): boolean =>
  error instanceof NoSuchDatabase ||
  getSqlState(error) === OBJECT_NOT_IN_PREREQUISITE_STATE ||
  INVALID_DATABASE.test(error.message);

/** For a server that has replayed its log up to `at`. `databases`: by part id. Rejects with `DatabaseNotInLog`. */
export async function assertDatabasesPresent(
  databases: ReadonlyMap<string, PostgresSource>,
  at: number,
  { ctx }: RunState,
): Promise<void> {
  const connect = async (source: PostgresSource): Promise<void> => {
    await using _session = await openSession(parseConnection(source), { environment: ctx.childEnv });
  };

  const missing: string[] = [];
  for (const [id, source] of databases) {
    const error = await catchLedgerholdError(connect(source));
    if (error !== undefined && isDropped(error)) missing.push(id);
  }
  if (missing.length > 0) throw new DatabaseNotInLog(missing, at);
}
