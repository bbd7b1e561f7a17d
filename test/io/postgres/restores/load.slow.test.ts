import { afterAll, afterEach, beforeAll, expect, jest, test } from '@jest/globals';
import pLimit from 'p-limit';
import type { RowCounts } from '#core/sets/comparison.ts';
import { DatabaseFiller } from '#io/postgres/restores/fill.ts';
import { TableSender } from '#io/postgres/restores/table-sender.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { splitIntoChunks } from '#test/support/bytes.ts';
import { runStockTool } from '#test/support/postgres/ranged-dumps.ts';
import { dumpAsSortedSql, restoreDump } from '#test/support/postgres/restore-dump.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';

/** `events` takes three batches. Its check refuses one row if the database has the setting `test.refused`. */
const SCHEMA = String.raw`
  CREATE TABLE events (id int PRIMARY KEY, body text,
    CONSTRAINT allowed CHECK (id::text IS DISTINCT FROM current_setting('test.refused', true)));
  INSERT INTO events SELECT i, repeat(md5(i::text), 100) FROM generate_series(1, 3000) i;
  CREATE INDEX ON events (left(body, 8));
  CREATE INDEX ON events (right(body, 8));
  CREATE TYPE mood AS ENUM ('good', 'bad');
  CREATE SCHEMA other;
  CREATE TABLE other.events (id serial UNIQUE, small smallint, large bigint, flag boolean, bytes bytea, list int[], mood mood, body text);
  INSERT INTO other.events VALUES
    (DEFAULT, -32768, -9223372036854775808, true, '\x00ff0a5c', '{1,-2}', 'good', E'\\.\n\\.\n'),
    (DEFAULT, 32767, 9223372036854775807, false, '', '{}', 'bad', E'a\tb\r\\N ä€😀'),
    (DEFAULT, -1, 4294967296, NULL, NULL, NULL, NULL, ''),
    (DEFAULT, NULL, NULL, NULL, NULL, '{NULL}', NULL, NULL);
  CREATE TABLE parts (mood mood, id int REFERENCES events, PRIMARY KEY (mood, id)) PARTITION BY HASH (id);
  CREATE TABLE part_0 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 0);
  CREATE TABLE part_1 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 1);
  INSERT INTO parts SELECT mood, i FROM unnest(enum_range(NULL::mood)) mood, generate_series(1, 100) i;
  CREATE TABLE parent (id int);
  CREATE TABLE child () INHERITS (parent);
  INSERT INTO parent VALUES (1); INSERT INTO child VALUES (2), (3);
  CREATE TABLE blank_lines (body text); INSERT INTO blank_lines VALUES (''), ('\.'), (''), ('');
  CREATE TABLE no_columns (); INSERT INTO no_columns SELECT FROM generate_series(1, 5);
  CREATE TABLE no_rows (id int);
  CREATE MATERIALIZED VIEW newest AS SELECT max(id) FROM events;
  GRANT SELECT ON parent, child TO PUBLIC;
  SELECT lo_from_bytea(4000000000, ('ab' || repeat('large', 120000))::bytea), lo_from_bytea(20, 'small')`;
const COUNTS = { tables: 9, rows: 3000 + 4 + 200 + 3 + 4 + 5 };

/** As an extension creates it: with a row of its own, which the dump leaves out. */
const EXTENSION_TABLE = `CREATE TABLE settings (id int); INSERT INTO settings VALUES (0);`;
const SKIP_SECOND_ROW = `
  CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
  CREATE TRIGGER skip BEFORE INSERT ON settings FOR EACH ROW WHEN (NEW.id = 2) EXECUTE FUNCTION skip();`;

describeWithPostgres('the loader', () => {
  let server: ThrowawayPostgres;
  let dump: Buffer;
  let original: string;
  let restores = 0;

  const runSql = async (database: string, sql: string) =>
    String(await runStockTool(server, ['psql', '-XAt', '-v', 'ON_ERROR_STOP=1', server.url(database)], sql));
  const dumpDatabase = (database: string, ...args: string[]) =>
    runStockTool(server, ['pg_dump', '-Fc', ...args, server.url(database)]);

  beforeAll(async () => {
    server = await startTestPostgres({ settings: { autovacuum: 'off' } });
    await runSql('postgres', 'CREATE DATABASE origin; CREATE DATABASE extended;');
    await runSql('origin', SCHEMA);
    await runSql(
      'extended',
      `${EXTENSION_TABLE} INSERT INTO settings VALUES (1), (2), (3); CREATE TABLE own AS SELECT 1 AS id;
       CREATE EXTENSION tcn; ALTER EXTENSION tcn ADD TABLE settings;
       UPDATE pg_extension SET extconfig = ARRAY['settings'::regclass::oid], extcondition = '{WHERE id > 0}' WHERE extname = 'tcn'`,
    );
    dump = await dumpDatabase('origin', '-Z0');
    original = await dumpAsSortedSql(server.tools, server.url('origin'));
  });
  afterEach(() => void jest.restoreAllMocks());
  afterAll(() => server.stop());

  async function restore(bytes: Buffer, { format = 'text', isBehindCommand = false, prepare = '' } = {}) {
    const database = `restored_${++restores}`;
    await runSql('postgres', `CREATE DATABASE ${database} TEMPLATE template0;\n\\connect ${database}\n${prepare}`);
    const via = isBehindCommand ? { via: `env "PATH=${server.tools}:/usr/bin:/bin"` } : {};

    let counts: RowCounts | undefined;
    const chunks = splitIntoChunks(bytes, 300_001);
    const leftOut = await restoreDump({ url: server.url('postgres'), ...via }, database, 'pg_dump-custom', chunks, {
      environment: { ...process.env, LEDGERHOLD_COPY_FORMAT: format },
      jobLimit: pLimit(2),
      as: 'ledger',
      onCounted: (counted) => void (counts = counted),
    });
    return { database, leftOut, counts };
  }

  test.each([
    ['in binary', ['-Z0'], { format: 'binary' }, COUNTS],
    ['as text, from a compressed dump', ['-Z1', '--load-via-partition-root'], {}, COUNTS],
    ['behind a command', ['-Z0'], { isBehindCommand: true }, COUNTS],
    ['as INSERT statements, which are not counted', ['-Z0', '--rows-per-insert=20'], {}, {}],
  ])('restores an equal database %s', async (_how, args, options, expectedCounts) => {
    const { database, leftOut, counts } = await restore(await dumpDatabase('origin', ...args), options);

    expect({ leftOut, counts }).toEqual({ leftOut: [], counts: expectedCounts });
    expect(await dumpAsSortedSql(server.tools, server.url(database))).toBe(original);
  });

  test('sends a refused binary batch again as text, and reports the check that its rows break', async () => {
    const prepare = `ALTER DATABASE :DBNAME SET test.refused = 1500`;
    const { database, leftOut, counts } = await restore(dump, { format: 'binary', prepare });

    expect(counts).toEqual(COUNTS);
    expect(leftOut).toMatchObject([{ what: 'CHECK CONSTRAINT public.events allowed', required: true }]);
    expect(await runSql(database, 'SELECT count(DISTINCT id) FROM events')).toBe('3000\n');
  });

  test.each([
    ['', { tables: 2, rows: 4 }],
    [SKIP_SECOND_ROW, { tables: 1, rows: 1, uncounted: ['public.settings'] }],
  ])('raises no false alarm for the table of an extension (%#)', async (trigger, expectedCounts) => {
    const { counts } = await restore(await dumpDatabase('extended', '-Z0'), { prepare: EXTENSION_TABLE + trigger });

    expect(counts).toEqual(expectedCounts);
  });

  test('notices the lost rows of an extension’s table', async () => {
    jest.spyOn(TableSender.prototype, 'sendText').mockImplementationOnce(async () => undefined);
    const bytes = await dumpDatabase('extended', '-Z0', '--exclude-table=own');

    await expect(restore(bytes, { prepare: EXTENSION_TABLE })).rejects.toThrow('table public.settings has 3 rows');
  });

  test.each([
    ['loses a row', (rows: Buffer) => rows.subarray(2), '1 row'],
    ['repeats the rows', (rows: Buffer) => Buffer.concat([rows, rows]), '4 rows'],
  ])('fails, and names the table, if a bug %s', async (_bug, distort, accepted) => {
    // oxlint-disable-next-line typescript/unbound-method
    const { sendText } = TableSender.prototype;
    jest.spyOn(TableSender.prototype, 'sendText').mockImplementation(function (this: TableSender, rows) {
      return sendText.call(this, this.step.entry.tag === 'child' ? distort(rows) : rows);
    });

    await expect(restore(dump)).rejects.toMatchObject({
      name: 'RowCountDiffers',
      message: `database ledger: table public.child has 2 rows in the dump, but the server has accepted ${accepted}`,
    });
  });

  test('fails if a bug skips a whole table', async () => {
    // oxlint-disable-next-line typescript/unbound-method
    const { listLoadSteps } = DatabaseFiller.prototype;
    jest.spyOn(DatabaseFiller.prototype, 'listLoadSteps').mockImplementation(function (this: DatabaseFiller) {
      return listLoadSteps.call(this).filter(({ entry }) => entry.tag !== 'no_columns');
    });

    await expect(restore(dump)).rejects.toThrow(
      'public.no_columns has 5 rows in the dump, but the server has accepted 0',
    );
  });
});
