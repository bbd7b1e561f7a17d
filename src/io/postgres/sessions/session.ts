import { CaptureFailed } from '../../../core/sets/receipts.ts';
import type { Connection } from '../connection.ts';
import type { ToolOptions } from '../tools.ts';
import { assertNotPoolerHost } from './pooler.ts';
import { openPsqlSession } from './psql.ts';
import { type Session } from './session-port.ts';
import { openTcpSession } from './tcp.ts';

/**
 * Connects over TCP or a socket, or through `psql` if the connection has a `via` command. Rejects with
 * `PoolerInBetween` before it changes any setting on a shared connection.
 */
export async function openSession(connection: Connection, options: ToolOptions): Promise<Session> {
  assertNotPoolerHost(connection);
  const session = await (connection.via.length > 0 ? openPsqlSession(connection, options) : openTcpSession(connection));
  try {
    await session.run(NO_LIMITS);
    return session;
  } catch (error) {
    await session.close();
    throw error;
  }
}

/** Removes timeouts, as `pg_dump` does, and a user's read-only default. Not every version has all timeouts. */
const NO_LIMITS = `SET statement_timeout = 0; SET default_transaction_read_only = off; SELECT set_config(name, '0', false) FROM pg_settings
  WHERE name IN ('lock_timeout', 'idle_session_timeout', 'idle_in_transaction_session_timeout', 'transaction_timeout')`;

/** Changes settings, but only those that this server has: some need a newer version. */
export async function applySupportedSettings(
  session: Session,
  settings: Readonly<Record<string, string>>,
  until: 'end of transaction' | 'end of session',
): Promise<void> {
  const values = Object.entries(settings).map(([name, value]) => `(${quoteLiteral(name)}, ${quoteLiteral(value)})`);
  await session.queryRows(`SELECT set_config(s.name, wanted.value, ${until === 'end of transaction'}) FROM pg_settings s
    JOIN (VALUES ${values.join(', ')}) wanted (name, value) ON wanted.name = s.name`);
}

export async function queryRequiredValue(session: Session, query: string): Promise<string> {
  const value = (await session.queryRows(query))[0]?.[0];
  if (value === undefined || value === null) throw new CaptureFailed(`no answer to ${query}`, 'Run again.');
  return value;
}

export const quoteLiteral = (text: string): string => `'${text.replaceAll("'", "''")}'`;
