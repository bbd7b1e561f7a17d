import { type PostgresSource, parseConnection } from '../connection.ts';
import { quoteIdentifier } from '../quote.ts';
import { openSession } from '../sessions/session.ts';
import type { ToolOptions } from '../tools.ts';

const SETTING = 'default_transaction_read_only';

/**
 * For each owner of tables whose sessions are read-only: its name if the setting is the role's, and whether the setting
 * is this database's. The most specific one wins. Our session shows the server's value only if none applies to our login.
 */
const PROTECTIONS = `WITH settings AS (
    SELECT setrole, setdatabase, split_part(setting, '=', 2)::boolean AS is_on
      FROM pg_db_role_setting, unnest(setconfig) AS setting
      WHERE split_part(setting, '=', 1) = '${SETTING}'
        AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
  ), all_settings AS (
    TABLE settings UNION ALL SELECT 0, 0, reset_val::boolean FROM pg_settings WHERE name = '${SETTING}'
      AND NOT EXISTS (SELECT FROM settings WHERE setrole = 0 OR pg_get_userbyid(setrole) = session_user)
  )
  SELECT DISTINCT CASE WHEN setrole <> 0 THEN pg_get_userbyid(setrole) END, setdatabase <> 0
  FROM (SELECT DISTINCT relowner FROM pg_class WHERE relkind IN ('r', 'p') AND oid >= 16384) owners,
    LATERAL (SELECT * FROM all_settings WHERE setrole IN (0, relowner) ORDER BY setrole DESC, setdatabase DESC LIMIT 1) s
  WHERE is_on`;

/** The statements that let the owners of a database's tables write again. They change no other database. */
export async function listUnprotectStatements(source: PostgresSource, options: ToolOptions): Promise<string[]> {
  const connection = parseConnection(source);
  const database = `DATABASE ${quoteIdentifier(connection.database)}`;
  await using session = await openSession(connection, options);

  return (await session.queryRows(PROTECTIONS)).map(([role, isOfDatabase]) => {
    const whose = typeof role === 'string' ? `ROLE ${quoteIdentifier(role)} IN ${database}` : database;
    return `ALTER ${whose} ${isOfDatabase === 't' ? `RESET ${SETTING}` : `SET ${SETTING} = off`}`;
  });
}

export async function runStatement(source: PostgresSource, options: ToolOptions, statement: string): Promise<void> {
  await using session = await openSession(parseConnection(source), options);
  await session.run(statement);
}
