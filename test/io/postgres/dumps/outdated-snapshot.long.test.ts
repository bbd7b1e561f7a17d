import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import type { Client } from 'pg';
import { toInstant } from '#core/names.ts';
import type { Facts } from '#core/sets/facts.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { CUSTOM_DUMP, type DumpOptions, dumpDatabase } from '#io/postgres/dumps/dump.ts';
import { summarizeDump } from '#io/postgres/dumps/reader.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { openSnapshot } from '#io/postgres/sessions/snapshot.ts';
import { toByteStream } from '#io/streams/chunks.ts';
import { WrongDatabase } from '#protocols/readers/position-reader.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { IS_LONG_RUN } from '#test/support/seeds.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';

const SCHEMA = `DROP SCHEMA IF EXISTS app, retired CASCADE; CREATE SCHEMA app; SET search_path = app;
  CREATE TABLE positions AS SELECT 1 AS id, 'row-position' AS body;
  CREATE TABLE contracts AS SELECT 1 AS id, 'row-contract' AS body;
  CREATE TABLE "Odd. Näme" ("user" int, gone int); ALTER TABLE "Odd. Näme" DROP gone;
  CREATE TYPE "State" AS ENUM ('open', 'done'); CREATE TABLE tasks AS SELECT 'open'::"State" AS state;
  CREATE TABLE heir () INHERITS ("Odd. Näme");
  CREATE TABLE events (id int, body text) PARTITION BY LIST (id);
  CREATE TABLE events_1 PARTITION OF events FOR VALUES IN (1);
  CREATE TABLE events_2 PARTITION OF events FOR VALUES IN (2) PARTITION BY LIST (body);
  CREATE TABLE events_2a PARTITION OF events_2 DEFAULT;
  INSERT INTO events VALUES (1, 'row-event')`;

const ALL_ROWS = ['row-contract', 'row-event', 'row-position'];
const POSITIONS = [{ table: 'positions', columns: ['body'] }];

const REFILL = "TRUNCATE contracts; INSERT INTO contracts VALUES (1, 'row-contract')";
const SWAP = `CREATE TABLE next AS TABLE contracts; DELETE FROM contracts;
  ALTER TABLE contracts RENAME TO previous; ALTER TABLE next RENAME TO contracts`;
const REPLACE_COLUMN = `ALTER TABLE contracts ADD next text; UPDATE contracts SET next = body;
  ALTER TABLE contracts DROP body; ALTER TABLE contracts RENAME next TO body`;

const RENAME_VALUE = `ALTER TYPE "State" RENAME VALUE 'open' TO 'new'`;

type Migration = [what: string, sql: string, reason: string];

const MAIN_MIGRATIONS: Migration[] = [
  ['a truncation', REFILL, 'app.contracts was truncated or rewritten'],
  ['a swap', SWAP, 'app.contracts was renamed'],
  ['a renamed enum value', `LOCK tasks; ${RENAME_VALUE}`, 'enum app."State" was renamed'],
  ['a drop', 'DROP TABLE heir', 'app.heir was dropped'],
  ['a truncated partition', "TRUNCATE events_1; INSERT INTO events VALUES (1, 'row-event')", 'app.events_1 was'],
  ['a renaming of the positions', 'ALTER TABLE positions RENAME TO offsets', 'was dropped or renamed'],
];
const ALL_MIGRATIONS: Migration[] = [
  ...MAIN_MIGRATIONS,
  ['a rewrite', 'ALTER TABLE contracts ALTER id TYPE bigint', 'app.contracts was truncated or rewritten'],
  ['a swap that drops the old table', `${SWAP}; DROP TABLE previous`, 'app.contracts was dropped'],
  ['a replaced column', REPLACE_COLUMN, 'app.contracts had a column'],
  ['a dropped partition', 'DROP TABLE events_2a', 'app.events_2a was dropped'],
  ['a detached partition', 'ALTER TABLE events DETACH PARTITION events_1', 'events_1 was attached or detached'],
  ['a rewrite of the positions', 'ALTER TABLE positions ALTER id TYPE bigint', 'app.positions was'],
];

describeWithPostgres('a dump during a migration', () => {
  let server: ThrowawayPostgres;
  let node: Client;
  let stored: Buffer[];
  let restarts: string[];
  let positions: Facts;

  beforeAll(async () => {
    server = await startTestPostgres();
    node = await connectPostgres(server.url('postgres'));
    await node.query(`CREATE ROLE reader LOGIN PASSWORD '${server.password}' IN ROLE pg_read_all_data`);
  });
  beforeEach(async () => {
    await node.query(SCHEMA);
    stored = [];
    restarts = [];
  });
  afterAll(async () => {
    await node.end();
    await server.stop();
  });

  const getDirectSource = (): PostgresSource => ({ url: server.url('postgres', 'reader'), tools: server.tools });
  const getViaSource = (): PostgresSource => ({
    url: server.url('postgres', 'reader'),
    via: `env "PATH=${server.tools}:/usr/bin:/bin"`,
  });
  const listStoredRows = () =>
    stored.map((dump) =>
      dump
        .toString()
        .match(/row-\w+/g)
        ?.toSorted(),
    );

  const options: DumpOptions = {
    environment: process.env,
    clock: { now: () => new Date() },
    restartPausesMs: [0, 0],
    onProgress: ({ message }) => {
      if (message !== undefined) restarts.push(message);
    },
    readPositions: async (query) => {
      positions = await query(POSITIONS);
      if (JSON.stringify(positions).includes('"rows":[]')) throw new WrongDatabase('it is empty', 'Name another.');
      return { status: 'unknown', reason: 'not a ledger' };
    },
    store: async (dump) => {
      stored.push(Buffer.concat(await Array.fromAsync(dump, (chunk) => Buffer.from(chunk))));
      return {} as Artifact;
    },
  };

  /** Options that run `sql` after the snapshot of each attempt. */
  const changingEachTime = (sql: string): DumpOptions => ({
    ...options,
    readPositions: (query) => node.query(sql).then(() => options.readPositions(query)),
  });

  async function commitWhenDumpWaits(): Promise<void> {
    const findWaiter = async () => (await node.query('SELECT pid FROM pg_locks WHERE NOT granted')).rows[0];
    await pollUntilDefined(findWaiter, 'the waiting dump');
    await node.query('COMMIT');
  }

  describe.each([
    ['over TCP', getDirectSource, ALL_MIGRATIONS],
    ['with `via`', getViaSource, IS_LONG_RUN ? ALL_MIGRATIONS : MAIN_MIGRATIONS],
  ])('%s', (_, getSource, migrations) => {
    test.each(migrations)('starts again after %s, and stores every row', async (_what, migration, reason) => {
      await node.query(`BEGIN; ${migration}`);
      await Promise.all([dumpDatabase(getSource(), options), commitWhenDumpWaits()]);

      expect(listStoredRows()).toEqual([ALL_ROWS]);
      expect(restarts).toEqual([expect.stringContaining(reason)]);
      const { facts } = await summarizeDump(CUSTOM_DUMP, toByteStream(Buffer.concat(stored)), POSITIONS);
      expect(positions).toEqual(facts);
    });
  });

  test.each([
    ['a schema', 'ALTER SCHEMA app RENAME TO retired'],
    ['an enum value', `${RENAME_VALUE}; ALTER TYPE "State" ADD VALUE 'open' BEFORE 'new'`],
  ])('starts again if %s is renamed after the tables were locked', async (_, renaming) => {
    const store: DumpOptions['store'] = async (dump) => {
      if (restarts.length === 0) await node.query(renaming);
      return options.store(dump);
    };
    await dumpDatabase(getDirectSource(), { ...options, store });

    expect(restarts).toEqual([expect.stringContaining('was renamed')]);
    expect(listStoredRows()).toEqual([ALL_ROWS]);
  });

  test('is not restarted by changes that leave its rows intact', async () => {
    await node.query('CREATE TEMP TABLE scratch (); CREATE MATERIALIZED VIEW totals AS SELECT 1');
    await node.query(`BEGIN; ${RENAME_VALUE}; ROLLBACK`);
    const harmless = `TRUNCATE scratch; REFRESH MATERIALIZED VIEW totals; DELETE FROM contracts;
      ALTER TABLE contracts ADD extra int DEFAULT 1; CREATE INDEX ON contracts (id);
      ALTER TYPE "State" ADD VALUE 'late' BEFORE 'done';
      CREATE TABLE events_3 PARTITION OF events FOR VALUES IN (3)`;
    await dumpDatabase(getDirectSource(), changingEachTime(harmless));

    expect(restarts).toEqual([]);
    expect(listStoredRows()).toEqual([ALL_ROWS]);
  });

  test('is not restarted by a partition whose detachment was interrupted earlier', async () => {
    const other = await connectPostgres(server.url('postgres'));
    await node.query('BEGIN; SELECT FROM events');
    await other.query('SET lock_timeout = 1');
    await expect(other.query('ALTER TABLE app.events DETACH PARTITION app.events_1 CONCURRENTLY')).rejects.toThrow();
    await Promise.all([node.query('COMMIT'), other.end()]);
    expect((await node.query('SELECT FROM pg_inherits WHERE inhdetachpending')).rowCount).toBe(1);

    await dumpDatabase(getDirectSource(), options);
    expect(restarts).toEqual([]);
  });

  test('fails and stores nothing if a table changes in every attempt', async () => {
    const dumping = dumpDatabase(getDirectSource(), changingEachTime(REFILL));

    await expect(dumping).rejects.toMatchObject({ name: 'TableChanged', kind: 'external' });
    expect(restarts).toHaveLength(2);
    expect(stored).toEqual([]);
  });

  test('never replaces a snapshot that was taken while the node was stopped', async () => {
    const snapshot = await openSnapshot(parseConnection(getDirectSource()), options);
    await node.query(REFILL);
    const dumping = dumpDatabase(getDirectSource(), { ...options, opened: { snapshot, at: toInstant(new Date()) } });

    await expect(dumping).rejects.toMatchObject({ name: 'TableChanged' });
    expect({ restarts, stored }).toEqual({ restarts: [], stored: [] });
  });

  test('can be aborted in the pause before a restart', async () => {
    const abort = new AbortController();
    const reason = new Error('given up');
    const pausing = { restartPausesMs: [3_600_000], signal: abort.signal, onProgress: () => abort.abort(reason) };

    await expect(dumpDatabase(getDirectSource(), { ...changingEachTime(REFILL), ...pausing })).rejects.toBe(reason);
  });
});
