import { defineError, getErrorCode } from '../../../core/errors.ts';
import type { NoWritesEvidence } from '../../../core/replication/failover.ts';
import type { Statement } from '../../../core/restore/takeover.ts';
import { CaptureFailed } from '../../../core/sets/receipts.ts';
import {
  formatSourceWithoutCredentials,
  type PostgresSource,
  parseConnection,
} from '../../../io/postgres/connection.ts';
import { type IdlePrimary, queryIdlePrimary } from '../../../io/postgres/replication/standby.ts';
import { withDatabaseServer } from '../../../io/postgres/servers/database-server.ts';
import type { ToolOptions } from '../../../io/postgres/tools.ts';

/** An old primary may still accept writes, so promoting its standby would fork the history. */
export const OldServerActive = defineError('OldServerActive', 'refused', (found: readonly string[]) => [
  `the old servers may still be active: ${found.join('; ')}`,
  'Stop what is connected, or the servers themselves. If one cannot be reached, make sure that it is off and stays off, and repeat ' +
    'the command with --fenced --because REASON.',
]);

/** The state of an old primary. `why` is the reason that it may still write. */
export type OldPrimaryStatus =
  | { readonly gone: NoWritesEvidence; readonly idle?: IdlePrimary }
  | { readonly why: string };

/**
 * Checks whether clients can still write to a database. The operator's statement only counts if the server is
 * unreachable.
 */
export async function checkOldPrimaryCannotWrite(
  source: PostgresSource,
  statement: Statement | undefined,
  options: ToolOptions,
): Promise<OldPrimaryStatus> {
  const where = formatSourceWithoutCredentials(source);
  try {
    const connection = parseConnection(source);
    const clients = await withDatabaseServer(source, options, (server) => server.listClients(connection.database));
    if (clients.length > 0) return { why: `${where} is in use by ${clients.map(({ text }) => text).join(', ')}` };
    return { gone: { kind: 'idle' }, idle: await queryIdlePrimary(connection, options) };
  } catch (error) {
    if (!(error instanceof CaptureFailed)) throw error;
    const code = getErrorCode(error.cause) ?? '';
    if (code === 'ECONNREFUSED') return { gone: { kind: 'stopped' } };
    // A five-character SQLSTATE code comes from PostgreSQL itself, so the old server is still running.
    if (/^[0-9A-Z]{5}$/.test(code)) return { why: error.message };
    if (statement !== undefined) return { gone: { kind: 'said', by: statement } };
    return { why: `${where} does not answer, and may still run behind a cut network` };
  }
}
