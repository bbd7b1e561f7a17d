import { connectPostgres, type DemoNetwork } from '../sets/demo-network.ts';

export async function queryOnce(url: string, sql: string) {
  const client = await connectPostgres(url);
  try {
    return (await client.query(sql)).rows;
  } finally {
    await client.end();
  }
}

const HAND_OVER = `DO $$ DECLARE command text; BEGIN
  EXECUTE format('ALTER DATABASE %I OWNER TO ledger', current_database());
  FOR command IN
    SELECT format('ALTER SCHEMA %I OWNER TO ledger', nspname) FROM pg_namespace WHERE nspname !~ '^pg_|^information_|^public$'
    UNION ALL
    SELECT format('ALTER TABLE %I.%I OWNER TO ledger', schemaname, tablename) FROM pg_tables WHERE schemaname !~ '^pg_|^information_'
  LOOP EXECUTE command; END LOOP; END $$`;

/** Gives the databases to the role `ledger`, which like a user of Cloud SQL may create databases and roles, and no more. */
export async function handOverToManagedRole({ server, appUrl, participantUrl }: DemoNetwork): Promise<void> {
  await queryOnce(
    server.url('postgres'),
    `CREATE ROLE cloudsqlsuperuser CREATEDB CREATEROLE;
    CREATE ROLE ledger LOGIN CREATEDB CREATEROLE IN ROLE cloudsqlsuperuser PASSWORD '${server.password}'`,
  );
  for (const url of [appUrl, participantUrl]) await queryOnce(url, HAND_OVER);
}
