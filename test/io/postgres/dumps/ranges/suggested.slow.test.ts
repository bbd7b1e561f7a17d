import { afterAll, afterEach, beforeAll, expect, jest, test } from '@jest/globals';
import type { Client } from 'pg';
import { type DumpPlan, FIRST_DUMP_PLAN } from '#core/sets/dump-plan.ts';
import type { DumpOptions } from '#io/postgres/dumps/dump.ts';
import { DumpCutShort } from '#io/postgres/errors.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { readAllBytes } from '#io/streams/chunks.ts';
import { compareWithPgDump, dumpByRanges } from '#test/support/postgres/ranged-dumps.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';

const PLAN: DumpPlan = { ...FIRST_DUMP_PLAN, jobs: 8 };
const PAUSED: DumpPlan = { jobs: 1, setbacks: 2, pause: 8 };
const SUGGESTED: Partial<DumpOptions> = { jobs: undefined, readPlan: async () => PLAN };

describeWithPostgres('a dump without `dumpJobs`', () => {
  let server: ThrowawayPostgres;
  let node: Client;
  let url: string;

  beforeAll(async () => {
    // Without the reserved ones and the node's, 26 are free.
    server = await startTestPostgres({ settings: { max_connections: '30' } });
    url = server.url('postgres');
    node = await connectPostgres(url);
    await node.query('CREATE TABLE events AS SELECT i, repeat(md5(i::text), 20) FROM generate_series(1, 1000) i');
  });
  afterEach(() => void jest.restoreAllMocks());
  afterAll(async () => {
    await node.end();
    await server.stop();
  });

  test('takes at most a quarter of the free connections, and has the same content', async () => {
    const { notes } = await compareWithPgDump(server, { url }, SUGGESTED);
    expect(notes).toMatchObject({ dumpJobs: '3' });
  });

  test('uses one connection if that leaves too few, without a warning about `dumpJobs`', async () => {
    const { notes } = await compareWithPgDump(server, { url }, { ...SUGGESTED, concurrent: { server: 1, role: 0 } });

    expect(notes).toMatchObject({ suggestedJobsUnused: expect.stringContaining('a quarter') });
    expect(Object.keys(notes).filter((name) => name.startsWith('dumpJobs'))).toEqual([]);
  });

  test('ignores the suggestion if `dumpJobs` is set, behind `via`, and for a small database', async () => {
    const readPlan = jest.fn(async () => PLAN);
    const options = { jobs: undefined, readPlan };

    await dumpByRanges({ url }, { ...options, jobs: 1 });
    await dumpByRanges({ url, via: `env PATH=${server.tools}:/bin` }, options);
    await dumpByRanges({ url }, { ...options, rangeSizes: {} });
    expect(readPlan).not.toHaveBeenCalled();
  });

  test('suggests more connections after a long wait for one, and again after it has used them', async () => {
    // The wait for each piece of the dump seems to take a minute, and storing it takes no time.
    let nowMs = 0;
    jest.spyOn(performance, 'now').mockImplementation(() => nowMs);
    const store: DumpOptions['store'] = async (dump) => {
      for (const pieces = dump[Symbol.asyncIterator](); ;) {
        const next = pieces.next();
        nowMs += 61_000;
        if ((await next).done === true) return {} as never;
      }
    };

    const first = await dumpByRanges({ url }, { ...SUGGESTED, readPlan: async () => FIRST_DUMP_PLAN, store });
    expect(first.notes).toMatchObject({ limitedBy: 'connection', suggestedJobs: '8' });
    const second = await dumpByRanges({ url }, { ...SUGGESTED, store });
    expect(second.notes).toMatchObject({ dumpJobs: '3', suggestedJobs: '8' });

    const paused = await dumpByRanges({ url }, { ...SUGGESTED, readPlan: async () => PAUSED, store });
    expect(paused.notes).toMatchObject({
      rangeSetbacks: '2',
      rangePause: '7',
      suggestedJobsUnused: expect.any(String),
    });
    expect(paused.notes).not.toHaveProperty('suggestedJobs');
  });

  test('lengthens the pause if its ranges fail again', async () => {
    const store = jest.fn<DumpOptions['store']>(async (dump) => (await readAllBytes(dump)) as never);
    store.mockRejectedValueOnce(new DumpCutShort('a reader has ended', 'Run again.'));
    const readPlan = async () => ({ ...PLAN, setbacks: 1 });

    const { notes } = await dumpByRanges({ url }, { jobs: undefined, readPlan, store });
    expect(notes).toMatchObject({ rangeSetbacks: '2', rangePause: '8' });
    expect(notes).not.toHaveProperty('dumpJobs');
  });
});
