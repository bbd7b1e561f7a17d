import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { compareWithPgDump, runStockTool, TINY_RANGES, toScript } from '#test/support/postgres/ranged-dumps.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithEveryPostgres } from '#test/support/postgres-versions.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';

const SCHEMA = String.raw`
  CREATE TABLE events AS SELECT i AS id, sha256(i::text::bytea) AS hash, i / 7.0::float8 AS ratio,
    timestamptz '2026-01-02 03:04Z' + i * interval '1 day' AS at, i * interval '25 hours' AS span, 'pg_class'::regclass AS class,
    (ARRAY[E'\\.', E'a\tb\nc\r', NULL, '', 'ä€😀'])[i % 5 + 1] AS body FROM generate_series(1, 3000) i;
  DELETE FROM events WHERE id BETWEEN 500 AND 1500;
  CREATE UNIQUE INDEX ON events (id DESC);
  CREATE TABLE toasted (id int, body text); ALTER TABLE toasted ALTER body SET STORAGE EXTERNAL;
  INSERT INTO toasted SELECT i, repeat(md5(i::text), CASE WHEN i > 990 THEN 9000 ELSE 1 END) FROM generate_series(1, 1000) i;
  CREATE SCHEMA "Odd. *";
  CREATE TABLE "Odd. *"."Nä""me (x) \q :a $?" ("user" int, gone int, "a, ""b""); \x" text, twice int GENERATED ALWAYS AS (2 * "user") STORED);
  INSERT INTO "Odd. *"."Nä""me (x) \q :a $?" SELECT i, i, 'x' FROM generate_series(1, 2000) i;
  ALTER TABLE "Odd. *"."Nä""me (x) \q :a $?" DROP gone, ADD later int DEFAULT 7;
  CREATE TABLE heir (more int) INHERITS (events); INSERT INTO heir (id, more) VALUES (-1, 1);
  CREATE TYPE colour AS ENUM ('red', 'blue');
  CREATE TABLE parts (colour colour, id int) PARTITION BY HASH (colour);
  CREATE TABLE parts_0 (id int, colour colour); ALTER TABLE parts ATTACH PARTITION parts_0 FOR VALUES WITH (MODULUS 1, REMAINDER 0);
  INSERT INTO parts SELECT 'red', i FROM generate_series(1, 2000) i;
  CREATE TABLE no_columns (); INSERT INTO no_columns SELECT FROM generate_series(1, 10);
  CREATE TABLE no_rows (body text);
  CREATE UNLOGGED TABLE unlogged AS SELECT 1 AS unlogged;
  CREATE MATERIALIZED VIEW newest AS SELECT max(id) FROM events;
  SELECT lo_from_bytea(4000000000, 'large'), lo_create(4711);
  ALTER DATABASE odd SET DateStyle = German; ALTER DATABASE odd SET IntervalStyle = sql_standard;
  ALTER DATABASE odd SET extra_float_digits = -5; ALTER DATABASE odd SET bytea_output = escape;
  ALTER DATABASE odd SET TimeZone = 'Asia/Kathmandu'; ALTER DATABASE odd SET enable_tidscan = off;
  ALTER DATABASE odd SET standard_conforming_strings = off;`;

const CONTENTS = `SELECT count(*), sum(hashtext(concat(id, body))) FROM events UNION ALL SELECT count(*), sum(hashtext(body)) FROM toasted
  UNION ALL SELECT count(*), sum(id) FROM parts UNION ALL SELECT 1, length(lo_get(4000000000))`;

describeWithEveryPostgres('a dump by ranges', () => {
  describe.each([14, 18])('of PostgreSQL %i', (major) => {
    let server: ThrowawayPostgres;
    let folder: string;

    const runSql = async (database: string, sql: string | Buffer) =>
      String(await runStockTool(server, ['psql', '-XAt', '-v', 'ON_ERROR_STOP=1', server.url(database)], sql));

    beforeAll(async () => {
      folder = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
      server = await startTestPostgres({ major });
      await runSql('postgres', 'CREATE DATABASE odd');
      await runSql('odd', SCHEMA);
    });
    afterAll(async () => {
      await server.stop();
      await rm(folder, { recursive: true });
    });

    test.each([1, 200_000])('equals that of pg_dump, with ranges for tables from %i bytes', async (minTableBytes) => {
      const rangeSizes = { ...TINY_RANGES, minTableBytes };
      const { notes } = await compareWithPgDump(server, { url: server.url('odd') }, { rangeSizes });
      expect(notes).toMatchObject({ dumpJobs: '3' });
    });

    test('is loaded by pg_restore --jobs and by psql', async () => {
      const { archive } = await compareWithPgDump(server, { url: server.url('odd') });
      const file = join(folder, 'odd.dump');
      await writeFile(file, archive);
      await runSql('postgres', 'CREATE DATABASE by_jobs; CREATE DATABASE by_psql;');

      await runStockTool(server, [
        'pg_restore',
        '--jobs=3',
        '--exit-on-error',
        `--dbname=${server.url('by_jobs')}`,
        file,
      ]);
      await runSql('by_psql', await runStockTool(server, ['pg_restore', '--file=-', file]));

      const contents = await runSql('odd', CONTENTS);
      expect(await runSql('by_jobs', CONTENTS)).toBe(contents);
      expect(await runSql('by_psql', CONTENTS)).toBe(contents);
    });

    test('has only its snapshot’s rows while the node writes and vacuums', async () => {
      const node = await connectPostgres(server.url('odd'));
      const write = async () => {
        await node.query(`UPDATE events SET body = 'too late' WHERE id % 50 = (SELECT floor(random() * 50));
          DELETE FROM toasted WHERE id = (SELECT max(id) FROM toasted); INSERT INTO toasted VALUES (0, 'too late')`);
        await node.query('VACUUM (TRUNCATE false) events, toasted');
      };
      let writes = Promise.resolve();
      let chunks = 0;
      const onProgress = () => {
        if (chunks++ % 10 === 0) writes = writes.then(write);
      };

      const { archive, notes } = await compareWithPgDump(server, { url: server.url('odd') }, { onProgress });
      await writes;
      await node.end();

      expect(notes).toMatchObject({ dumpJobs: '3' });
      expect((await toScript(server, archive)).includes('too late')).toBe(false);
      expect(Number(await runSql('odd', 'SELECT count(*) FROM toasted WHERE id = 0'))).toBeGreaterThan(10);
    });
  });
});
