import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type pg from 'pg';
import { isMissingRequiredObject, type LeftOut } from '#core/restore/left-out.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { openDumpForRestore, restoreOpenedDump } from '#io/postgres/restore.ts';
import { openDatabaseServer } from '#io/postgres/servers/database-server.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { openSnapshot } from '#io/postgres/sessions/snapshot.ts';
import {
  createFeatureDatabase,
  type FeatureServer,
  LEFT_OUT_BY_NODE,
  normalizeSchemaDump,
  ROLES,
  readAllRows,
  readDatabaseProperties,
  runNodeWorkload,
} from '../../support/postgres/features.ts';
import { dumpAndConvert } from '../../support/postgres/imported.ts';
import { startTestPostgres } from '../../support/postgres/test-server.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';

const run = promisify(execFile);
const options = { environment: process.env };

describeWithPostgres('a database with every kind of object', () => {
  let server: ThrowawayPostgres;
  let there: FeatureServer;
  let dump: Buffer;
  let admin: pg.Client;
  beforeAll(async () => {
    server = await startTestPostgres();
    admin = await connectPostgres(server.url('postgres'));
    for (const role of Object.values(ROLES)) {
      await admin.query(`CREATE ROLE ${role} LOGIN PASSWORD '${server.password}'`);
    }
    const connect = (database: string, user?: string) => connectPostgres(server.url(database, user));
    there = { admin, folder: server.socketDir, version: Number.parseInt(server.version, 10), connect };
    await createFeatureDatabase(there, 'origin', true);
    dump = await dumped('origin', '-Fc', '-Z0');
  });
  afterAll(async () => {
    await admin.end();
    await server.stop();
  });

  const dumped = async (database: string, ...args: string[]): Promise<Buffer> => {
    const settings = { encoding: 'buffer', maxBuffer: 64_000_000 } as const;
    return (await run(join(server.tools, 'pg_dump'), [...args, '-d', server.url(database)], settings)).stdout;
  };
  const schemaOf = async (database: string) =>
    normalizeSchemaDump((await dumped(database, '--schema-only')).toString());

  /** As a restore does it, by `user`, where there is no old database. */
  const restoreAs = async (user: string, database: string, of = dump, via?: string): Promise<LeftOut[]> => {
    const source = { url: server.url(database, user), ...(via === undefined ? {} : { via }) };
    const databases = await openDatabaseServer(source, options);
    const opened = await openDumpForRestore(
      'pg_dump-custom',
      (async function* () {
        for (let at = 0; at < of.length; at += 9999) yield of.subarray(at, at + 9999);
      })(),
    );
    try {
      const changed = await databases.create(database, database, opened.database);
      const leftOut = await restoreOpenedDump(source, database, opened, options);
      return [...changed, ...leftOut];
    } finally {
      await opened.close();
      await databases.close();
    }
  };

  const titles = (leftOut: readonly LeftOut[]): string[] => leftOut.map(({ what }) => what).toSorted();

  /** Runs the SQL that a restore has listed, in its order, as a superuser. */
  const repair = async (database: string, leftOut: readonly LeftOut[]): Promise<void> => {
    const client = await connectPostgres(server.url(database));
    for (const { make } of leftOut) await client.query(make);
    await client.end();
  };

  /** Less than there was, and what belonged to others is the owner's. */
  const isOwners = async (database: string): Promise<void> => {
    const origin = new Set(await schemaOf('origin'));
    const changed = (await schemaOf(database)).filter((line) => !origin.has(line));
    expect(changed).toEqual([
      'ALTER FUNCTION public.noted() OWNER TO node;',
      'ALTER TABLE ledger.audited OWNER TO node;',
    ]);
  };

  test('a superuser restores a database with every kind of object exactly, and the node keeps working', async () => {
    expect(await restoreAs('postgres', 'whole')).toEqual([]);
    expect(await schemaOf('whole')).toEqual(await schemaOf('origin'));
    expect(await readDatabaseProperties(there, 'whole')).toEqual(await readDatabaseProperties(there, 'origin'));
    expect(await readAllRows(there, 'whole')).toEqual(await readAllRows(there, 'origin'));
    await runNodeWorkload(there, 'whole');
  });

  test('a restore by a non-superuser gives a working database, and reports skipped objects', async () => {
    const leftOut = await restoreAs(ROLES.node, 'modest');
    expect(titles(leftOut)).toEqual([...LEFT_OUT_BY_NODE].toSorted());
    expect(isMissingRequiredObject(leftOut)).toBe(false);
    expect(await readAllRows(there, 'modest')).toEqual(await readAllRows(there, 'origin'));
    await isOwners('modest');
    await runNodeWorkload(there, 'modest');
    await repair('modest', leftOut);
    await admin.query('REVOKE CREATE ON TABLESPACE fast FROM node');
    expect((await schemaOf('modest')).toSorted()).toEqual((await schemaOf('origin')).toSorted());
  });

  test.each([
    ['-Ft', true],
    ['-Fd -j2', true],
    ['-Fp -Z1 --create --clean --if-exists', true],
    ['-Fp --verbose --inserts', false],
  ])(
    'a database with every kind of object is restored exactly from an import of `pg_dump %s`',
    async (how, hasDatabase) => {
      const name = `imported_${how.replaceAll(/\W/g, '').toLowerCase()}`;
      const converted = await dumpAndConvert(server.tools, server.url('origin'), how);
      expect(await restoreAs('postgres', name, converted)).toEqual([]);
      expect(await schemaOf(name)).toEqual(await schemaOf('origin'));
      expect(await readAllRows(there, name)).toEqual(await readAllRows(there, 'origin'));
      if (hasDatabase)
        expect(await readDatabaseProperties(there, name)).toEqual(await readDatabaseProperties(there, 'origin'));
    },
  );

  test('a non-superuser can restore all rows from an imported plain SQL dump', async () => {
    const converted = await dumpAndConvert(server.tools, server.url('origin'), '-Fp');
    const expected = LEFT_OUT_BY_NODE.filter((what) => !what.startsWith("the database's"));
    expect(titles(await restoreAs(ROLES.node, 'from_sql', converted))).toEqual(expected.toSorted());
    expect(await readAllRows(there, 'from_sql')).toEqual(await readAllRows(there, 'origin'));
  });

  test('running the SQL that a restore lists adds the missing roles, row policies and grants', async () => {
    await admin.query('CREATE ROLE report');
    await admin.query('CREATE ROLE "the owner"');
    await admin.query('CREATE DATABASE guarded OWNER node');
    const guarded = await connectPostgres(server.url('guarded'));
    for (const statement of [
      'CREATE TABLE names (name text)',
      'ALTER TABLE names OWNER TO node',
      `CREATE FUNCTION low(text) RETURNS text LANGUAGE internal IMMUTABLE STRICT AS 'lower'`,
      'REVOKE ALL ON FUNCTION low FROM PUBLIC',
      'GRANT EXECUTE ON FUNCTION low TO node',
      'CREATE UNIQUE INDEX once ON names (low(name))',
      `CREATE FUNCTION quiet() RETURNS trigger LANGUAGE internal AS 'suppress_redundant_updates_trigger'`,
      'CREATE TRIGGER quiet BEFORE UPDATE ON names FOR EACH ROW EXECUTE FUNCTION quiet()',
      'CREATE VIEW lower AS SELECT low(name) FROM names',
      'ALTER VIEW lower OWNER TO node',
      'GRANT SELECT ON lower TO auditor',
      `COMMENT ON VIEW lower IS 'for the auditor'`,
      'ALTER TABLE names ENABLE ROW LEVEL SECURITY',
      'CREATE POLICY short ON names FOR SELECT TO auditor, report USING (length(name) < 9)',
      'CREATE TABLE other (a int)',
      'ALTER TABLE other OWNER TO audit',
      'CREATE TABLE lost (a int)',
      'ALTER TABLE lost OWNER TO "the owner"',
      'GRANT SELECT, INSERT ON other, lost TO node',
      'GRANT USAGE ON SCHEMA public TO auditor',
    ])
      await guarded.query(statement);
    await guarded.end();
    const before = await schemaOf('guarded');
    const its = await dumped('guarded', '-Fc', '-Z0');
    await admin.query('ALTER ROLE report RENAME TO gone');
    await admin.query('ALTER ROLE "the owner" RENAME TO "gone too"');

    const leftOut = await restoreAs(ROLES.node, 'regained', its);
    expect(titles(leftOut)).toEqual([
      'FUNCTION public.low(text)',
      'FUNCTION public.quiet()',
      'INDEX public.once',
      'POLICY public.names short',
      'TRIGGER public.names quiet',
      'VIEW public.lower',
      'audit as the owner of one object',
      'the owner as the owner of one object',
      'the role report',
      'the role the owner',
    ]);
    expect(isMissingRequiredObject(leftOut)).toBe(true);
    await repair('regained', leftOut);
    expect((await schemaOf('regained')).toSorted()).toEqual(before.toSorted());
  });

  test('a dump with every kind of database object is restored through a configured wrapper command for psql', async () => {
    const left = await restoreAs(ROLES.node, 'behind', dump, `env "PATH=${server.tools}:/usr/bin:/bin"`);
    expect(titles(left)).toEqual([...LEFT_OUT_BY_NODE].toSorted());
    await isOwners('behind');
    expect(await readAllRows(there, 'behind')).toEqual(await readAllRows(there, 'origin'));
  });

  test('the manual steps in spec/formats/vault-v1.md restore a database’s settings and grants', async () => {
    for (const statement of [
      'CREATE DATABASE plain OWNER node CONNECTION LIMIT 9',
      'ALTER DATABASE plain SET search_path TO ledger, public',
      'GRANT CREATE ON DATABASE plain TO auditor',
    ])
      await admin.query(statement);
    const about = await readDatabaseProperties(there, 'plain');
    const file = join(server.socketDir, 'plain.dump');
    await writeFile(file, await dumped('plain', '-Fc', '-Z0'));
    await admin.query('DROP DATABASE plain');
    await run(join(server.tools, 'pg_restore'), ['--create', '-d', server.url('postgres'), file]);
    expect(await readDatabaseProperties(there, 'plain')).toEqual(about);
  });

  test('a dump’s metadata records how the database was created, but no setting’s value', async () => {
    await admin.query(`ALTER DATABASE origin SET app.secret TO 'hunter2'`);
    await admin.query(`CREATE ROLE app LOGIN IN ROLE node`);
    await admin.query(`ALTER ROLE app SET search_path TO ledger, "odd, name"`);
    await admin.query(`ALTER ROLE app SET app.secret TO 'hunter2'`);
    const origin = await connectPostgres(server.url('origin'));
    await origin.query(
      `CREATE SUBSCRIPTION feed CONNECTION 'password=hunter2' PUBLICATION "All" WITH (connect = false, slot_name = NONE)`,
    );
    await origin.end();
    const snapshot = await openSnapshot(parseConnection({ url: server.url('origin', ROLES.node) }), options);
    await snapshot.close();
    const { database, bytes, roles, extensions, settings, superuser, undumped } = snapshot.notes;
    expect(database).toMatch(/^CREATE DATABASE "origin" OWNER "node" TEMPLATE template0 ENCODING = 'UTF8' /);
    expect(Number(bytes)).toBe(snapshot.bytes);
    expect(roles?.split('\n')).toEqual(
      expect.arrayContaining([
        'CREATE ROLE app LOGIN;',
        'CREATE ROLE auditor LOGIN;',
        'CREATE ROLE node LOGIN CREATEDB;',
        'GRANT node TO app;',
        'ALTER ROLE app SET search_path TO ledger, "odd, name";',
      ]),
    );
    expect(undumped).toBe(`CREATE SUBSCRIPTION feed CONNECTION '…' PUBLICATION "All";`);
    expect(extensions).toMatch(/^pg_stat_statements [\d.]+\npgcrypto [\d.]+\nplpgsql [\d.]+$/);
    expect(settings?.split('\n')).toEqual(['app.secret', 'log_statement', 'search_path of node', 'work_mem']);
    expect(superuser?.split('\n').map((line) => line.split(' ').slice(0, 4).join(' '))).toEqual([
      'CREATE EXTENSION pg_stat_statements;',
      'CREATE PUBLICATION everything FOR',
      'CREATE EVENT TRIGGER noticed',
    ]);
    expect(JSON.stringify(snapshot.notes)).not.toContain('hunter2');
  });
});
