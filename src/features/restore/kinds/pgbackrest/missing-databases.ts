import { catchLedgerholdError, defineError } from '#core/errors.ts';
import { formatIsoSeconds } from '#core/names.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { isDatabaseDropped } from '#io/postgres/failures.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import type { RunState } from '../../contracts/recovery.ts';
import { adviseEarlierTime, findLastSeenUnlessVaultLost } from '../../survey/fallen-log.ts';
import { listConfiguredDatabasesWithInvariants } from '../../survey/parts.ts';

export const DatabaseNotInLog = defineError(
  'DatabaseNotInLog',
  'refused',
  (ids: readonly string[], at: number, advice: string) => [
    `the server is restored to ${formatIsoSeconds(at)}, but has no database for ${ids.join(', ')} at that time`,
    `${advice} If the database was never dropped, check its name in the config, and that it existed at that time.`,
  ],
);

/** For a server that has replayed its log up to `at`. `databases`: by part id. Rejects with `DatabaseNotInLog`. */
export async function assertDatabasesPresent(
  databases: ReadonlyMap<string, PostgresSource>,
  at: number,
  run: RunState,
): Promise<void> {
  const connect = async (source: PostgresSource): Promise<void> => {
    await using _session = await openSession(parseConnection(source), { environment: run.ctx.childEnv });
  };

  const missing: string[] = [];
  for (const [id, source] of databases) {
    const error = await catchLedgerholdError(connect(source));
    if (error !== undefined && isDatabaseDropped(error)) missing.push(id);
  }
  const part = listConfiguredDatabasesWithInvariants(run.ctx).find(({ id }) => missing.includes(id));
  if (part === undefined) return;

  const seen = await findLastSeenUnlessVaultLost(run, { part, at });
  throw new DatabaseNotInLog(missing, at, adviseEarlierTime(run, seen, 'after-replay'));
}
