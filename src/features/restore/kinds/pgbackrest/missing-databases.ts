import { catchLedgerholdError, defineError } from '#core/errors.ts';
import { formatIsoSeconds } from '#core/names.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { isDatabaseDropped } from '#io/postgres/failures.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import type { RunState } from '../../contracts/recovery.ts';

export const DatabaseNotInLog = defineError('DatabaseNotInLog', 'refused', (ids: readonly string[], at: number) => [
  `the server is restored to ${formatIsoSeconds(at)}, but has no database for ${ids.join(', ')} at that time`,
  'Run `ledgerhold restore run --abandon`, and start again with --at and a time before the database was dropped. If it was never dropped, check its name in the config, and that it existed at that time.',
]);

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
    if (error !== undefined && isDatabaseDropped(error)) missing.push(id);
  }
  if (missing.length > 0) throw new DatabaseNotInLog(missing, at);
}
