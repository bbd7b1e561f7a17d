import pLimit from 'p-limit';
import { retryDuringOutage } from '../../async/outages.ts';
import { DatabaseUnavailable } from '../errors.ts';
import type { Session } from './session-port.ts';
import { extractSqlRejection } from './statement-runner.ts';

/** Proxies close a connection without traffic, whatever TCP's keepalives do. */
const PING_EVERY_MS = 20_000;

export interface ReconnectingSession extends Session {
  /** The connection itself, just tested. A transaction must stay on one. */
  pin(): Promise<Session>;
}

/**
 * A session that connects again if its connection is lost. Queries are then repeated; a command is sent only once, after
 * a test of the connection. `restore` gives a new connection the state of the old one. If it rejects, so do all later calls.
 */
export async function openReconnectingSession(
  server: string,
  connect: () => Promise<Session>,
  restore: (session: Session) => Promise<void>,
): Promise<ReconnectingSession> {
  const closed = new AbortController();
  const oneAtATime = pLimit(1);
  // A server that is down from the start is not waited for.
  let session = await retryDuringOutage(server, connect, { isOutage: () => false });
  const reconnect = async () => {
    await session.close();
    const isOutage = (error: unknown) => error instanceof DatabaseUnavailable;
    session = await retryDuringOutage(server, connect, { isOutage, signal: closed.signal });
    closed.signal.throwIfAborted();
    await restore(session);
  };
  const close = async (reason: unknown) => {
    closed.abort(reason);
    clearInterval(pings);
    await session.close();
  };
  const query: Session['queryRows'] = async (sql) => {
    closed.signal.throwIfAborted();
    try {
      return await session.queryRows(sql);
    } catch (error) {
      if (closed.signal.aborted || extractSqlRejection(error) !== undefined) throw error;
      await reconnect().catch(close);
      closed.signal.throwIfAborted();
      return session.queryRows(sql);
    }
  };
  const pin = () => oneAtATime(query, 'SELECT 1').then(() => session);
  // The next call reports a failure.
  const pings = setInterval(() => {
    if (oneAtATime.activeCount === 0) pin().catch(() => {});
  }, PING_EVERY_MS).unref();
  return {
    pin,
    queryRows: (sql) => oneAtATime(query, sql),
    run: async (sql) => (await pin()).run(sql),
    copyIn: async (sql, rows) => (await pin()).copyIn(sql, rows),
    close: () => close(new DatabaseUnavailable(`the connection to ${server} is closed`, 'Run again.')),
  };
}
