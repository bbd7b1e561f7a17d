import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { isMissingRequiredObject } from '#core/restore/left-out.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { CUSTOM_DUMP } from '#io/postgres/dumps/dump.ts';
import { openDumpForRestore, type RestoreOptions, restoreOpenedDump } from '#io/postgres/restore.ts';
import { listDatabaseClients } from '#io/postgres/servers/clients.ts';
import { type IsolatedServer, startIsolatedPostgres } from '#io/postgres/servers/isolated.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { splitIntoChunks } from '#test/support/bytes.ts';
import { restoreBareDump } from '#test/support/postgres/load-dump.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';

const options = { environment: process.env };

/** `norm` is changed after the rows were written, so they break what calls it. */
const buildChangedFunction = (schema: string) => `
  CREATE FUNCTION norm(t text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT t'; ${schema};
  INSERT INTO box VALUES ('Ab'), ('ab');
  CREATE OR REPLACE FUNCTION norm(t text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT lower(t)'`;

const BROKEN = {
  orphan: [
    `CREATE TABLE names (name text PRIMARY KEY); CREATE TABLE box (name text REFERENCES names);
     SET session_replication_role = replica; INSERT INTO box VALUES ('Ab'), ('ab')`,
    'FK CONSTRAINT public.box box_name_fkey',
  ],
  twice: [
    buildChangedFunction('CREATE TABLE box (name text); CREATE UNIQUE INDEX once ON box (norm(name))'),
    'INDEX public.once',
  ],
  partition: [
    buildChangedFunction(`CREATE TABLE box (name text CONSTRAINT same CHECK (norm(name) = name) CHECK (name <> ''))
      PARTITION BY LIST (name); CREATE TABLE part PARTITION OF box DEFAULT`),
    'CHECK CONSTRAINT public.box same',
  ],
  domain: [
    buildChangedFunction(
      'CREATE DOMAIN word text CONSTRAINT same CHECK (norm(VALUE) = VALUE); CREATE TABLE box (name word)',
    ),
    'CHECK CONSTRAINT public.word same',
  ],
} as const;

describeWithPostgres('a dump of which the server refuses a part', () => {
  let server: ThrowawayPostgres;
  let isolated: IsolatedServer;
  beforeAll(async () => {
    [server, isolated] = await Promise.all([startTestPostgres(), startIsolatedPostgres(options)]);
  });
  afterAll(() => Promise.all([server.stop(), isolated.stop()]));

  async function query(database: string, text: string): Promise<string[]> {
    const client = await connectPostgres(server.url(database));
    try {
      return [await client.query({ text, rowMode: 'array' })].flat().flatMap(({ rows }) => rows.map(String));
    } finally {
      await client.end();
    }
  }

  async function dumpNewDatabase(name: string, sql: string): Promise<Buffer> {
    await query('postgres', `CREATE DATABASE ${name}`);
    await query(name, sql);
    await query('postgres', `CREATE DATABASE ${name}_copy`);
    return execFileSync(join(server.tools, 'pg_dump'), ['-Fc', server.url(name)]);
  }

  /** `changes` has fields for the entries with these tags: what this server could not have dumped. */
  async function restore(
    database: string,
    dump: Buffer,
    changes: Record<string, object> = {},
    more: Partial<RestoreOptions> = {},
  ) {
    await using stack = new AsyncDisposableStack();
    const opened = await openDumpForRestore(CUSTOM_DUMP, splitIntoChunks(dump, 9999));
    stack.defer(opened.close);
    for (const entry of opened.archive?.head.entries ?? []) Object.assign(entry, changes[`${entry.kind} ${entry.tag}`]);
    return await restoreOpenedDump({ url: server.url('postgres') }, database, opened, { ...options, ...more });
  }

  const drill = (name: string, dump: Buffer) => restoreBareDump(isolated, name, () => splitIntoChunks(dump, 9999));

  test.each(Object.entries(BROKEN))(
    'if PostgreSQL rejects an object in a dump, the rows are restored but a restore test fails: %s',
    async (name, [sql, what]) => {
      const dump = await dumpNewDatabase(name, sql);
      const leftOut = await restore(`${name}_copy`, dump);
      expect([leftOut.map((each) => each.what), isMissingRequiredObject(leftOut)]).toEqual([[what], true]);
      expect(await query(`${name}_copy`, 'SELECT count(*) FROM box')).toEqual(['2']);
      await query(`${name}_copy`, `DELETE FROM box; ${leftOut[0]?.make}`);
      await expect(drill(name, dump)).rejects.toMatchObject({
        name: 'RestoreIncomplete',
        message: expect.stringContaining(what),
      });
    },
  );

  test('a restore test passes, with a note, if objects fail to restore only for lack of a role or privilege', async () => {
    const dump = await dumpNewDatabase(
      'roles',
      `CREATE ROLE reader; CREATE TABLE box (name text); CREATE POLICY own ON box TO reader USING (true);
       CREATE FUNCTION low(text) RETURNS text LANGUAGE internal IMMUTABLE AS 'lower'; CREATE INDEX ON box (low(name))`,
    );
    expect(await drill('roles', dump)).toContain('its owner cannot create INDEX');
  });

  test('a restore reports objects that PostgreSQL rejects, and skips their dependents', async () => {
    const dump = await dumpNewDatabase(
      'newer',
      'CREATE TABLE box (id int PRIMARY KEY, next int REFERENCES box); CREATE VIEW seen AS TABLE box',
    );
    expect(
      await restore('newer_copy', dump, { 'VIEW seen': { sql: 'NEW;' }, 'CONSTRAINT box box_pkey': { sql: 'NEW;' } }),
    ).toMatchObject([
      { what: 'VIEW public.seen', required: true },
      { what: 'CONSTRAINT public.box box_pkey' },
      { what: 'FK CONSTRAINT public.box box_next_fkey', why: expect.stringContaining('it needs CONSTRAINT') },
    ]);
  });

  test('a restore fails and names the table if PostgreSQL rejects that table’s rows', async () => {
    const dump = await dumpNewDatabase('typed', `CREATE TABLE box AS SELECT 'a'::text id`);
    await expect(
      restore('typed_copy', dump, { 'TABLE box': { sql: 'CREATE TABLE public.box (id int);' } }),
    ).rejects.toMatchObject({
      message: expect.stringContaining('TABLE DATA public.box'),
    });
  });

  test('a restore keeps a table’s rows even if the target server lacks the table’s storage engine', async () => {
    const dump = await dumpNewDatabase('columns', 'CREATE TABLE box AS SELECT 7 id');
    const leftOut = await restore('columns_copy', dump, { 'TABLE box': { accessMethod: 'columnar' } });
    expect(leftOut).toMatchObject([{ make: 'ALTER TABLE "public"."box" SET ACCESS METHOD "columnar";' }]);
    expect(await query('columns_copy', 'TABLE box')).toEqual(['7']);
  });

  test('a PostgreSQL extension that fails in a temporarily named database is restored after the rename', async () => {
    const dump = await dumpNewDatabase(
      'named',
      'CREATE EXTENSION citext; CREATE TABLE box AS SELECT 7 id; CREATE TABLE job AS SELECT 8 id',
    );
    const opened = await openDumpForRestore(CUSTOM_DUMP, splitIntoChunks(dump, 9999));
    const extension = opened.archive?.head.entries.find(({ kind }) => kind === 'EXTENSION');
    await opened.close();
    const sql = `DO $$ BEGIN ASSERT current_database() = 'real'; END $$; ${extension?.sql} CREATE TABLE public.job (id int);`;
    const changes = {
      'EXTENSION citext': { sql },
      'TABLE job': { sql: '', owner: '' },
      'TABLE DATA job': { needs: [99_999] },
    };
    const retry = await restore('named_copy', dump, changes);
    expect(retry).toMatchObject([{ what: 'EXTENSION citext', required: true }, { what: 'TABLE DATA public.job' }]);
    await query('postgres', 'ALTER DATABASE named_copy RENAME TO "real"');
    expect(await restore('real', dump, changes, { retry })).toEqual([]);
    expect(await query('real', 'TABLE box; TABLE job')).toEqual(['7', '8']);
  });

  test('a restore refreshes a materialized view with the database’s own settings, such as its time zone', async () => {
    const dump = await dumpNewDatabase(
      'zoned',
      `ALTER DATABASE zoned SET timezone = 'Asia/Tokyo'; ALTER DATABASE zoned SET array_nulls = off;
       ALTER DATABASE zoned SET default_transaction_read_only = on;
       CREATE TABLE box AS SELECT '2026-01-01 20:00Z'::timestamptz at, ARRAY[NULL::text] list;
       CREATE MATERIALIZED VIEW days AS SELECT at::date::text, list[1] IS NULL FROM box`,
    );
    expect(await restore('zoned_copy', dump)).toEqual([]);
    expect(await query('zoned_copy', 'TABLE days')).toEqual(['2026-01-02,true']);
    expect(await query('zoned_copy', 'SHOW default_transaction_read_only')).toEqual(['off']);
  });

  test('a restore counts its own connections only once they last, and opens no other one for that', async () => {
    await query('postgres', 'CREATE DATABASE watched');
    const open = (database: string) => openSession(parseConnection({ url: server.url(database) }), options);
    const [own, session] = await Promise.all([open('watched'), open('postgres')]);
    const list = () => listDatabaseClients(session, 'watched', () => Promise.reject(new Error('connected')));
    try {
      const brief = await list();
      const [[isYoung] = []] = await own.queryRows(
        `SELECT clock_timestamp() - backend_start < '5 s' FROM pg_stat_activity WHERE pid = pg_backend_pid()`,
      );
      // On a slow machine, the connection may have lasted by now.
      expect(isYoung === 't' ? brief : []).toEqual([]);

      await own.run('SELECT pg_sleep(5)');
      expect(await list()).toMatchObject([{ ours: true }]);

      // Another user sees the program's name, but not since when it is connected.
      await session.run('CREATE ROLE onlooker; SET ROLE onlooker');
      expect(await list()).toMatchObject([{ ours: true, mayWrite: false }]);
    } finally {
      await Promise.all([own.close(), session.close()]);
    }
  });

  test('psql backslash commands are blocked, where psql supports that, when it runs through a `via` wrapper', async () => {
    const source = { url: server.url('postgres'), via: `env "PATH=${server.tools}:/usr/bin:/bin"` };
    const session = await openSession(parseConnection(source), options);
    const help = execFileSync(join(server.tools, 'psql'), ['--help=commands']).toString();
    const outcome = await session.run('\\echo ran\n').then(() => 'ran', String);
    await session.close();
    expect(outcome).toMatch(help.includes('\\restrict') ? /restricted/ : /^ran$/);
  });
});
