import { MARK_FORMAT } from '#core/restore/state.ts';
import { KEY_DATABASE_NAME, KEY_DATABASES_NOTE } from '#core/sets/key-databases.ts';
import { PROVIDER_ROLES } from '#core/sets/slow-dumps.ts';
import { quoteIdentifier } from '../quote.ts';
import { formatDatabaseOptions, queryDatabaseOptions } from '../servers/database-options.ts';
import { queryRequiredValue, quoteLiteral } from './session.ts';
import { type Session } from './session-port.ts';

/** SQL condition: the member may act as the role. From version 16 on, a role's creator is a member who may not. */
const MAY_ACT_AS_ROLE = `coalesce(to_jsonb(a)->>'set_option', to_jsonb(a)->>'inherit_option', 'true') = 'true'`;

/** Roles that own something or have a permission or setting in the database, and roles that may act as one of them. */
const ROLES = `WITH RECURSIVE named (id) AS (
    SELECT r.oid FROM pg_roles r, pg_database d WHERE d.datname = current_database() AND r.rolname !~ '^pg_'
      AND (r.oid = d.datdba
        OR r.oid IN (SELECT relowner FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
          WHERE nspname !~ '^pg_' AND nspname <> 'information_schema')
        OR r.oid IN (SELECT setrole FROM pg_db_role_setting WHERE setdatabase = d.oid)
        OR r.oid IN (SELECT refobjid FROM pg_shdepend WHERE refclassid = 'pg_authid'::regclass
          AND (dbid = d.oid OR classid = 'pg_database'::regclass AND objid = d.oid)))
    UNION SELECT member FROM pg_auth_members a JOIN named ON id = roleid WHERE ${MAY_ACT_AS_ROLE})
  SELECT r.* FROM pg_roles r JOIN named ON id = r.oid`;

/** Lists subscriptions, which `pg_dump` omits unless a superuser runs it. Append the value for `is_superuser`. */
const SUBSCRIPTIONS = `SELECT format('CREATE SUBSCRIPTION %I CONNECTION ''…'' PUBLICATION %s;', subname,
    (SELECT string_agg(quote_ident(name), ', ') FROM unnest(subpublications) AS name)) AS line, 4 AS place
  FROM pg_subscription JOIN pg_database d ON d.oid = subdbid
  WHERE datname = current_database() AND current_setting('is_superuser') =`;

/** A receipt's notes about a database, by key. A note is a size, or lines of SQL or names; never a setting's value. */
const NOTE_QUERIES: Readonly<Record<string, string>> = {
  // Only a role's built-in settings are recorded, because custom ones may be secrets.
  roles: `WITH named AS (${ROLES})
    SELECT format('CREATE ROLE %I%s%s%s;', rolname, CASE WHEN rolcanlogin THEN ' LOGIN' END,
      CASE WHEN rolcreatedb THEN ' CREATEDB' END, CASE WHEN rolbypassrls AND NOT rolsuper THEN ' BYPASSRLS' END) AS line,
      1 AS place FROM named
    UNION ALL SELECT DISTINCT format('GRANT %I TO %I;', o.rolname, m.rolname), 2 FROM pg_auth_members a
      JOIN named o ON o.oid = a.roleid JOIN named m ON m.oid = a.member WHERE ${MAY_ACT_AS_ROLE}
    UNION ALL SELECT format('ALTER ROLE %I SET %s TO %s;', rolname, name,
      CASE WHEN name ~ 'search_path|temp_tablespaces|_preload_libraries' AND value <> '""' THEN value
        ELSE quote_literal(replace(value, '""', '')) END), 3
      FROM pg_db_role_setting JOIN named ON oid = setrole, unnest(setconfig) AS setting,
        split_part(setting, '=', 1) AS name, substr(setting, strpos(setting, '=') + 1) AS value
      WHERE setdatabase = 0 AND name !~ '[.]'`,
  extensions: `SELECT format('%s %s', extname, extversion) AS line, 1 AS place FROM pg_extension`,
  settings: `SELECT split_part(setting, '=', 1) || coalesce(' of ' || rolname, '') AS line, 1 AS place
    FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase LEFT JOIN pg_roles r ON r.oid = setrole,
      unnest(setconfig) AS setting WHERE datname = current_database()`,
  superuser: `SELECT format('CREATE EXTENSION %I;', extname) AS line, 1 AS place FROM pg_extension
      JOIN pg_available_extension_versions v ON v.name = extname AND v.version = extversion
      WHERE v.superuser AND NOT v.trusted
    UNION ALL SELECT format('CREATE PUBLICATION %I FOR ALL TABLES;', pubname), 2 FROM pg_publication WHERE puballtables
    UNION ALL SELECT format('CREATE EVENT TRIGGER %I ON %s EXECUTE FUNCTION %s();', evtname, evtevent, evtfoid::regproc), 3
      FROM pg_event_trigger
    UNION ALL ${SUBSCRIPTIONS} 'on'`,
  undumped: `${SUBSCRIPTIONS} 'off'`,
  provider: `SELECT rolname AS line, 1 AS place FROM pg_roles WHERE rolname = ANY ('{${PROVIDER_ROLES.join()}}')`,
  // A restore marks the databases that it leaves.
  [KEY_DATABASES_NOTE]: `SELECT datname AS line, 1 AS place FROM pg_database d
    WHERE datname <> current_database() AND lower(datname) ~ '${KEY_DATABASE_NAME}'
      AND coalesce(shobj_description(d.oid, 'pg_database'), '') !~ '${MARK_FORMAT}'`,
  // From the statistics, because measuring an index waits for its lock. Smaller ones are sorted in memory.
  largestIndex: `SELECT max(relpages) * current_setting('block_size')::bigint AS line, 1 AS place FROM pg_class
    WHERE relkind = 'i' HAVING max(relpages) > 128`,
};

/** Reads, in the session's transaction, what a restore must know before it opens the dump. */
export async function queryDatabaseNotesForReceipt(session: Session): Promise<Record<string, string>> {
  const name = await queryRequiredValue(session, 'SELECT current_database()');
  const owner = await queryRequiredValue(
    session,
    `SELECT pg_get_userbyid(datdba) FROM pg_database WHERE datname = ${quoteLiteral(name)}`,
  );
  const form = formatDatabaseOptions((await queryDatabaseOptions(session, name)) ?? new Map());
  const notes: Record<string, string> = {
    database: `CREATE DATABASE ${quoteIdentifier(name)} OWNER ${quoteIdentifier(owner)} TEMPLATE template0 ${form};`,
    bytes: await queryRequiredValue(session, 'SELECT pg_database_size(current_database())'),
  };
  for (const [note, query] of Object.entries(NOTE_QUERIES)) {
    const rows = await session.queryRows(`SELECT line FROM (${query}) lines ORDER BY place, line`);
    if (rows.length > 0) notes[note] = rows.map(([line]) => line).join('\n');
  }
  return notes;
}
