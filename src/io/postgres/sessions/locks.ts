import { getErrorMessage } from '#core/errors.ts';
import { CaptureFailed } from '#core/sets/receipts.ts';
import { escapeInvisible } from '#core/text/printable.ts';
import type { Connection } from '../connection.ts';
import { TableLocked } from '../errors.ts';
import { getSqlState, LOCK_NOT_AVAILABLE } from '../sql-state.ts';
import type { Session, SqlRow } from './session-port.ts';

/** How long to wait for a lock. Meanwhile our snapshot holds back the server's vacuum, and the node may be stopped. */
export const LOCK_WAIT_SECONDS = 60;

/** Whether a statement, or the `LOCK TABLE` of `pg_dump`, gave up waiting. */
export const isLockTimeout = (error: unknown): boolean =>
  error instanceof CaptureFailed &&
  (getSqlState(error) === LOCK_NOT_AVAILABLE ||
    /canceling statement due to \w+ timeout[^]*LOCK TABLE/.test(error.message));

/**
 * Only ACCESS EXCLUSIVE keeps readers out, and does so already while it waits: then the session that it waits for is the
 * one to end. A prepared transaction has no process. Other users' times are hidden without `pg_read_all_stats`.
 */
const HOLDERS = `SELECT n.nspname, c.relname, nullif(holder.pid, 0), a.usename, a.application_name,
    to_char(a.xact_start AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"')
  FROM pg_locks l JOIN pg_class c ON c.oid = l.relation JOIN pg_namespace n ON n.oid = c.relnamespace
  CROSS JOIN LATERAL (SELECT CASE WHEN l.granted THEN l.pid ELSE (pg_blocking_pids(l.pid))[1] END AS pid) holder
  LEFT JOIN pg_stat_activity a ON a.pid = holder.pid
  WHERE l.mode = 'AccessExclusiveLock' AND c.relpersistence <> 't'
    AND l.database = (SELECT oid FROM pg_database WHERE datname = current_database())
  ORDER BY c.relkind NOT IN ('r', 'p'), NOT l.granted, a.xact_start`;

/** Finds out who holds the lock that `statement` waited for. Uses a new session, because the failed one is unusable. */
export async function buildTableLockedError(
  { database }: Connection,
  statement: string,
  connect: () => Promise<Session>,
): Promise<CaptureFailed> {
  const waited = `database ${database}: gave up after ${LOCK_WAIT_SECONDS} s, because`;
  let rows: SqlRow[] = [];
  let unknown = 'its holder was not found, and may have ended';
  try {
    const session = await connect();
    try {
      rows = await session.queryRows(HOLDERS);
    } finally {
      await session.close();
    }
  } catch (error) {
    unknown = `its holder cannot be read: ${getErrorMessage(error)}`;
  }
  const words = new Set(statement.split(/[\s".,]+/));
  const row = rows.find(([, name]) => words.has(name ?? '')) ?? rows[0];
  if (row === undefined) {
    return new TableLocked(
      `${waited} of a lock; ${unknown}`,
      'Run again. If it happens again, look at pg_locks meanwhile.',
    );
  }
  const [schema, table, pid, user, application, since] = row;
  const locked = escapeInvisible(`${waited} the table ${schema}.${table} is locked`);
  if (pid === null) {
    return new TableLocked(
      `${locked} by a prepared transaction`,
      'Find it in pg_prepared_xacts, and let its owner commit it or roll it back. Then run again.',
    );
  }
  const began = since === null ? 'whose start only pg_read_all_stats may see' : `open since ${since}`;
  return new TableLocked(
    escapeInvisible(
      `${locked} by pid ${pid} (user ${user}, application ${application || 'unnamed'}), in a transaction ${began}`,
    ),
    `Let that transaction end, or end it with SELECT pg_terminate_backend(${pid}). Then run again.`,
  );
}
