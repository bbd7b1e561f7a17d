import { execFile } from 'node:child_process';
import { hash } from 'node:crypto';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import pLimit from 'p-limit';
import type { LoadProgress } from '#core/restore/progress.ts';
import type { RestoreOptions } from '#io/postgres/restore.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { splitIntoChunks } from '#test/support/bytes.ts';
import { dumpAsSortedSql, restoreDump } from '#test/support/postgres/restore-dump.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';

/** `hook` runs the SQL in the database's setting `test.rows` or `test.index`, if there is one. */
const SCHEMA = `
  CREATE FUNCTION run_hook(name text, id int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN
    IF id = 7000 AND current_setting(name, true) <> '' THEN EXECUTE format('DO %L', current_setting(name)); END IF;
    RETURN id;
  END $$;
  CREATE FUNCTION hook(name text, id int) RETURNS int IMMUTABLE LANGUAGE plpgsql
    AS 'BEGIN RETURN public.run_hook(name, id); END';
  CREATE TABLE events (id int PRIMARY KEY CHECK (hook('test.rows', id) > 0), text text,
    EXCLUDE (hook('test.index', id) WITH =));
  INSERT INTO events SELECT i, repeat(md5(i::text), 30) FROM generate_series(1, 14000) i;
  INSERT INTO events VALUES (20000, repeat('a long row; ', 800000)), (20001, E'\\\\.\\n\\\\.\\n');
  CREATE INDEX clustered ON events (id DESC);
  CREATE INDEX ON events (left(text, 8));
  CREATE INDEX ON events (right(text, 8));
  ALTER TABLE events CLUSTER ON clustered;
  CREATE TYPE mood AS ENUM ('good', 'bad');
  CREATE TABLE parts (mood mood, id int REFERENCES events, PRIMARY KEY (mood, id)) PARTITION BY HASH (mood);
  CREATE TABLE part_0 PARTITION OF parts FOR VALUES WITH (MODULUS 1, REMAINDER 0);
  INSERT INTO parts SELECT mood, i FROM unnest(enum_range(NULL::mood)) mood, generate_series(1, 100) i;
  CREATE FUNCTION has_event(int) RETURNS boolean LANGUAGE sql AS 'SELECT EXISTS (SELECT FROM events WHERE id = $1)';
  CREATE TABLE lookups (id int CHECK (has_event(id)));
  INSERT INTO lookups VALUES (1), (20001);
  CREATE TABLE no_columns ();
  INSERT INTO no_columns SELECT FROM generate_series(1, 3);
  CREATE TABLE no_rows (id int);
  CREATE TABLE parent (id int);
  CREATE TABLE child () INHERITS (parent);
  INSERT INTO child VALUES (1);
  CREATE FOREIGN DATA WRAPPER unusable;
  CREATE SERVER archive FOREIGN DATA WRAPPER unusable;
  CREATE TABLE years (year int) PARTITION BY LIST (year);
  CREATE TABLE this_year PARTITION OF years FOR VALUES IN (2);
  CREATE FOREIGN TABLE last_year PARTITION OF years FOR VALUES IN (1) SERVER archive;
  INSERT INTO this_year VALUES (2);
  SELECT lo_from_bytea(4000000000, repeat('large', 200000)::bytea), lo_from_bytea(20, '')`;

describeWithPostgres('a restore with several jobs', () => {
  let server: ThrowawayPostgres;
  let dump: Buffer;
  let original: string;
  beforeAll(async () => {
    server = await startTestPostgres({ settings: { autovacuum: 'off' } });
    await query('postgres', 'CREATE DATABASE origin');
    await query('origin', SCHEMA);
    dump = await dumpDatabase('origin', '-Z0');
    original = await dumpAsSortedSql(server.tools, server.url('origin'));
  });
  afterAll(() => server.stop());

  async function query(database: string, text: string): Promise<string[]> {
    const client = await connectPostgres(server.url(database));
    try {
      return [await client.query({ text, rowMode: 'array' })].flat().flatMap(({ rows }) => rows.map(String));
    } finally {
      await client.end();
    }
  }

  async function dumpDatabase(database: string, ...args: string[]): Promise<Buffer> {
    const settings = { encoding: 'buffer', maxBuffer: 2 ** 27 } as const;
    const argv = ['-Fc', ...args, server.url(database)];
    return (await promisify(execFile)(join(server.tools, 'pg_dump'), argv, settings)).stdout;
  }

  interface Request extends Partial<RestoreOptions> {
    readonly create?: string;
    readonly hook?: readonly [name: string, sql: string];
    readonly via?: string;
    readonly user?: string;
  }

  async function restore(database: string, bytes: Buffer, { create = '', hook, via, user, ...options }: Request = {}) {
    await query('postgres', `CREATE DATABASE ${database} TEMPLATE template0 ${create}`);
    if (hook) await query('postgres', `ALTER DATABASE ${database} SET test.${hook[0]} = $$BEGIN ${hook[1]}; END$$`);
    const source = { url: server.url('postgres', user), ...(via !== undefined && { via }) };
    const all = { environment: process.env, jobLimit: pLimit(3), ...options };
    return restoreDump(source, database, 'pg_dump-custom', splitIntoChunks(bytes, 300_000), all);
  }

  const getVia = () => `env "PATH=${server.tools}:/usr/bin:/bin"`;
  const listSessions = (database: string) =>
    query('postgres', `SELECT wait_event FROM pg_stat_activity WHERE datname = '${database}'`);
  const waitUntilUnused = (database: string) =>
    pollUntilDefined(async () => ((await listSessions(database)).length === 0 ? true : undefined), 'no sessions');

  test.each([
    ['copied', ['-Z0'], false],
    ['compressed', ['-Z1'], false],
    ['inserted', ['-Z0', '--rows-per-insert=20'], false],
    ['behind_a_command', ['-Z0'], true],
  ])('a database restored with several jobs equals the original (%s)', async (name, args, isBehind) => {
    const via = isBehind ? { via: getVia() } : {};
    expect(await restore(name, await dumpDatabase('origin', ...args), via)).toEqual([]);
    expect(await dumpAsSortedSql(server.tools, server.url(name))).toBe(original);
  });

  test('a parallel restore uses one connection per job, up to the role’s connection limit', async () => {
    await query('postgres', 'CREATE DATABASE sessions');
    // The function runs once for each batch. A server that is faster than the conversion would need fewer connections.
    await query(
      'sessions',
      `CREATE FUNCTION loader() RETURNS text IMMUTABLE LANGUAGE sql
         AS $$SELECT pg_backend_pid() || ' ' || current_setting('synchronous_commit') FROM pg_sleep(2)$$;
       CREATE TABLE box (text text, loader text GENERATED ALWAYS AS (loader()) STORED);
       INSERT INTO box SELECT repeat('x', 1000) FROM generate_series(1, 20000)`,
    );
    const bytes = await dumpDatabase('sessions', '-Z0');
    await query('postgres', `CREATE ROLE limited LOGIN CONNECTION LIMIT 2 PASSWORD '${server.password}'`);
    for (const [jobs, user, connections] of [
      [1, 'postgres', 1],
      [3, 'postgres', 3],
      [4, 'limited', 2],
    ] as const) {
      await restore(`sessions_${jobs}`, bytes, { jobLimit: pLimit(jobs), user, create: `OWNER ${user}` });
      const loaders = await query(`sessions_${jobs}`, 'SELECT DISTINCT loader FROM box');
      expect(loaders).toEqual(Array.from({ length: connections }, () => expect.stringMatching(/ off$/)));
    }
  });

  test('a parallel restore reports its progress in bytes loaded and indexes built', async () => {
    const seen: LoadProgress[] = [];
    await restore('analyzed', dump, { onProgress: (progress) => seen.push(progress) });
    const firstRows = seen.find(({ unindexedBytes }) => unindexedBytes > 0);
    expect(firstRows?.indexes).toBe(0);
    expect(firstRows?.bytes).toBeLessThan(dump.length);
    expect(seen.at(-1)).toEqual({ bytes: dump.length, indexes: 7, allIndexes: 7, unindexedBytes: expect.closeTo(0) });
    const tables = await query('analyzed', `SELECT DISTINCT tablename FROM pg_stats WHERE schemaname = 'public'`);
    expect(tables).toEqual(
      expect.arrayContaining(['events', 'events_left_idx', 'parts', 'lookups', 'this_year', 'parent']),
    );
    expect(await query('analyzed', 'SELECT setconfig FROM pg_db_role_setting')).not.toContainEqual(
      expect.stringMatching(/synchronous_commit|maintenance_work_mem/),
    );
  });

  test.each([
    ['LATIN1', []],
    ['LATIN1', ['--inserts']],
    ['SQL_ASCII', []],
    ['SQL_ASCII', ['--inserts']],
  ])('a restore keeps the exact bytes of a database in the encoding %s %j', async (encoding, args) => {
    const name = `${encoding}_${args.length}`.toLowerCase();
    const create = `ENCODING ${encoding} LOCALE 'C'`;
    await query('postgres', `CREATE DATABASE ${name} TEMPLATE template0 ${create}`);
    await query(name, `CREATE TABLE box AS SELECT convert_from('\\xe480ff', '${encoding}') AS text`);
    await restore(`${name}_copy`, await dumpDatabase(name, ...args), { create });
    expect(await query(`${name}_copy`, `SELECT encode(convert_to(text, '${encoding}'), 'hex') FROM box`)).toEqual([
      'e480ff',
    ]);
  });

  test.each([false, true])(
    'a restore keeps non-UTF-8 names in a SQL_ASCII database (through a wrapper command: %s)',
    async (isBehind) => {
      const name = `raw_${isBehind}`;
      const create = "ENCODING SQL_ASCII LOCALE 'C'";
      await query('postgres', `CREATE DATABASE ${name} TEMPLATE template0 ${create}`);
      await query(
        name,
        `DO $$ BEGIN EXECUTE format('CREATE TYPE kind AS ENUM (%1$L); CREATE TABLE box (%1$I kind DEFAULT %1$L);
        INSERT INTO box DEFAULT VALUES; CREATE VIEW seen AS SELECT %1$L::text', convert_from('\\x61e4ff', 'SQL_ASCII')); END $$`,
      );
      const via = isBehind ? { via: getVia() } : {};
      expect(await restore(`${name}_copy`, await dumpDatabase(name), { create, ...via })).toEqual([]);
      expect(await dumpAsSortedSql(server.tools, server.url(`${name}_copy`))).toBe(
        await dumpAsSortedSql(server.tools, server.url(name)),
      );
    },
  );

  test.each([
    ['rows', 'CHECK CONSTRAINT public.events events_id_check'],
    ['index', 'CONSTRAINT public.events events_hook_excl'],
  ])('a parallel restore still loads all rows if PostgreSQL rejects one constraint (%s)', async (at, what) => {
    const database = `refused_${at}`;
    const leftOut = await restore(database, dump, { hook: [at, `RAISE 'refused'`] });
    expect(leftOut).toMatchObject([{ what, why: 'refused', required: true }]);
    await query('postgres', `ALTER DATABASE ${database} RESET ALL`);
    await query(database, leftOut[0]?.make ?? '');
    expect(await dumpAsSortedSql(server.tools, server.url(database))).toBe(original);
  });

  test('a parallel restore preserves backslashes if standard_conforming_strings is off', async () => {
    await query('postgres', 'CREATE DATABASE escaped');
    await query(
      'escaped',
      String.raw`CREATE TABLE box (text text DEFAULT 'a\b'); CREATE INDEX ON box (text) WHERE text = 'c\d'`,
    );
    await query('postgres', 'ALTER DATABASE escaped SET standard_conforming_strings = off');
    await restore('escaped_copy', await dumpDatabase('escaped'), { via: getVia() });
    expect(await dumpAsSortedSql(server.tools, server.url('escaped_copy'))).toBe(
      await dumpAsSortedSql(server.tools, server.url('escaped')),
    );
  });

  test.each([
    ['rows', 'RAISE disk_full', 'DatabaseUnavailable', /Free some space on the server's disk/],
    ['rows', 'PERFORM pg_terminate_backend(pg_backend_pid())', 'DatabaseUnavailable', /run again/],
  ])(
    'a parallel restore stops all its jobs if one fails while loading %s (simulated by %s)',
    async (at, sql, name, text) => {
      const database = `failed_${at}_${hash('md5', sql)}`;
      const error = await restore(database, dump, { hook: [at, sql] }).catch((thrown: unknown) => thrown);
      expect(error).toMatchObject({ name });
      expect(`${(error as Error).message} ${(error as { remedy: string }).remedy}`).toMatch(text);
      expect(await waitUntilUnused(database)).toBe(true);
    },
  );

  test.each(['directly', 'behind_a_command'])(
    'aborting a parallel restore also stops an index build that is running on the server (%s)',
    async (how) => {
      const database = `aborted_${how}`;
      const abort = new AbortController();
      const request = { signal: abort.signal, ...(how !== 'directly' && { via: getVia() }) };
      const restored = restore(database, dump, { ...request, hook: ['index', 'PERFORM pg_sleep(600)'] });
      await pollUntilDefined(
        async () => (await listSessions(database)).find((wait) => wait === 'PgSleep'),
        'the index',
      );
      abort.abort(new Error('enough'));
      await expect(restored).rejects.toThrow('enough');
      expect(await waitUntilUnused(database)).toBe(true);
    },
  );
});
