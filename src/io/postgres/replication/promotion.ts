import { type PostgresSource, parseConnection } from '../connection.ts';
import { DatabaseNotReadable, PostgresToolFailed } from '../errors.ts';
import { openSession } from '../sessions/session.ts';
import type { ToolOptions } from '../tools.ts';

/** `at`: by when a server was promoted. `to`: the last commit it replayed from the old primary. In epoch milliseconds. */
export interface Promotion {
  readonly at: number;
  readonly to: number;
}

/** Undefined if the server was not promoted since its start, or if this user or server cannot show that. */
export async function queryPromotionTimes(
  source: PostgresSource,
  options: ToolOptions,
): Promise<Promotion | undefined> {
  await using session = await openSession(parseConnection(source), options);
  try {
    const [[maySee, to] = []] = await session.queryRows(
      `SELECT has_function_privilege('pg_ls_waldir()', 'EXECUTE') AND NOT pg_is_in_recovery(),
         extract(epoch FROM pg_last_xact_replay_timestamp())`,
    );
    if (maySee !== 't' || typeof to !== 'string') return undefined;
    const [[at] = []] = await session.queryRows(TIMELINE_START_SQL);
    return typeof at === 'string' ? { at: toMilliseconds(at), to: toMilliseconds(to) } : undefined;
  } catch (error) {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- services such as Aurora do not have these functions
    if (error instanceof PostgresToolFailed || error instanceof DatabaseNotReadable) return undefined;
    throw error;
  }
}

/**
 * Each promotion starts a WAL timeline and writes its history file, whose mtime PostgreSQL cuts to whole seconds. The old
 * primary may have made events earlier in that second, so its end counts. The query waits for that end, so that whatever
 * is read afterwards is dated after the promotion.
 */
const TIMELINE_START_SQL = `SELECT extract(epoch FROM modification) + 1,
    pg_sleep(least(1, extract(epoch FROM modification - clock_timestamp()) + 1))
  FROM pg_ls_waldir() WHERE name = left(pg_walfile_name(pg_current_wal_lsn()), 8) || '.history'`;

/** A promotion is dated up to this much too late, and never too early. */
export const PROMOTION_PRECISION_MS = 1000;

const toMilliseconds = (seconds: string): number => Math.trunc(Number(seconds) * 1000);

/**
 * Returns when a standby was promoted, in epoch milliseconds. Undefined if it is still a standby. A user without
 * `pg_monitor` gets the current time.
 */
export async function queryPromotionTime(source: PostgresSource, options: ToolOptions): Promise<number | undefined> {
  await using session = await openSession(parseConnection(source), options);
  const [[isStandby, maySee, now] = []] = await session.queryRows(
    `SELECT pg_is_in_recovery(), has_function_privilege('pg_ls_waldir()', 'EXECUTE'), extract(epoch FROM now())`,
  );
  if (isStandby === 't') return undefined;
  const [[since = now] = []] = maySee === 't' ? await session.queryRows(TIMELINE_START_SQL) : [];
  return toMilliseconds(since ?? '');
}

/** Promotes a standby, as a superuser. It has no standby of its own, so its commits must not wait for one. */
export async function promoteStandby(source: PostgresSource, options: ToolOptions): Promise<void> {
  await using session = await openSession(parseConnection(source), options);
  const [[isStandby, waitsFor] = []] = await session.queryRows(
    `SELECT pg_is_in_recovery(), btrim(current_setting('synchronous_standby_names')) <> ''`,
  );
  if (isStandby !== 't') return;
  // First, because a run that is killed after the promotion does not come here again.
  if (waitsFor === 't') await session.queryRows(`ALTER SYSTEM SET synchronous_standby_names = ''`);
  await session.queryRows('SELECT pg_reload_conf(), pg_promote()');
}

export async function isSuperuser(source: PostgresSource, options: ToolOptions): Promise<boolean> {
  await using session = await openSession(parseConnection(source), options);
  return (await session.queryRows(`SELECT current_setting('is_superuser')`))[0]?.[0] === 'on';
}
