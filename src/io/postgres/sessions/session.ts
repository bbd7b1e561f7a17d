import { CaptureFailed } from '#core/sets/receipts.ts';
import type { Connection } from '../connection.ts';
import { connectWithCurrentLogin } from '../login.ts';
import type { ToolOptions } from '../tools.ts';
import { buildTableLockedError, isLockTimeout, LOCK_WAIT_SECONDS } from './locks.ts';
import { assertNotPoolerHost } from './pooler.ts';
import { connectToPrimary } from './primary.ts';
import { openPsqlSession } from './psql.ts';
import { type Session } from './session-port.ts';
import { ANSWER_MINUTES, GREETING_MINUTES, waitForAnswer } from './timeout.ts';

/** With `await using`, it is closed at the end of the block. */
export type OwnedSession = Session & AsyncDisposable;

/**
 * Connects over TCP or a socket, or through `psql` if the connection has a `via` command. Rejects with
 * `PoolerInBetween` before it changes any setting on a shared connection. The result's `connection` has only the host
 * that was chosen.
 */
export async function openSession(
  given: Connection,
  options: ToolOptions,
  answerMinutes = ANSWER_MINUTES,
): Promise<OwnedSession & { readonly connection: Connection }> {
  const { session, connection } = await connectToPrimary(given, (each) => connect(each, options, answerMinutes));
  const nameLockHolder = (sql: string) => async (error: unknown) => {
    throw isLockTimeout(error) ? await findLockHolder(connection, sql, options) : error;
  };
  return {
    connection,
    run: (sql) => session.run(sql).catch(nameLockHolder(sql)),
    queryRows: (sql) => session.queryRows(sql).catch(nameLockHolder(sql)),
    copyIn: session.copyIn,
    close: session.close,
    [Symbol.asyncDispose]: session.close,
  };
}

/** Resolves to the `TableLocked` error for a statement that gave up waiting. */
export const findLockHolder = (
  connection: Connection,
  statement: string,
  options: ToolOptions,
): Promise<CaptureFailed> =>
  buildTableLockedError(connection, statement, () => connect(connection, options, GREETING_MINUTES));

async function connect(connection: Connection, options: ToolOptions, answerMinutes: number): Promise<Session> {
  assertNotPoolerHost(connection);
  const open = connection.via.length > 0 ? openPsqlSession : (await import('./tcp.ts')).openTcpSession;
  const session = await connectWithCurrentLogin(connection, (current) => open(current, options));
  try {
    await waitForAnswer(session.run(SET_LIMITS), GREETING_MINUTES, connection);
  } catch (error) {
    await session.close();
    throw error;
  }
  return {
    run: (sql) => waitForAnswer(session.run(sql), answerMinutes, connection),
    queryRows: (sql) => waitForAnswer(session.queryRows(sql), answerMinutes, connection),
    copyIn: (sql, rows) => waitForAnswer(session.copyIn(sql, rows), answerMinutes, connection),
    close: session.close,
  };
}

/** Replaces a user's timeouts, which suit the node's short queries, and its read-only default. Not every version has all. */
const SET_LIMITS = `SET statement_timeout = 0; SET lock_timeout = '${LOCK_WAIT_SECONDS}s'; SET default_transaction_read_only = off;
  SELECT set_config(name, '0', false)
  FROM (VALUES ('idle_session_timeout'), ('idle_in_transaction_session_timeout'), ('transaction_timeout')) limits (name)
  WHERE current_setting(name, true) IS NOT NULL`;

type Settings = Readonly<Record<string, string>>;
type SettingsScope = 'end of transaction' | 'end of session';

/** Changes settings, but only those that this server has: some need a newer version. */
export async function applySupportedSettings(
  session: Session,
  settings: Settings,
  until: SettingsScope,
): Promise<void> {
  await session.queryRows(buildSettingsQuery(settings, until));
}

/** The query of `applySupportedSettings`. */
export function buildSettingsQuery(settings: Settings, until: SettingsScope): string {
  const values = Object.entries(settings).map(([name, value]) => `(${quoteLiteral(name)}, ${quoteLiteral(value)})`);
  return `SELECT set_config(name, value, ${until === 'end of transaction'})
    FROM (VALUES ${values.join(', ')}) wanted (name, value) WHERE current_setting(name, true) IS NOT NULL`;
}

export async function queryRequiredValue(session: Session, query: string): Promise<string> {
  const value = (await session.queryRows(query))[0]?.[0];
  if (value === undefined || value === null) throw new CaptureFailed(`no answer to ${query}`, 'Run again.');
  return value;
}

export const quoteLiteral = (text: string): string => `'${text.replaceAll("'", "''")}'`;
