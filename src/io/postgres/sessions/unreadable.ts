import { type PostgresSource, parseConnection } from '../connection.ts';
import type { ToolOptions } from '../tools.ts';
import { openSession } from './session.ts';

/** At most ten tables, sequences and large objects that the user may not read. `pg_dump` stops at the first one. */
export async function listUnreadableObjects(source: PostgresSource, options: ToolOptions): Promise<string[]> {
  await using session = await openSession(parseConnection(source), options);
  const rows = await session.queryRows(
    `SELECT format('%I.%I', nspname, relname) AS name FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
     WHERE relkind IN ('r', 'p', 'S') AND relpersistence <> 't' AND nspname !~ '^pg_' AND nspname <> 'information_schema'
       AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')
       AND (NOT has_schema_privilege(n.oid, 'USAGE') OR NOT has_table_privilege(c.oid, 'SELECT') OR row_security_active(c.oid))
     UNION ALL SELECT 'large object ' || oid FROM pg_largeobject_metadata WHERE NOT pg_has_role(lomowner, 'USAGE')
       AND NOT EXISTS (SELECT FROM aclexplode(lomacl)
         WHERE privilege_type = 'SELECT' AND (grantee = 0 OR pg_has_role(grantee, 'USAGE')))
     ORDER BY name LIMIT 10`,
  );
  return rows.flatMap(([name]) => name ?? []);
}
