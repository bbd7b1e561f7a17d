import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { afterAll, afterEach, beforeAll, expect, jest, test } from '@jest/globals';
import * as fc from 'fast-check';
import pLimit from 'p-limit';
import { quoteIdentifier } from '#io/postgres/quote.ts';
import { TableSender } from '#io/postgres/restores/table-sender.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { quoteLiteral } from '#io/postgres/sessions/session.ts';
import { splitIntoChunks } from '#test/support/bytes.ts';
import { dumpAsSortedSql, restoreDump } from '#test/support/postgres/restore-dump.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { TIMES } from '#test/support/seeds.ts';

const AWKWARD = [...'\b\f\n\r\t\v\\\x01\x7f"\' ,(Nä😀', '\\N', '\\.', '\\x41', '\n\\.\n'];
const character = fc.string({ unit: 'binary', maxLength: 1 }).filter((each) => each !== '\0');
const text = fc.string({ unit: fc.oneof(fc.constantFrom(...AWKWARD), character) });
const LABELS = ['', 'a\tb', '\\N', 'ä'];

/** Half of them are next to a power of two, where a carry or the precision of a double could be lost. */
function generateInteger(bits: number): fc.Arbitrary<string> {
  const edge = fc
    .tuple(fc.constantFrom(0n, 15n, 31n, 32n, 52n, 53n, 54n, 63n), fc.bigInt(-2n, 2n), fc.constantFrom(1n, -1n))
    .map(([power, offset, sign]) => sign * 2n ** power + offset);
  const any = fc.tuple(fc.bigInt(), fc.nat(64)).map(([value, width]) => BigInt.asIntN(width, value));
  return fc.oneof(edge, any).map((value) => String(BigInt.asIntN(bits, value)));
}

const VALUES: Readonly<Record<string, fc.Arbitrary<string>>> = {
  smallint: generateInteger(16),
  integer: generateInteger(32),
  bigint: generateInteger(64),
  boolean: fc.boolean().map(String),
  bytea: fc.uint8Array({ size: 'medium' }).map((bytes) => `\\x${Buffer.from(bytes).toString('hex')}`),
  text,
  'varchar(50)': text,
  'char(50)': text,
  label: fc.constantFrom(...LABELS),
  'integer[]': fc.array(fc.option(generateInteger(32), { nil: 'NULL' })).map((items) => `{${items.join()}}`),
};

const table = fc.array(fc.constantFrom(...Object.entries(VALUES)), { minLength: 1 }).chain((columns) => {
  const row = fc.tuple(...columns.map(([, value]) => fc.option(value.map(quoteLiteral), { nil: 'NULL' })));
  const types = fc.constant(columns.map(([type]) => type));
  return fc.record({ name: text, types, rows: fc.array(row, { minLength: 1, size: 'medium' }) });
});

const LARGE_TABLE = `CREATE TABLE large AS
  SELECT n, decode(repeat(md5(n::text), n % 100), 'hex') AS bytes FROM generate_series(1, 20000) n;`;

describeWithPostgres('loads in binary and in text', () => {
  let server: ThrowawayPostgres;
  beforeAll(async () => {
    server = await startTestPostgres();
  });
  afterAll(() => server.stop());
  afterEach(() => void jest.restoreAllMocks());

  const runSql = (database: string, input: string): Buffer =>
    execFileSync(join(server.tools, 'psql'), ['-Xq', '--set=ON_ERROR_STOP=1', server.url(database)], {
      input: `SET client_encoding = UTF8; SET client_min_messages = error; ${input}`,
    });
  const recreate = (database: string, options = ''): Buffer =>
    runSql('postgres', `DROP DATABASE IF EXISTS ${database}; CREATE DATABASE ${database} ${options}`);

  async function load(dump: Buffer, format: string, create?: string) {
    const binary = jest.spyOn(TableSender.prototype, 'trySendBinary').mockClear();
    const asText = jest.spyOn(TableSender.prototype, 'sendText').mockClear();
    const options = { environment: { ...process.env, LEDGERHOLD_COPY_FORMAT: format }, jobLimit: pLimit(3) };
    recreate('loaded', create);

    await restoreDump(
      { url: server.url('postgres') },
      'loaded',
      'pg_dump-custom',
      splitIntoChunks(dump, 300_001),
      options,
    );

    const accepted = await Promise.all(binary.mock.results.map(({ value }) => Promise.resolve(value)));
    const batches = { binary: accepted.filter(Boolean).length, text: asText.mock.calls.length };
    return { batches, sql: await dumpAsSortedSql(server.tools, server.url('loaded')) };
  }

  /** Resolves to the binary load. */
  async function expectEqualLoads(dump: Buffer, create?: string): ReturnType<typeof load> {
    const inText = await load(dump, 'text', create);
    const inBinary = await load(dump, 'binary', create);

    expect(inText.batches.binary).toBe(0);
    expect(inBinary.sql).toBe(inText.sql);
    return inBinary;
  }

  function createDump(sql: string, create?: string): Buffer {
    recreate('origin', create);
    runSql('origin', sql);
    const args = ['-Fc', '-Z0', '--load-via-partition-root', server.url('origin')];
    return execFileSync(join(server.tools, 'pg_dump'), args, { maxBuffer: 2 ** 27 });
  }

  async function expectRoundTrip(sql: string, create?: string): Promise<{ binary: number; text: number }> {
    const loaded = await expectEqualLoads(createDump(sql, create), create);

    expect(loaded.sql).toBe(await dumpAsSortedSql(server.tools, server.url('origin')));
    return loaded.batches;
  }

  test('random tables all go in binary, and equal the text load and the original', async () => {
    const property = fc.property(fc.array(table, { minLength: 50, maxLength: 50 }), async (tables) => {
      const statements = tables.map(({ name, types, rows }, n) => {
        const quote = (prefix: number): string => quoteIdentifier(`${prefix} ${name}`);
        return `CREATE TABLE ${quote(n)} (${types.map((type, at) => `${quote(at)} ${type}`).join()});
          INSERT INTO ${quote(n)} VALUES ${rows.map((row) => `(${row.join()})`).join()};`;
      });
      const sql = `CREATE TYPE label AS ENUM (${LABELS.map(quoteLiteral).join()}); ${statements.join('\n')}`;

      expect(await expectRoundTrip(sql)).toEqual({ binary: tables.length, text: 0 });
    });

    await fc.assert(property, { numRuns: 4 * TIMES, endOnFailure: true });
  });

  test('dropped, generated and reordered columns get the right values', async () => {
    const batches = await expectRoundTrip(`
      CREATE TABLE box (gone text, a int, twice int GENERATED ALWAYS AS (2 * a) STORED, b text);
      ALTER TABLE box DROP gone; INSERT INTO box (a, b) VALUES (1234, '5678');
      CREATE TABLE root (a int, b text) PARTITION BY LIST (a); CREATE TABLE leaf (b text, a int);
      ALTER TABLE root ATTACH PARTITION leaf DEFAULT; INSERT INTO root VALUES (1234, '5678');`);

    expect(batches).toEqual({ binary: 2, text: 0 });
  });

  test('other types, unusual values and very long rows go as text', async () => {
    const batches = await expectRoundTrip(`
      CREATE DOMAIN public.int4 AS real; CREATE TABLE namesake AS SELECT 1::public.int4 AS a;
      CREATE TABLE amounts AS SELECT 1 AS a, 2::numeric AS b;
      CREATE TABLE bounds AS SELECT '[0:1]={1,2}'::int[] AS a;
      CREATE TABLE long AS SELECT repeat('x', 5000000) AS a;
      CREATE TABLE no_columns AS SELECT;
      CREATE TABLE escaped AS SELECT 'x41'::bytea AS a; ALTER DATABASE origin SET bytea_output = escape;`);

    expect(batches).toEqual({ binary: 0, text: 6 });
  });

  test('a dump in another encoding goes as text, even if its bytes are valid UTF-8', async () => {
    const dump = createDump("CREATE TABLE box AS SELECT 'Ã¤' AS a", "TEMPLATE template0 ENCODING LATIN1 LOCALE 'C'");

    expect((await expectEqualLoads(dump)).batches).toEqual({ binary: 0, text: 1 });
  });

  test('a batch that the server refuses halfway is loaded once, as text', async () => {
    const check = "ALTER TABLE large ADD CHECK (n <> 9000 OR current_query() !~ '^COPY.*binary')";

    expect(await expectRoundTrip(LARGE_TABLE + check)).toEqual({ binary: 7, text: 1 });
  });

  test('the batch of a thread that dies is loaded as text', async () => {
    jest.spyOn(Worker.prototype, 'postMessage').mockImplementationOnce(function (this: Worker) {
      void this.terminate();
    });

    expect(await expectRoundTrip(LARGE_TABLE)).toEqual({ binary: 7, text: 1 });
  });

  const recordings = process.env['LEDGERHOLD_FIXTURES'] ?? '';
  const testRecorded = existsSync(join(recordings, 'splice')) ? test : test.skip;

  testRecorded.each([
    'canton/b-participant',
    'canton/b-sequencer',
    'canton/b-mediator',
    'splice/participant-without-dars',
    'splice/validator',
  ])('the recorded dump %s gives equal tables (needs LEDGERHOLD_FIXTURES)', async (name) => {
    const { batches } = await expectEqualLoads(readFileSync(join(recordings, `${name}.dump`)));

    expect(batches.binary).toBeGreaterThan(0);
  });
});
