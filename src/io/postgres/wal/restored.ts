import { RESTORED_TO } from '../../../core/restore/server-steps.ts';
import { connectionOf, type PostgresSource } from '../connection.ts';
import { openSession } from '../sessions/session.ts';

/** A server that was to be restored by its log: since when it runs, or why it is not restored yet. */
export type Restored =
  | { readonly since: number; readonly why?: never }
  | { readonly why: string; readonly since?: never };

/** `to`: the time that the server goes back to. Its settings have it: as the recovery target, or else as our own. */
export async function readRestored(
  source: PostgresSource,
  to: string,
  environment: NodeJS.ProcessEnv,
): Promise<Restored> {
  const session = await openSession(connectionOf(source), { environment });
  try {
    const [[isReading, target, since] = []] = await session.rows(
      `SELECT pg_is_in_recovery(),
         extract(epoch FROM coalesce(
           nullif(current_setting('recovery_target_time'), ''), nullif(current_setting('${RESTORED_TO}', true), '')
         )::timestamptz),
         extract(epoch FROM pg_postmaster_start_time())`,
    );
    if (target === null || Number(target) * 1000 !== Date.parse(to)) return { why: `is not restored to ${to} yet` };
    return isReading === 't' ? { why: 'still reads its log' } : { since: Math.trunc(Number(since) * 1000) };
  } finally {
    await session.close();
  }
}
