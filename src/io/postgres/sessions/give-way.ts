import { setTimeout } from 'node:timers/promises';
import type { CaptureFailed } from '#core/sets/receipts.ts';
import { escapeInvisible } from '#core/text/printable.ts';
import type { Connection } from '../connection.ts';
import { DumpGaveWay } from '../errors.ts';
import type { Session, SqlRow } from './session-port.ts';

/** While a statement waits for a table, all later ones that use the table wait behind it. */
const POLL_MS = 2_000;

/** While a request for one of these table locks is waiting, writers queue behind it. */
const BLOCKING_MODES = "'{ShareLock,ShareRowExclusiveLock,ExclusiveLock,AccessExclusiveLock}'";

/**
 * A session of another program that waits for one of ours, as a schema migration does for `pg_dump`. Needs no privilege.
 * It does not name the statement, which may hold a secret.
 *
 * A concurrent index build waits for the dump's transaction (`virtualxid`), not for a table, and blocks no reader or
 * writer. It counts only if another statement is waiting behind it.
 */
const WAITER = `SELECT waiter.pid, waiter.application_name, l.relation::regclass::text
  FROM pg_locks l JOIN pg_stat_activity waiter USING (pid)
  WHERE NOT l.granted AND waiter.datname = current_database() AND waiter.application_name <> 'ledgerhold'
    AND EXISTS (SELECT FROM pg_stat_activity ours WHERE ours.pid = ANY (pg_blocking_pids(l.pid))
      AND ours.application_name = 'ledgerhold' AND ours.usename = session_user)
    AND (l.locktype <> 'virtualxid' OR EXISTS (SELECT FROM pg_locks queued
      WHERE NOT queued.granted AND queued.mode = ANY (${BLOCKING_MODES}) AND l.pid = ANY (pg_blocking_pids(queued.pid))
        AND queued.locktype = 'relation'))
  LIMIT 1`;

/** Returns at most one row: the waiting process, its application and the table. `session` must be in a transaction. */
export async function findWaiter(session: Session): Promise<readonly SqlRow[]> {
  // An error must not end the transaction whose snapshot is dumped. That keeps its first view of `pg_stat_activity`.
  await session.run('SAVEPOINT watch; SELECT pg_stat_clear_snapshot()');
  const rows = await session.queryRows(WAITER);
  await session.run('RELEASE watch');
  return rows;
}

/** Resolves to `DumpGaveWay` once a statement waits for the dump, or to undefined when `signal` aborts. Never rejects. */
export async function watchForWaiter(
  session: Session,
  { database }: Connection,
  signal: AbortSignal,
): Promise<CaptureFailed | undefined> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- an abort ends the watch
  while (await setTimeout(POLL_MS, true, { signal }).catch(() => false)) {
    // `pg_dump` has its own connection, and may well finish without this one.
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- only the courtesy to a waiting session ends
    const rows = await findWaiter(session).catch(() => undefined);
    if (rows === undefined) break;
    const [pid, application, table] = rows[0] ?? [];
    if (pid === undefined) continue;
    const waiter = `pid ${pid} (${application || 'unnamed'}) waited for its lock${table ? ` on ${table}` : ''}`;
    return new DumpGaveWay(
      escapeInvisible(`the dump of database ${database} was ended, because ${waiter}`),
      'The scheduler tries again. Announce an upgrade with `ledgerhold nodes maintenance`. If this repeats, reschedule the job that locks the table. If the node itself takes the lock, as a BFT sequencer does to create partitions, use snapshots or pgBackRest.',
    );
  }
  return undefined;
}
