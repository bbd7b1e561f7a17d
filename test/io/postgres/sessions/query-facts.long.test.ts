import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import type { Client } from 'pg';
import type { FactQuery, Facts } from '#core/sets/facts.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { summarizeDump } from '#io/postgres/dumps/reader.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { beginReadOnlySnapshotTransaction, createFactsQuerier } from '#io/postgres/sessions/query-facts.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { openSnapshotWithoutNotes } from '#io/postgres/sessions/snapshot.ts';
import { splitIntoChunks } from '#test/support/bytes.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';

const run = promisify(execFile);
const options = { environment: process.env };

describeWithPostgres('queries for a database’s facts', () => {
  let server: ThrowawayPostgres;
  let client: Client;
  beforeAll(async () => {
    server = await startTestPostgres();
    client = await connectPostgres(server.url('postgres'));
  });
  afterAll(async () => {
    await client.end();
    await server.stop();
  });

  /** `via` puts a `psql` behind a command, which here does nothing. */
  const bySql = async (queries: readonly FactQuery[], via?: string): Promise<Facts> => {
    const source = { url: server.url('postgres'), ...(via === undefined ? {} : { via, tools: server.tools }) };
    const session = await openSession(parseConnection(source), options);
    try {
      await beginReadOnlySnapshotTransaction(session);
      return await createFactsQuerier(session)(queries);
    } finally {
      await session.close();
    }
  };
  const byDump = async (queries: readonly FactQuery[], content: string, ...args: string[]): Promise<Facts> => {
    const settings = { encoding: 'buffer', maxBuffer: 64_000_000 } as const;
    const { stdout } = await run(join(server.tools, 'pg_dump'), [...args, '-d', server.url('postgres')], settings);
    return (await summarizeDump(content, splitIntoChunks(stdout, 50_000), queries)).facts;
  };
  const everyWay = (queries: readonly FactQuery[]): Promise<Facts[]> =>
    Promise.all([
      bySql(queries),
      bySql(queries, `env "PATH=${server.tools}:/usr/bin:/bin"`),
      byDump(queries, 'pg_dump-custom', '-Fc', '-Z0'),
      byDump(queries, 'pg_dump-custom', '-Fc', '-Z6'),
      byDump(queries, 'pg_dump-plain', '-Fp'),
      byDump(queries, 'pg_dump-plain', '-Fp', '--column-inserts'),
    ]);

  test.each(['directly', 'with via'])('a query that waits %s for one table keeps no other locked', async (how) => {
    await client.query('CREATE TABLE early AS SELECT 1 AS n; CREATE TABLE late AS SELECT 1 AS n');
    const via = how === 'directly' ? {} : { via: `env "PATH=${server.tools}:/usr/bin:/bin"` };
    const connection = parseConnection({ url: server.url('postgres'), ...via });
    await using snapshot = await openSnapshotWithoutNotes(connection, options);

    await client.query('BEGIN; LOCK late; UPDATE late SET n = 2');
    const facts = snapshot.queryFacts(['early', 'late'].map((table) => ({ table, columns: ['n'] })));
    const findWaiting = async () => (await client.query('SELECT pid FROM pg_locks WHERE NOT granted')).rows[0];
    await pollUntilDefined(findWaiting, 'the waiting query');
    await client.query('LOCK early NOWAIT; COMMIT');

    expect(await facts).toMatchObject({ early: [{ rows: [{ n: '1' }] }], late: [{ rows: [{ n: '1' }] }] });
    await client.query('DROP TABLE early, late');
  });

  test('filtering rows by column value gives the same result on a live database and on its dumps', async () => {
    await client.query(`CREATE TABLE filtered (store int, owner text, is_open bool, serial int);
      INSERT INTO filtered VALUES (1, 'zürich''s', false, 2), (1, 'zürich''s', true, 9), (2, 'zürich''s', false, 3),
        (3, 'zürich''s', false, 9), (1, 'other', false, 9), (1, NULL, false, 9)`);
    const where = { store: ['1', '2'], owner: ["zürich's"], is_open: ['f'] };
    const answers = await everyWay([
      { table: 'filtered', columns: ['store'], max: 'serial', where },
      { table: 'filtered', as: 'wrong', columns: ['store'], where: { absent: ['1'] } },
    ]);
    await client.query('DROP TABLE filtered');
    const rows = [
      { store: '1', serial: '2' },
      { store: '2', serial: '3' },
    ];
    for (const facts of answers) expect(facts).toMatchObject({ filtered: [{ rows }], wrong: [{ column: 'absent' }] });
  });

  const strange = fc.string({
    unit: fc.constantFrom(
      '\t',
      '\\',
      '\n',
      '\r',
      '\v',
      "'",
      '"',
      '.',
      'N',
      ',',
      ')',
      ';',
      'ü',
      'B',
      '😀',
      'a',
      ' ',
      '\u2028',
    ),
  });
  const row = fc.record({
    name: fc.option(strange),
    count: fc.option(fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n })),
    bytes: fc.option(fc.uint8Array({ maxLength: 20 })),
    yes: fc.option(fc.boolean()),
    amount: fc.option(fc.constantFrom('1.50', '1.500', 'NaN', '-0.001')),
  });
  type Row = typeof row extends fc.Arbitrary<infer T> ? T : never;
  test('a query gives the same answers on a live database as on its dump, in every dump format', async () => {
    const queries = [
      { table: 'whole', columns: ['name', 'count', 'bytes', 'yes', 'amount'] },
      { table: 'by_name', columns: ['name'], max: 'count' },
      { table: 'by_two', columns: ['count', 'yes'], max: 'name' },
      { table: 'in_all', columns: [], max: 'bytes' },
    ];
    const tables = queries.map(({ table }) => `"Odd ""one""".${table}`);
    await client.query('CREATE SCHEMA "Odd ""one"""');
    for (const table of tables) {
      await client.query(
        `CREATE TABLE ${table} (name text COLLATE "und-x-icu", count bigint, bytes bytea, yes bool, amount numeric)`,
      );
    }
    const law = async (rows: Row[]) => {
      await client.query(`TRUNCATE ${tables.join(', ')}`);
      for (const table of tables) {
        for (const { name, count, bytes, yes, amount } of rows) {
          const values = [name, count, bytes === null ? null : Buffer.from(bytes), yes, amount];
          await client.query(`INSERT INTO ${table} VALUES ($1, $2, $3, $4, $5)`, values);
        }
      }
      const [first, ...others] = await everyWay(queries);
      for (const other of others) expect(other).toEqual(first);
      expect(first).toMatchObject({ whole: [{ rows: { length: rows.length } }] });
    };
    await fc.assert(fc.property(fc.array(row, { maxLength: 12 }), law), { numRuns: 6 });
  });

  test('querying a table by name reads it in every schema, with its partitions, and ignores views', async () => {
    await client.query(`
      CREATE SCHEMA one; CREATE SCHEMA two; CREATE SCHEMA views;
      CREATE TABLE one.log (id int, at bigint);
      INSERT INTO one.log VALUES (1, 10), (1, 9), (2, NULL);
      CREATE TABLE one.child () INHERITS (one.log);
      INSERT INTO one.child VALUES (7, 70);
      CREATE TABLE two.log (id int, at bigint) PARTITION BY RANGE (id);
      CREATE TABLE two.log_0 PARTITION OF two.log FOR VALUES FROM (0) TO (10);
      CREATE TABLE two.log_1 PARTITION OF two.log FOR VALUES FROM (10) TO (20) PARTITION BY LIST (id);
      CREATE TABLE two.log_10 PARTITION OF two.log_1 FOR VALUES IN (10);
      INSERT INTO two.log VALUES (5, 3), (10, 4), (10, 12);
      CREATE VIEW views.log AS SELECT 1 AS id, 2 AS at;
      CREATE TABLE two.bare (only_this int);
      CREATE TABLE one.word (word text COLLATE "und-x-icu");
      INSERT INTO one.word VALUES ('a'), ('B')`);
    const expected: Facts = {
      log: [
        {
          schema: 'one',
          status: 'rows',
          rows: [
            { id: '1', at: '10' },
            { id: '2', at: null },
          ],
        },
        {
          schema: 'two',
          status: 'rows',
          rows: [
            { id: '10', at: '12' },
            { id: '5', at: '3' },
          ],
        },
      ],
      log_1: [{ schema: 'two', status: 'rows', rows: [{ at: '12' }] }],
      bare: [{ schema: 'two', status: 'no-such-column', column: 'that' }],
      // By bytes; by the column's own collation B is the larger.
      word: [{ schema: 'one', status: 'rows', rows: [{ word: 'a' }] }],
      absent: [],
    };
    const answers = await everyWay([
      { table: 'log', columns: ['id'], max: 'at' },
      { table: 'log_1', columns: [], max: 'at' },
      { table: 'bare', columns: ['that'] },
      { table: 'word', columns: [], max: 'word' },
      { table: 'absent', columns: ['id'] },
    ]);
    for (const answer of answers) expect(answer).toEqual(expected);
  });

  test('finding a column’s largest value per group in a 300,000-row table reads fewer than 100 rows', async () => {
    await client.query(`
      CREATE TABLE events (idx int, ts bigint, PRIMARY KEY (idx, ts));
      INSERT INTO events SELECT i % 3, i FROM generate_series(1, 300000) i;
      ANALYZE events`);
    const { events } = await bySql([{ table: 'events', columns: ['idx'], max: 'ts' }]);
    const largest = ['300000', '299998', '299999'].map((ts, idx) => ({ idx: String(idx), ts }));
    expect(events).toEqual([{ schema: 'public', status: 'rows', rows: largest }]);
    const { rows } = await client.query<{ touched: string | null }>(`
      SELECT pg_sleep(0.2), (SELECT seq_tup_read FROM pg_stat_user_tables WHERE relname = 'events')
        + (SELECT idx_tup_read FROM pg_stat_user_indexes WHERE relname = 'events') AS touched`);
    expect(Number(rows[0]?.touched ?? Number.NaN)).toBeLessThan(100);
  });
});
