import { RESTORED_TO } from '#core/restore/server-steps.ts';
import { type PostgresSource, parseConnection } from '../connection.ts';
import { openSession } from '../sessions/session.ts';

/** The state of a point-in-time recovery: since when the restored server has run, or why it is not restored yet. */
export type RecoveryStatus =
  | { readonly since: number; readonly why?: never; readonly isPaused?: never }
  | { readonly why: string; readonly since?: never; readonly isPaused?: boolean };

/** Checks a recovery. Its target time must be in `recovery_target_time`, or else in the `RESTORED_TO` setting. */
export async function readRecoveryStatus(
  source: PostgresSource,
  expectedTargetTime: string,
  environment: NodeJS.ProcessEnv,
): Promise<RecoveryStatus> {
  await using session = await openSession(parseConnection(source), { environment });
  const [[isReading, target, since, paused] = []] = await session.queryRows(
    `SELECT pg_is_in_recovery(),
       extract(epoch FROM coalesce(
         nullif(current_setting('recovery_target_time'), ''), nullif(current_setting('${RESTORED_TO}', true), '')
       )::timestamptz),
       extract(epoch FROM pg_postmaster_start_time()),
       CASE WHEN pg_is_in_recovery() THEN pg_is_wal_replay_paused() END`,
  );
  if (target === null || Number(target) * 1000 !== Date.parse(expectedTargetTime))
    return { why: `is not restored to ${expectedTargetTime} yet` };
  if (paused === 't') return { why: 'has paused in its log', isPaused: true };
  return isReading === 't' ? { why: 'still reads its log' } : { since: Math.trunc(Number(since) * 1000) };
}
