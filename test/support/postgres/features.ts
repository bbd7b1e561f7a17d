import type pg from 'pg';
import type { LeftOut } from '#core/restore/left-out.ts';

/** A server for `createFeatureDatabase`: its superuser's connection, and a way to connect as other users. */
export interface FeatureServer {
  readonly admin: pg.Client;
  connect(database: string, user?: string): Promise<pg.Client>;
  /** Where the server may make a folder, for a tablespace. */
  readonly folder: string;
  /** The major version, such as 15. */
  readonly version: number;
}

/** Who owns the node's tables, and who only has rights there; `audit` owns a table that the node does not. */
export const ROLES = { node: 'node', auditor: 'auditor', audit: 'audit' } as const;

/** The node's workload: it reads, writes, creates a table, and calls functions without naming their schema. */
const NODE_WORKLOAD = [
  'SELECT count(*) FROM ledger.events',
  "INSERT INTO ledger.events (id, body) VALUES (1000 + floor(random() * 1000000), 'Later')",
  'SELECT ledger.slug(body) FROM ledger.events LIMIT 1',
  'SELECT count(*) FROM ledger.newest',
  'REFRESH MATERIALIZED VIEW ledger.newest',
  "SELECT nextval('ledger.numbers')",
  'CREATE TABLE ledger.made_later (id int)',
  'DROP TABLE ledger.made_later',
  'SELECT lo_get(4711)',
];

/** Made by the node's own role. */
const BY_NODE = [
  'CREATE SCHEMA ledger',
  'SET search_path TO ledger',
  `CREATE FUNCTION plain(t text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT lower(t)'`,
  `CREATE FUNCTION slug(t text) RETURNS text LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN plain(t); END'`,
  // The server parses an SQL function as soon as a table that calls it is created.
  `CREATE FUNCTION neat(t text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT plain(t)'`,
  `CREATE TABLE notes (t text CHECK (neat(t) <> ''), neat text GENERATED ALWAYS AS (neat(t)) STORED)`,
  `INSERT INTO notes VALUES ('Ab')`,
  `CREATE TYPE colour AS ENUM ('red', 'blue')`,
  'CREATE DOMAIN short AS text CHECK (length(plain(VALUE)) < 100)',
  'CREATE SEQUENCE numbers',
  `CREATE TABLE events (id bigint PRIMARY KEY, body short NOT NULL CHECK (slug(body) <> ''), colour colour,
    slug text GENERATED ALWAYS AS (slug(body)) STORED, number bigint DEFAULT nextval('numbers'), raw bytea)`,
  `INSERT INTO events (id, body, colour, raw) SELECT i, 'Event ' || i, 'red', decode(md5(i::text), 'hex')
    FROM generate_series(1, 500) i`,
  'CREATE TABLE parts (at int, what text) PARTITION BY RANGE (at)',
  'CREATE TABLE parts_1 PARTITION OF parts FOR VALUES FROM (0) TO (10)',
  `INSERT INTO parts VALUES (1, 'one')`,
  'CREATE INDEX events_by_colour ON events (colour)',
  'CREATE MATERIALIZED VIEW newest AS SELECT upper(body) AS body FROM events ORDER BY id DESC LIMIT 3',
  'CREATE VIEW red AS SELECT * FROM events WHERE colour = $$red$$',
  `CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'`,
  'CREATE TRIGGER stamped BEFORE INSERT ON events FOR EACH ROW EXECUTE FUNCTION stamp()',
  'ALTER TABLE parts ENABLE ROW LEVEL SECURITY',
  'CREATE POLICY early ON parts FOR SELECT TO auditor USING (at < 5)',
  'GRANT USAGE ON SCHEMA ledger TO auditor',
  'GRANT SELECT ON events, parts TO auditor',
  'ALTER DEFAULT PRIVILEGES IN SCHEMA ledger GRANT SELECT ON TABLES TO auditor',
  `COMMENT ON TABLE events IS 'it''s the "ledger"'`,
  'SELECT lo_from_bytea(4711, $$large$$)',
  'CREATE EXTENSION pgcrypto',
];

/** From PostgreSQL 17 on these fail, because they cannot find a function without its schema. */
const UP_TO_16 = [
  'SET search_path TO ledger',
  'CREATE INDEX events_by_slug ON events (slug(body))',
  'CREATE MATERIALIZED VIEW slugs AS SELECT slug(body) AS slug FROM events',
];

/** Objects that only a superuser can create. */
const BY_SUPERUSER = [
  'CREATE EXTENSION pg_stat_statements',
  'CREATE VIEW public.slow AS SELECT query FROM pg_stat_statements',
  'CREATE CAST (text AS bytea) WITHOUT FUNCTION',
  'CREATE PUBLICATION everything FOR ALL TABLES',
  'CREATE TABLE ledger.audited (id int)',
  'INSERT INTO ledger.audited VALUES (7)',
  'ALTER TABLE ledger.audited OWNER TO audit',
  'CREATE INDEX elsewhere ON ledger.audited (id) TABLESPACE fast',
  `CREATE FUNCTION public.noted() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END'`,
  'CREATE EVENT TRIGGER noticed ON ddl_command_end EXECUTE FUNCTION public.noted()',
];

const run = async (client: pg.Client, statements: readonly string[]): Promise<void> => {
  for (const statement of statements) await client.query(statement);
};

/** Creates a database with all of the objects above, and its tablespace. `ROLES` must exist already. */
export async function createFeatureDatabase(server: FeatureServer, database: string, icu: boolean): Promise<void> {
  const { admin, folder } = server;
  const sorts = icu && server.version >= 15 ? `LOCALE_PROVIDER icu ICU_LOCALE 'en-US'` : '';
  await run(admin, [
    'ALTER ROLE node CREATEDB',
    `COPY (SELECT) TO PROGRAM 'cat; mkdir "${folder}/fast"'`,
    `CREATE TABLESPACE fast LOCATION '${folder}/fast'`,
    `CREATE DATABASE ${database} OWNER node TEMPLATE template0 ${sorts}`,
    `ALTER DATABASE ${database} SET work_mem TO '5MB'`,
    `ALTER DATABASE ${database} SET log_statement TO 'ddl'`,
    `ALTER ROLE node IN DATABASE ${database} SET search_path TO ledger, public`,
    `GRANT CREATE ON DATABASE ${database} TO auditor`,
    `COMMENT ON DATABASE ${database} IS 'our ledger'`,
  ]);
  for (const [user, statements] of [
    ['node', server.version < 17 ? [...BY_NODE, ...UP_TO_16] : BY_NODE] as const,
    [undefined, BY_SUPERUSER] as const,
  ]) {
    const client = await server.connect(database, user);
    await run(client, statements);
    await client.end();
  }
}

/** Reads a database's owner, locale, rights and settings. Leaves out its comment, which a restore uses as a marker. */
export async function readDatabaseProperties({ admin }: FeatureServer, database: string): Promise<unknown> {
  const { rows } = await admin.query(
    `SELECT pg_get_userbyid(datdba) AS owner, pg_encoding_to_char(encoding) AS encoding, datcollate, datctype, datconnlimit,
       to_jsonb(d)->>'datlocprovider' AS provider, spcname AS tablespace,
       coalesce(to_jsonb(d)->>'datlocale', to_jsonb(d)->>'daticulocale') AS locale,
       array(SELECT aclexplode(datacl)::text ORDER BY 1) AS rights,
       array(SELECT setrole::regrole || unnest(setconfig) FROM pg_db_role_setting WHERE setdatabase = d.oid ORDER BY 1) AS settings
     FROM pg_database d JOIN pg_tablespace t ON t.oid = dattablespace WHERE datname = $1`,
    [database],
  );
  return rows[0];
}

/** Every row of every table, and every large object, by name. */
export async function readAllRows(server: FeatureServer, database: string): Promise<Record<string, unknown>> {
  const client = await server.connect(database);
  const { rows: tables } = await client.query<{ name: string; what: string }>(
    `SELECT c.oid::regclass::text AS name, CASE relkind WHEN 'S' THEN 'last_value' ELSE 't' END AS what FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
     WHERE relkind IN ('r', 'm', 'S') AND nspname !~ '^pg_' AND nspname <> 'information_schema' ORDER BY 1`,
  );
  const contents: Record<string, unknown> = {};
  for (const { name, what } of tables) {
    const { rows } = await client.query<{ row: string }>(`SELECT ${what}::text AS row FROM ${name} t ORDER BY 1`);
    contents[name] = rows.map(({ row }) => row);
  }
  contents['large objects'] = (await client.query('SELECT oid, lo_get(oid) FROM pg_largeobject_metadata')).rows;
  await client.end();
  return contents;
}

/** Runs the node's workload under the node's role. Rejects if a statement fails. */
export async function runNodeWorkload(server: FeatureServer, database: string): Promise<void> {
  const client = await server.connect(database, ROLES.node);
  try {
    await run(client, NODE_WORKLOAD);
  } finally {
    await client.end();
  }
}

/** A schema as `pg_dump --schema-only` writes it, less what differs from one run to the next. */
export const normalizeSchemaDump = (dump: string): string[] =>
  dump.split('\n').filter((line) => line !== '' && !/^(?:--|\\(?:un)?restrict )/.test(line));

/** What a restore by the node's role, which is no superuser, leaves out. */
export const LEFT_OUT_BY_NODE: readonly LeftOut['what'][] = [
  'EXTENSION pg_stat_statements',
  'CAST (text AS bytea)',
  'VIEW public.slow',
  'the tablespace fast of one object',
  'PUBLICATION everything',
  'EVENT TRIGGER noticed',
  "the database's setting log_statement",
  'audit as the owner of one object',
  'postgres as the owner of one object',
];
