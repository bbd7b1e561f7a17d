import { afterAll, afterEach, beforeAll, expect, jest, test } from '@jest/globals';
import type { Client } from 'pg';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { compareWithPgDump, dumpByRanges } from '#test/support/postgres/ranged-dumps.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';

/** Makes the wait for each piece of the first attempt seem to take a minute. Later, each look at the clock takes `tickMs`. */
function simulateSlowConnection(tickMs = 0) {
  let nowMs = 0;
  const rates: (number | undefined)[] = [];
  jest.spyOn(performance, 'now').mockImplementation(() => (nowMs += rates.length > 1 ? tickMs : 0));

  async function* delay(dump: AsyncIterable<Uint8Array>, rate?: number): AsyncGenerator<Uint8Array, void> {
    const isFirst = rates.push(rate) === 1;
    for (const pieces = dump[Symbol.asyncIterator](); ;) {
      const waiting = pieces.next();
      if (isFirst) nowMs += 61_000;
      const next = await waiting;
      if (next.done === true) return;
      yield next.value;
    }
  }
  return { rates, options: { jobs: undefined, delay } };
}

describeWithPostgres('a dump without `dumpJobs`', () => {
  let server: ThrowawayPostgres;
  let node: Client;
  let url: string;

  beforeAll(async () => {
    // Without the reserved ones and the node's, 26 are free.
    server = await startTestPostgres({ settings: { max_connections: '30' } });
    url = server.url('postgres');
    node = await connectPostgres(url);
    await node.query('CREATE TABLE events AS SELECT i, repeat(md5(i::text), 20) FROM generate_series(1, 40000) i');
  });
  afterEach(() => void jest.restoreAllMocks());
  afterAll(async () => {
    await node.end();
    await server.stop();
  });

  test('changes to a quarter of the free connections and 64 MB/s, and has the same content', async () => {
    const { rates, options } = simulateSlowConnection();
    const messages: unknown[] = [];
    const onProgress = ({ message }: { message?: string | undefined }) => {
      if (message === undefined) return;
      messages.push(message);
      // A new snapshot would have this row.
      void node.query('INSERT INTO events VALUES (0)');
    };
    const { notes } = await compareWithPgDump(server, { url }, { ...options, onProgress });

    expect(notes).toMatchObject({ dumpJobs: '3' });
    expect(rates).toEqual([undefined, 64e6]);
    expect(messages).toEqual(['starting again with 3 connections: one is too slow']);
  });

  test('returns to one connection if several are no faster, and has the same content', async () => {
    const { rates, options } = simulateSlowConnection(1e9);
    const { notes } = await compareWithPgDump(server, { url }, options);

    expect(notes).toMatchObject({ suggestedJobsUnused: 'several connections gain too little' });
    expect(notes).not.toHaveProperty('dumpJobs');
    expect(rates).toEqual([undefined, 64e6, undefined]);
  });

  test('uses one connection if too few are free, without a warning about `dumpJobs`', async () => {
    const { rates, options } = simulateSlowConnection();
    const { notes } = await compareWithPgDump(server, { url }, { ...options, concurrent: { server: 1, role: 0 } });

    expect(notes).toMatchObject({ suggestedJobsUnused: expect.stringContaining('a quarter') });
    expect(Object.keys(notes).filter((name) => name.startsWith('dumpJobs'))).toEqual([]);
    expect(rates).toHaveLength(1);
  });

  /** Returns the URL of a new role that has room only for a snapshot and one `pg_dump`. */
  async function createScarceLogin(username: string): Promise<string> {
    await node.query(`CREATE ROLE ${username} LOGIN CONNECTION LIMIT 2 IN ROLE pg_read_all_data`);
    await node.query(`ALTER ROLE ${username} PASSWORD ${node.escapeLiteral(new URL(url).password || 'none')}`);
    return Object.assign(new URL(url), { username }).href;
  }

  test('continues with its first `pg_dump` if the server refuses a further connection', async () => {
    const { rates, options } = simulateSlowConnection();
    const { notes } = await compareWithPgDump(server, { url: await createScarceLogin('scarce') }, options);

    expect(rates).toHaveLength(1);
    expect(notes).toMatchObject({ suggestedJobsUnused: expect.stringContaining('too many connections') });
  });

  test('starts again if the server drops the `pg_dump` that has waited for a refused connection', async () => {
    const { rates, options } = simulateSlowConnection();
    // As `tcp_user_timeout` does.
    const drop = `SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity
      WHERE usename = 'dropped' AND query LIKE 'COPY public.events %'`;
    async function* delay(dump: AsyncIterable<Uint8Array>, rate?: number): AsyncGenerator<Uint8Array, void> {
      for await (const piece of options.delay(dump, rate)) {
        if (rates.length === 1) await node.query(drop);
        yield piece;
      }
    }
    await compareWithPgDump(server, { url: await createScarceLogin('dropped') }, { ...options, delay });

    expect(rates).toEqual([undefined, undefined]);
  });

  test.each([
    ['if `dumpJobs` is 1', () => ({}), { jobs: 1 }],
    ['behind `via`', () => ({ via: `env PATH=${server.tools}:/bin` }), {}],
    ['for a small database', () => ({}), { rangeSizes: {} }],
  ])('keeps a slow connection %s', async (_, getSource, settings) => {
    const { rates, options } = simulateSlowConnection();
    await dumpByRanges({ url, ...getSource() }, { ...options, ...settings });
    expect(rates).toHaveLength(1);
  });
});
