import { afterAll, beforeAll, expect, test } from '@jest/globals';
import pLimit from 'p-limit';
import { Sha256 } from '#core/names.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import { dumpDatabase } from '#io/postgres/dumps/dump.ts';
import { openDumpForRestore, restoreOpenedDump } from '#io/postgres/restore.ts';
import { openDatabaseServer } from '#io/postgres/servers/database-server.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import {
  createFeatureDatabase,
  type FeatureServer,
  LEFT_OUT_BY_NODE,
  ROLES,
  readAllRows,
  runNodeWorkload,
} from '../../support/postgres/features.ts';
import { dumpAndConvert } from '../../support/postgres/imported.ts';
import { dumpAsSortedSql } from '../../support/postgres/restore-dump.ts';
import { startTestPostgres } from '../../support/postgres/test-server.ts';
import { describeWithEveryPostgres, getPostgresBin, MAJORS } from '../../support/postgres-versions.ts';
import { IS_LONG_RUN, onlyInLongRun } from '../../support/seeds.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';

const NEWEST = 18;
const VERSIONS: readonly number[] = IS_LONG_RUN ? MAJORS : [14, NEWEST];
/** 15 has changed the rights on the schema `public`. */
const SERVERS = new Set([...VERSIONS, 15]);
/** Each server with its own tools, and with the newest: those that the product chooses, and those that it may find. */
const PAIRS = VERSIONS.flatMap((server) => [...new Set([server, NEWEST])].map((tools) => [server, tools] as const));

/** What a restore by way of SQL could trip over. */
const ODD_TEXTS = `
  CREATE TABLE ledger.odd (text text);
  INSERT INTO ledger.odd VALUES ('SET transaction_timeout = 0;'), ('SET client_encoding = ''LATIN1''; ä 漢 🔑'),
    (E'\\\\restrict x\\n\\\\.\\n\\\\N\\tend'), (NULL), ('')`;

/** Three batches of rows, with an owner and rights of its own. */
const LARGE_TABLE = `
  CREATE TABLE ledger.large (id int PRIMARY KEY, text text);
  INSERT INTO ledger.large SELECT i, repeat(md5(i::text), 30) FROM generate_series(1, 10000) i;
  CREATE INDEX ON ledger.large (left(text, 8));
  ALTER TABLE ledger.large OWNER TO ${ROLES.node};
  GRANT SELECT (id) ON ledger.large TO auditor`;

/** The parent is dumped long before the child, whose row breaks the constraint. */
const UNCHECKED_NOT_NULL = `
  CREATE TABLE ledger.a_parent (id int);
  CREATE TABLE ledger.z_child () INHERITS (ledger.a_parent);
  INSERT INTO ledger.z_child VALUES (NULL);
  ALTER TABLE ledger.a_parent ADD CONSTRAINT has_id NOT NULL id NOT VALID`;

describeWithEveryPostgres('restores across PostgreSQL versions', () => {
  const servers = new Map<number, FeatureServer & { readonly own: ThrowawayPostgres }>();
  beforeAll(async () => {
    for (const version of SERVERS) {
      const own = await startTestPostgres({ major: version });
      const admin = await connectPostgres(own.url('postgres'));
      const connect = (database: string, user?: string) => connectPostgres(own.url(database, user));
      const server = { own, admin, connect, version, folder: own.socketDir };
      servers.set(version, server);
      for (const role of Object.values(ROLES)) {
        await admin.query(`CREATE ROLE ${role} LOGIN PASSWORD '${own.password}'`);
      }
      // conda-forge builds ICU into its servers from 17 on.
      const { rowCount: icu } = await admin.query(`SELECT FROM pg_collation WHERE collname = 'en-US-x-icu'`);
      await createFeatureDatabase(server, 'origin', icu === 1);
      await answers(own.url('origin', ROLES.node), ODD_TEXTS);
    }
  });
  afterAll(async () => {
    for (const { admin, own } of servers.values()) {
      await admin.end();
      await own.stop();
    }
  });

  test.each(PAIRS)(
    'a PostgreSQL %i database is restored from pg_dump %i, by a superuser and by its owner',
    async (version, tools) => {
      const server = servers.get(version);
      if (server === undefined) throw new Error(`no server ${version}`);
      const dump = await dumped({ url: server.own.url('origin'), tools: getPostgresBin(tools) }, tools);
      const before = await readAllRows(server, 'origin');
      for (const user of ['postgres', ROLES.node]) {
        const copy = `by_${user}_${tools}`;
        const leftOut = await restored({ url: server.own.url('postgres', user) }, copy, dump);
        expect(leftOut.toSorted()).toEqual(user === 'postgres' ? [] : LEFT_OUT_BY_NODE.toSorted());
        expect(await readAllRows(server, copy)).toEqual(before);
        await runNodeWorkload(server, copy);
      }
    },
  );

  test.each([
    [14, 14, 'p'],
    ...onlyInLongRun([15, NEWEST, 't']),
    [NEWEST, NEWEST, 'p'],
    ...onlyInLongRun([NEWEST, NEWEST, 'd']),
  ])(
    'a PostgreSQL %i database is restored from a dump that a user made with pg_dump %i -F%s',
    async (version, tools, format) => {
      const server = servers.get(version);
      if (server === undefined) throw new Error(`no server ${version}`);
      const dump = await dumpAndConvert(getPostgresBin(tools), server.own.url('origin'), `-F${format} --create`);
      expect(await restored({ url: server.own.url('postgres') }, `imported_${format}`, [dump])).toEqual([]);
      expect(await readAllRows(server, `imported_${format}`)).toEqual(await readAllRows(server, 'origin'));
    },
  );

  test.each(VERSIONS)(
    'on PostgreSQL %i, running the suggested GRANT lets a restore replace another role’s database',
    async (version) => {
      const server = servers.get(version);
      if (server === undefined) throw new Error(`no server ${version}`);
      const { own, admin } = server;
      await admin.query(`CREATE ROLE administrator LOGIN CREATEROLE CREATEDB PASSWORD '${own.password}'`);
      const administrator = await server.connect('postgres', 'administrator');
      // From 16 on this makes the administrator a member who may not act as the role.
      await administrator.query('CREATE ROLE tenant');
      await administrator.end();
      await admin.query('CREATE DATABASE rented OWNER tenant');
      const databases = await openDatabaseServer(
        { url: own.url('rented', 'administrator') },
        { environment: process.env },
      );
      const before = await databases.queryOwnership('rented');
      expect(before).toMatchObject({ asOwner: false, allow: expect.stringContaining('GRANT "tenant" TO') });
      await admin.query(before?.allow ?? '');
      expect(await databases.queryOwnership('rented')).toMatchObject({ asOwner: true });
      await databases.close();
    },
  );

  test('restoring from PostgreSQL 14 to 15 preserves who may create tables in the `public` schema', async () => {
    const origin = servers.get(14)?.own;
    const target = servers.get(15)?.own;
    if (origin === undefined || target === undefined) throw new Error('a server is missing');
    await answers(origin.url('postgres'), 'CREATE DATABASE closed');
    await answers(origin.url('closed'), 'REVOKE CREATE ON SCHEMA public FROM PUBLIC');
    for (const [database, may] of [
      ['origin', 'true'],
      ['closed', 'false'],
    ] as const) {
      const dump = await dumped({ url: origin.url(database), tools: getPostgresBin(14) }, 14);
      for (const user of ['postgres', ROLES.node]) {
        const copy = `${database}_by_${user}`;
        await restored({ url: target.url('postgres', user) }, copy, dump);
        const asked = `SELECT has_schema_privilege('auditor', 'public', 'CREATE')`;
        expect(await answers(target.url(copy), asked)).toEqual([may]);
      }
    }
  });

  test.each(VERSIONS)(
    'one job and four jobs restore the same rows, owners and grants on PostgreSQL %i',
    async (version) => {
      const server = servers.get(version);
      if (server === undefined) throw new Error(`no server ${version}`);
      const { url, tools } = server.own;
      await answers(url('postgres'), 'CREATE DATABASE large TEMPLATE origin');
      await answers(url('large'), LARGE_TABLE);
      if (version >= 18) await answers(url('large'), UNCHECKED_NOT_NULL);
      const dump = await dumped({ url: url('large'), tools }, version);
      const described = [];
      for (const jobs of [1, 4]) {
        expect(await restored({ url: url('postgres') }, `jobs_${jobs}`, dump, jobs)).toEqual([]);
        described.push(await dumpAsSortedSql(tools, url(`jobs_${jobs}`)));
      }
      expect(described[1]).toEqual(described[0]);
      const digest = `SELECT md5(string_agg(l::text, '' ORDER BY id)) FROM ledger.large l`;
      expect(await answers(url('jobs_4'), digest)).toEqual(await answers(url('large'), digest));
    },
  );

  test('a restore keeps a partitioned table’s storage engine (PostgreSQL’s "access method")', async () => {
    const { own, admin } = servers.get(NEWEST) as FeatureServer & { own: ThrowawayPostgres };
    await admin.query('CREATE DATABASE method');
    await answers(own.url('method'), 'CREATE TABLE parts (id int) PARTITION BY LIST (id) USING heap');
    const dump = await dumped({ url: own.url('method'), tools: own.tools }, NEWEST);
    expect(await restored({ url: own.url('postgres') }, 'method_copy', dump)).toEqual([]);
    expect(await answers(own.url('method_copy'), `SELECT relam <> 0 FROM pg_class WHERE relname = 'parts'`)).toEqual([
      'true',
    ]);
  });
});

async function restored(
  source: PostgresSource,
  database: string,
  dump: readonly Buffer[],
  jobs = 2,
): Promise<string[]> {
  const options = { environment: process.env, jobLimit: pLimit(jobs) };
  const databases = await openDatabaseServer(source, options);
  const opened = await openDumpForRestore('pg_dump-custom', pieces(dump));
  try {
    const changed = await databases.create(database, database, opened.database);
    return [...changed, ...(await restoreOpenedDump(source, database, opened, options))].map(({ what }) => what);
  } finally {
    await opened.close();
    await databases.close();
  }
}

async function dumped(source: PostgresSource, tools: number): Promise<Buffer[]> {
  const dump: Buffer[] = [];
  const { versions } = await dumpDatabase(source, {
    environment: process.env,
    clock: { now: () => new Date() },
    readPositions: async () => ({ status: 'unknown', reason: 'not asked' }),
    store: async (bytes) => {
      for await (const piece of bytes) dump.push(Buffer.from(piece));
      return { key: 'none', size: 0, sha256: NOBODYS, content: 'pg_dump-custom', encodings: [], plain: { size: 0 } };
    },
  });
  expect(versions['pg_dump']).toMatch(new RegExp(`^${tools}\\.`));
  return dump;
}

const NOBODYS = Sha256.parse('0'.repeat(64));

async function* pieces(dump: readonly Buffer[]) {
  yield* dump;
}

async function answers(url: string, sql: string): Promise<string[]> {
  const client = await connectPostgres(url);
  try {
    const result = await client.query({ text: sql, rowMode: 'array' });
    return [result].flat().flatMap(({ rows }) => rows.map((row) => String(row)));
  } finally {
    await client.end();
  }
}
