import { setTimeout } from 'node:timers/promises';
import { escapeInvisible } from '../../../core/printable.ts';
import type { CaptureFailed } from '../../../core/sets/receipts.ts';
import type { Connection } from '../connection.ts';
import { DumpGaveWay } from '../errors.ts';
import type { Session } from './session-port.ts';

/** While a statement waits for a table, all later ones that use the table wait behind it. */
const POLL_MS = 2_000;

/**
 * A session of another program that waits for one of ours, as a schema migration does for `pg_dump`. Needs no privilege.
 * It does not name the statement, which may hold a secret.
 */
const WAITER = `SELECT waiter.pid, waiter.application_name, l.relation::regclass::text
  FROM pg_locks l JOIN pg_stat_activity waiter USING (pid)
  WHERE NOT l.granted AND waiter.datname = current_database() AND waiter.application_name <> 'ledgerhold'
    AND EXISTS (SELECT FROM pg_stat_activity ours WHERE ours.pid = ANY (pg_blocking_pids(l.pid))
      AND ours.application_name = 'ledgerhold' AND ours.usename = session_user)
  LIMIT 1`;

/** Resolves to `DumpGaveWay` once a statement waits for the dump, or to undefined when `signal` aborts. Never rejects. */
export async function watchForWaiter(
  session: Session,
  { database }: Connection,
  signal: AbortSignal,
): Promise<CaptureFailed | undefined> {
  const findWaiter = async () => {
    // An error must not end the transaction whose snapshot is dumped. That keeps its first view of `pg_stat_activity`.
    await session.run('SAVEPOINT watch; SELECT pg_stat_clear_snapshot()');
    const rows = await session.queryRows(WAITER);
    await session.run('RELEASE watch');
    return rows;
  };
  while (await setTimeout(POLL_MS, true, { signal }).catch(() => false)) {
    // `pg_dump` has its own connection, and may well finish without this one.
    const rows = await findWaiter().catch(() => undefined);
    if (rows === undefined) break;
    const [pid, application, table] = rows[0] ?? [];
    if (pid === undefined) continue;
    const waiter = `pid ${pid} (${application || 'unnamed'}) waited for its lock${table ? ` on ${table}` : ''}`;
    return new DumpGaveWay(
      escapeInvisible(`the dump of database ${database} was ended, because ${waiter}`),
      'The scheduler tries again. Announce an upgrade with `ledgerhold nodes maintenance`. If this repeats, move the job that locks the table away from the backups.',
    );
  }
  return undefined;
}
