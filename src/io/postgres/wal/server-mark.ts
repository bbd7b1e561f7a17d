import { ignoreError } from '#core/errors.ts';
import { SYSTEM_ID_NOTE, WAL_SEGMENT_NOTE } from '#core/restore/server-lineage.ts';
import { type PostgresSource, parseConnection } from '../connection.ts';
import { NoSuchDatabase } from '../errors.ts';
import { openMaintenanceSession } from '../servers/database-server.ts';
import { openSession, queryRequiredValue } from '../sessions/session.ts';
import type { ToolOptions } from '../tools.ts';

/** Reads the notes by which a plan recognizes the archived log of a database's server. */
export async function queryServerMark(source: PostgresSource, options: ToolOptions): Promise<Record<string, string>> {
  const connection = parseConnection(source);
  // The database may have been dropped.
  const own = await openSession(connection, options).catch(ignoreError(NoSuchDatabase));
  await using session = own ?? (await openMaintenanceSession(connection, options));
  const systemId = await queryRequiredValue(session, 'SELECT system_identifier FROM pg_control_system()');
  return {
    [SYSTEM_ID_NOTE]: String(BigInt.asUintN(64, BigInt(systemId))),
    [WAL_SEGMENT_NOTE]: await queryRequiredValue(session, 'SELECT pg_walfile_name(pg_current_wal_lsn())'),
  };
}
