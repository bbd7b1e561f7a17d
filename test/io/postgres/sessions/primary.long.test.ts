import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { Artifact } from '#core/sets/receipts.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import { dumpDatabase } from '#io/postgres/dumps/dump.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { queryOnce } from '#test/support/postgres/managed.ts';
import { REPLICATION_SETTINGS, type StandbyServer, startStandby } from '#test/support/postgres/standby.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';

describeWithPostgres('the connections of a dump', () => {
  let primary: ThrowawayPostgres;
  let standby: StandbyServer;
  beforeAll(async () => {
    primary = await startTestPostgres({ settings: REPLICATION_SETTINGS });
    standby = await startStandby(primary, 'standby');
  });
  afterAll(async () => {
    await standby.stop();
    await primary.stop();
  });

  const toUrl = (...ports: number[]) =>
    `postgres://postgres:${primary.password}@${ports.map((port) => `127.0.0.1:${port}`).join(',')}/postgres`;
  const dump = (source: PostgresSource) =>
    dumpDatabase(source, {
      environment: process.env,
      clock: { now: () => new Date() },
      readPositions: async () => ({ status: 'unknown', reason: 'no ledger' }),
      store: async (chunks) => ({ bytes: (await Array.fromAsync(chunks)).length }) as unknown as Artifact,
    });

  test.each([[{}], [{ via: 'env' }]])('all go to the primary among several hosts (%j)', async (via) => {
    const ports = new Set<number>();
    let logins = 0;
    await dump({
      ...via,
      url: toUrl(standby.port, primary.port, 1),
      readLogin: async ({ user, port }) => {
        if (++logins > 3) ports.add(port);
        return { user, password: primary.password };
      },
    });
    expect([...ports]).toEqual([primary.port]);
  });

  test('without a primary, the error names each host', async () => {
    await expect(dump({ url: toUrl(standby.port, 1) })).rejects.toMatchObject({
      name: 'DatabaseUnavailable',
      message: expect.stringMatching(/:\d+ is a standby on timeline 1; .*127.0.0.1:1/),
    });
  });

  test('each one, also that of pg_dump, tries again if its password has just expired', async () => {
    let logins = 0;
    const readLogin = async () => ({ user: 'postgres', password: ++logins % 2 === 1 ? 'expired' : primary.password });
    await dump({ url: toUrl(primary.port), readLogin });
    expect(logins).toBe(6);
  });

  test('a password that stays wrong is tried twice', async () => {
    let logins = 0;
    const readLogin = async () => ({ user: 'postgres', password: `wrong-${Math.sign(++logins)}` });
    await expect(dump({ url: toUrl(primary.port), readLogin })).rejects.toMatchObject({ name: 'WrongPassword' });
    expect(logins).toBe(2);
  });

  test('one primary at two addresses is no conflict, and a host that never answers is waited for once', async () => {
    const sockets: Socket[] = [];
    await using silent = createServer((socket) => void sockets.push(socket)).listen(0, '127.0.0.1');
    await once(silent, 'listening');
    const url = toUrl((silent.address() as AddressInfo).port, primary.port, primary.port);
    await dump({ url });
    await dump({ url });
    for (const socket of sockets) socket.destroy();
    expect(sockets).toHaveLength(1);
  });

  test('after a failover, nothing is dumped while the old primary accepts writes too', async () => {
    await queryOnce(toUrl(standby.port), 'SELECT pg_promote()');
    await expect(dump({ url: toUrl(primary.port, standby.port) })).rejects.toMatchObject({
      name: 'DatabaseUnavailable',
      message: expect.stringMatching(/is a primary on timeline 1, and .* is a primary on timeline 2$/),
    });
  });

  test('nor if the new primary does not answer, but its standby does', async () => {
    const follower = await startStandby({ ...primary, port: standby.port }, 'follower');
    await using _ = { [Symbol.asyncDispose]: follower.stop };
    await expect(dump({ url: toUrl(primary.port, 1, follower.port) })).rejects.toMatchObject({
      message: expect.stringMatching(/is a primary on timeline 1, and .* is a standby on timeline 2$/),
    });
  });
});
