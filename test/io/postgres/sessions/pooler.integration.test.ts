import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { parseConnection } from '#io/postgres/connection.ts';
import { PoolerInBetween } from '#io/postgres/errors.ts';
import { startThrowawayPostgres, type ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { describeWithPgBouncer, startPgBouncer } from '#test/support/pgbouncer.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';

/** All but the label that a pooler itself hands on when somebody connects. */
const SETTINGS = "SELECT name, setting FROM pg_settings WHERE name <> 'application_name'";
const options = { environment: process.env };

describeWithPgBouncer('behind a connection pooler', () => {
  let server: ThrowawayPostgres;
  beforeAll(async () => {
    server = await startThrowawayPostgres();
  });
  afterAll(() => server.stop());

  const behind = () => ({ via: `env PATH=${server.tools}:/usr/bin:/bin` });

  test.each(['transaction', 'statement', 'session'] as const)(
    'connecting through PgBouncer in %s mode is refused, and changes no session settings for others',
    async (mode) => {
      const pooler = await startPgBouncer(server, mode);
      try {
        const node = await connectPostgres(pooler.url('postgres'));
        const before = (await node.query(SETTINGS)).rows;
        for (const more of [{}, behind()]) {
          const opened = openSession(parseConnection({ url: pooler.url('postgres'), ...more }), options);
          await expect(opened).rejects.toBeInstanceOf(PoolerInBetween);
          await expect(opened).rejects.toMatchObject({ remedy: expect.stringContaining('direct address') });
        }
        expect((await node.query(SETTINGS)).rows).toEqual(before);
        await node.end();
      } finally {
        await pooler.stop();
      }
    },
  );

  test('our PostgreSQL sessions override the statement and lock timeouts set on the database role', async () => {
    const node = await connectPostgres(server.url('postgres'));
    const limits = ['statement_timeout', 'lock_timeout', 'idle_in_transaction_session_timeout'];
    for (const limit of limits) await node.query(`ALTER ROLE postgres SET ${limit} = '30s'`);
    try {
      for (const more of [{}, behind()]) {
        const session = await openSession(parseConnection({ url: server.url('postgres'), ...more }), options);
        const query = `SELECT DISTINCT setting FROM pg_settings WHERE name LIKE '%_timeout' AND source = 'session' ORDER BY 1`;
        expect(await session.queryRows(query)).toEqual([['0'], ['60000']]);
        expect(await session.queryRows("SELECT current_setting('statement_timeout')")).toEqual([['0']]);
        await session.close();
      }
    } finally {
      for (const limit of limits) await node.query(`ALTER ROLE postgres RESET ${limit}`);
      await node.end();
    }
  });

  test('a query that times out on a table lock names the PostgreSQL session that holds the lock', async () => {
    const holder = await connectPostgres(server.url('postgres'));
    await holder.query("CREATE TABLE other (); CREATE TABLE offsets (); SET application_name = 'migration'");
    const { pid } = (await holder.query('SELECT pg_backend_pid() AS pid')).rows[0];
    try {
      await holder.query('BEGIN; LOCK TABLE other, offsets');
      for (const more of [{}, behind()]) {
        const session = await openSession(parseConnection({ url: server.url('postgres'), ...more }), options);
        await session.run('SET lock_timeout = 1');
        await expect(session.queryRows('SELECT FROM "public"."offsets"')).rejects.toMatchObject({
          name: 'TableLocked',
          message: expect.stringMatching(
            new RegExp(
              `public.offsets is locked by pid ${pid} \\(user postgres, application migration\\).* since 2\\d{3}-`,
            ),
          ),
          remedy: expect.stringContaining(`pg_terminate_backend(${pid})`),
        });
        await session.close();
      }
    } finally {
      await holder.query('ROLLBACK; DROP TABLE other, offsets');
      await holder.end();
    }
  });

  test('an SQL statement that gets no answer times out', async () => {
    const session = await openSession(parseConnection({ url: server.url('postgres') }), options, 0.001);
    await expect(session.run('SELECT pg_sleep(30)')).rejects.toMatchObject({
      name: 'DatabaseUnavailable',
      message: expect.stringContaining('no answer for'),
    });
    await session.close();
  });

  test('a real PostgreSQL server is not mistaken for a connection pooler, however it is reached', async () => {
    const socket = `postgres://postgres:${server.password}@/postgres?host=${server.socketDir}`;
    const url = server.url('postgres');
    for (const source of [{ url }, { url: socket.replace('@/', `@none:${server.port}/`) }, { url, ...behind() }]) {
      const session = await openSession(parseConnection(source), options);
      expect(await session.queryRows('SELECT 1')).toEqual([['1']]);
      await session.close();
    }
  });
});

describe('an address whose name shows a pooler', () => {
  test.each([
    ['RDS Proxy', 'node.proxy-abcdefghijkl.eu-central-1.rds.amazonaws.com'],
    ['Supavisor', 'aws-0-eu-central-1.pooler.supabase.com'],
  ])('a database address of the connection pooler %s is refused without connecting', async (name, host) => {
    const opened = openSession(parseConnection({ url: `postgres://me@${host}/node` }), options);
    await expect(opened).rejects.toMatchObject({ name: 'PoolerInBetween', message: expect.stringContaining(name) });
  });
});
