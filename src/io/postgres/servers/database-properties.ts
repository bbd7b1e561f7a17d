import { quoteIdentifier } from '../quote.ts';
import { quoteLiteral } from '../sessions/session.ts';
import { type Session } from '../sessions/session-port.ts';
import { ACT_AS_ROLE_PRIVILEGE_SQL, buildMembershipGrant } from './facts.ts';

/** The owner of a database, and the connected user. */
export interface Ownership {
  readonly owner: string;
  readonly user: string;
  /** Whether the connected user has the owner's permissions, and may create objects for the owner. */
  readonly asOwner: boolean;
  /** SQL with which a superuser allows the user to replace the database. Absent if this is allowed already. */
  readonly allow?: string;
}

/** Undefined if there is no such database. */
export async function queryOwnership(session: Session, database: string): Promise<Ownership | undefined> {
  const rows = await session.queryRows(
    `SELECT pg_get_userbyid(datdba), current_user, pg_has_role(datdba, 'USAGE') AND pg_has_role(datdba, ${ACT_AS_ROLE_PRIVILEGE_SQL}), rolsuper,
       current_setting('server_version_num')::int / 10000
     FROM pg_database JOIN pg_roles r ON r.oid = datdba WHERE datname = ${quoteLiteral(database)}`,
  );
  const [owner, user, asOwner, superuser, version] = rows[0] ?? [];
  if (!owner || !user) return undefined;
  if (asOwner === 't') return { owner, user, asOwner: true };
  // Granting a superuser's role would make the user a superuser, so suggest a change of owner instead.
  const allow =
    superuser === 't'
      ? `ALTER DATABASE ${quoteIdentifier(database)} OWNER TO ${quoteIdentifier(user)};`
      : buildMembershipGrant(owner, user, Number(version));
  return { owner, user, asOwner: false, allow };
}

/** A default setting for sessions in a database, for one role or for all. */
export interface DatabaseSetting {
  readonly role: string | null;
  readonly name: string;
  /** As stored by the server. Lists are quoted already. */
  readonly value: string;
}

export async function queryDatabaseSettings(session: Session, database: string): Promise<DatabaseSetting[]> {
  const rows = await session.queryRows(
    `SELECT rolname, split_part(setting, '=', 1), substr(setting, strpos(setting, '=') + 1)
     FROM pg_db_role_setting JOIN pg_database ON pg_database.oid = setdatabase
       LEFT JOIN pg_roles ON pg_roles.oid = setrole, unnest(setconfig) AS setting
     WHERE datname = ${quoteLiteral(database)}`,
  );
  return rows.map(([role, name, value]) => ({ role: role ?? null, name: name ?? '', value: value ?? '' }));
}

/**
 * Statements that give `database` a setting, in one transaction. They set the value in our own session first, because
 * quoting a list again would change it.
 */
export function buildSettingCommands(database: string, { role, name, value }: DatabaseSetting): string[] {
  const whose =
    role === null
      ? `DATABASE ${quoteIdentifier(database)}`
      : `ROLE ${quoteIdentifier(role)} IN DATABASE ${quoteIdentifier(database)}`;
  const parameter = name.split('.').map(quoteIdentifier).join('.');
  return [
    'BEGIN',
    `SELECT set_config(${quoteLiteral(name)}, ${quoteLiteral(value)}, true)`,
    `ALTER ${whose} SET ${parameter} FROM CURRENT`,
    'COMMIT',
  ];
}

/**
 * Whether a setting is the write protection that is on while a database is replaced. The new database must not have it.
 */
export const isDefaultReadOnlySetting = ({ name, value }: DatabaseSetting): boolean =>
  name === 'default_transaction_read_only' && value === 'on';

/**
 * Statements that copy one database's permissions and connection limit to another, in one transaction. Copies only the
 * limit if the permissions would lock out the owner of the target or of an object in it.
 */
export async function buildSqlToCopyDatabaseAccess(
  session: Session,
  sourceDatabase: string,
  targetDatabase: string,
): Promise<string[]> {
  const database = quoteIdentifier(targetDatabase);
  const [about] = await session.queryRows(
    `SELECT old.datconnlimit, old.datacl IS NULL, pg_get_userbyid(old.datdba), EXISTS (
       SELECT FROM pg_roles r WHERE NOT has_database_privilege(r.oid, old.oid, 'CONNECT')
         AND has_database_privilege(r.oid, new.oid, 'CONNECT') AND (r.oid = new.datdba OR r.oid IN (
           SELECT refobjid FROM pg_shdepend WHERE dbid = new.oid AND deptype = 'o' AND refclassid = 'pg_authid'::regclass)))
     FROM pg_database old, pg_database new WHERE old.datname = ${quoteLiteral(sourceDatabase)} AND new.datname = ${quoteLiteral(targetDatabase)}`,
  );
  const [limit, untouched, owner, locked] = about ?? [];
  const limited = limit === '0' ? [] : [`ALTER DATABASE ${database} CONNECTION LIMIT ${limit ?? '-1'}`];
  if (untouched !== 'f' || locked === 't') return limited;
  const revoked = ['PUBLIC', quoteIdentifier(owner ?? '')].map(
    (who) => `REVOKE ALL ON DATABASE ${database} FROM ${who}`,
  );
  const rows = await session.queryRows(
    `SELECT rolname, privilege_type, is_grantable
     FROM pg_database, aclexplode(datacl) LEFT JOIN pg_roles ON pg_roles.oid = grantee
     WHERE datname = ${quoteLiteral(sourceDatabase)}`,
  );
  const granted = rows.map(([role, privilege, grantable]) => {
    const whom = role ? quoteIdentifier(role) : 'PUBLIC';
    return `GRANT ${privilege} ON DATABASE ${database} TO ${whom}${grantable === 't' ? ' WITH GRANT OPTION' : ''}`;
  });
  return ['BEGIN', ...limited, ...revoked, ...granted, 'COMMIT'];
}
