import { execFileSync } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals';
import type { Client } from 'pg';
import type { Artifact } from '#core/sets/receipts.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import type { DumpOptions } from '#io/postgres/dumps/dump.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { readAllBytes } from '#io/streams/chunks.ts';
import { compareWithPgDump, dumpByRanges, TINY_RANGES, toScript } from '#test/support/postgres/ranged-dumps.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';

const OUR_SESSIONS = "FROM pg_stat_activity WHERE application_name = 'ledgerhold'";

describeWithPostgres('a dump by ranges', () => {
  let server: ThrowawayPostgres;
  let node: Client;
  let folder: string;
  let url: string;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
    server = await startTestPostgres({ settings: { max_connections: '20' } });
    url = server.url('postgres');
    node = await connectPostgres(url);
    await node.query(`CREATE TABLE events AS SELECT i AS id, repeat(md5(i::text), 50) AS body FROM generate_series(1, 16000) i;
      CREATE TABLE states AS SELECT 'first state' AS body`);
  });
  afterAll(async () => {
    await node.end();
    await server.stop();
    await rm(folder, { recursive: true });
  });

  const listOurPrograms = (): string[] =>
    execFileSync('ps', ['-eww', '-o', 'pid,args'], { encoding: 'utf8' })
      .split('\n')
      .filter((line) => line.includes(`port='${server.port}'`));

  afterEach(async () => {
    expect(listOurPrograms()).toEqual([]);
    await pollUntilDefined(
      async () => (await node.query(`SELECT ${OUR_SESSIONS}`)).rowCount === 0 || undefined,
      'no session',
    );
  });

  /** A folder whose programs run a script first. `$REAL` is the real program. */
  async function createTools(scripts: { psql?: string; pg_dump?: string }): Promise<string> {
    const tools = await mkdtemp(join(folder, 'tools-'));
    for (const name of ['psql', 'pg_dump'] as const) {
      const script = `#!/bin/sh\nREAL='${server.tools}/${name}'\n[ "$1" != --version ] || exec "$REAL" "$@"\n${scripts[name] ?? ''}\nexec "$REAL" "$@"\n`;
      await writeFile(join(tools, name), script, { mode: 0o755 });
    }
    return tools;
  }

  async function createLogin(name: string, attributes = ''): Promise<string> {
    await node.query(`CREATE ROLE ${name} LOGIN PASSWORD '${server.password}' ${attributes} IN ROLE pg_read_all_data`);
    return server.url('postgres', name);
  }

  describe('continues with pg_dump alone', () => {
    const expectFallback = async (dump: ReturnType<typeof dumpByRanges>, reason: RegExp) =>
      expect((await dump).notes['dumpJobsUnused']).toMatch(reason);

    test('if its user may not have enough connections', async () => {
      const limited = await createLogin('limited', 'CONNECTION LIMIT 4');
      await expectFallback(compareWithPgDump(server, { url: limited }), /the role has 1$/);
    });

    test('if its database may not have enough connections', async () => {
      await node.query('CREATE DATABASE crowded CONNECTION LIMIT 8');
      const crowded = await connectPostgres(server.url('crowded'));
      await crowded.query('CREATE TABLE events AS SELECT 1');
      await crowded.end();

      await expectFallback(compareWithPgDump(server, { url: server.url('crowded') }), /the database has \d$/);
    });

    test('if the other dumps of its wave need the connections', () =>
      expectFallback(
        compareWithPgDump(server, { url }, { concurrent: { server: 2, role: 0 } }),
        /3 dumps of its wave/,
      ));

    test('if it would take the server’s last connections', () =>
      expectFallback(compareWithPgDump(server, { url }, { jobs: 10 }), /needs 15 free connections/));

    test('if its user has another encoding', async () => {
      const latin = await createLogin('latin');
      await node.query('ALTER ROLE latin SET client_encoding = LATIN1');
      await expectFallback(compareWithPgDump(server, { url: latin }), /client_encoding/);
    });

    test('if the database has another encoding', async () => {
      await node.query("CREATE DATABASE ascii TEMPLATE template0 ENCODING SQL_ASCII LOCALE 'C'");
      await expectFallback(compareWithPgDump(server, { url: server.url('ascii') }), /SQL_ASCII/);
    });

    test('behind `via`', () =>
      expectFallback(compareWithPgDump(server, { url, via: `env PATH=${server.tools}:/bin` }), /`via`/));

    test('if psql does not start', async () => {
      const tools = await createTools({ psql: 'exit 9' });
      await expectFallback(compareWithPgDump(server, { url, tools }), /status 9/);
    });

    test('if the second pg_dump lists other tables', async () => {
      const tools = await createTools({ pg_dump: 'exec "$REAL" "$1" "$2" "$3" "$4" "$5" "$6"' });
      await expectFallback(compareWithPgDump(server, { url, tools }), /different tables/);
    });

    test('if the archive has an unknown version', async () => {
      const tools = await createTools({ pg_dump: String.raw`printf 'PGDMP\001\143'; "$REAL" "$@" | tail -c +8; exit` });
      const { archive, notes } = await dumpByRanges({ url, tools });

      expect(notes).toMatchObject({ unread: expect.stringMatching(/1\.99/), dumpJobsUnused: expect.any(String) });
      expect(archive.subarray(0, 5).toString()).toBe('PGDMP');
      expect(archive.includes('first state')).toBe(true);
    });

    test('without a warning if no table is large', async () => {
      const { notes } = await compareWithPgDump(server, { url }, { rangeSizes: { minTableBytes: 1e9 } });
      expect(Object.keys(notes).filter((name) => name.startsWith('dumpJobs'))).toEqual([]);
    });
  });

  describe('starts again with one connection, and says why,', () => {
    /** Calls `disturb` once, while the first table is being stored. */
    async function dumpDisturbed(disturb: () => unknown, source: PostgresSource = { url }) {
      let chunks = 0;
      let snapshots = 0;
      let archive: Buffer = Buffer.alloc(0);
      async function* passOn(dump: AsyncIterable<Uint8Array>) {
        for await (const chunk of dump) {
          if (++chunks === 20) await disturb();
          yield chunk;
        }
      }

      const { notes } = await dumpByRanges(source, {
        restartPausesMs: [0],
        readPositions: async () => ({ status: 'unknown', reason: `snapshot ${++snapshots}` }),
        async store(dump) {
          archive = await readAllBytes(passOn(dump));
          return {} as Artifact;
        },
      });

      const rows = (await toScript(server, archive)).match(/^\d+\t[\da-f]{1600}$/gm)?.length;
      expect(rows).toBe(16_000);
      expect(notes).not.toHaveProperty('dumpJobs');
      return { snapshots, why: notes['dumpJobsUnused'] };
    }

    test('in the same snapshot if a reader is killed', async () => {
      const kill = () =>
        process.kill(parseInt(listOurPrograms().find((line) => line.includes('/psql')) ?? ''), 'SIGKILL');
      expect(await dumpDisturbed(kill)).toEqual({ snapshots: 1, why: expect.stringMatching(/psql was killed/) });
    });

    test('in the same snapshot if the second pg_dump fails at its end', async () => {
      const tools = await createTools({ pg_dump: '[ $# = 6 ] || { "$REAL" "$@"; exit 1; }' });
      const result = await dumpDisturbed(() => {}, { url, tools });
      expect(result).toEqual({ snapshots: 1, why: expect.stringMatching(/pg_dump exited with status 1/) });
    });

    test('in a new snapshot if the server ends all of its sessions', async () => {
      const terminate = () => node.query(`SELECT pg_terminate_backend(pid, 5000) ${OUR_SESSIONS}`);
      expect(await dumpDisturbed(terminate)).toEqual({ snapshots: 2, why: expect.stringMatching(/by ranges failed/) });
    });
  });

  test('is not dropped by `tcp_user_timeout` while its programs wait', async () => {
    // Small on disk, so the second `pg_dump` reads it, but its text fills every buffer on the way.
    await node.query("CREATE TABLE packages AS SELECT repeat('x', 1000000) AS body FROM generate_series(1, 60)");
    const impatient = await createLogin('impatient');
    await node.query("ALTER ROLE impatient SET tcp_user_timeout = '1s'");
    const rangeSizes = { ...TINY_RANGES, minTableBytes: 1.5e6 };

    const store: DumpOptions['store'] = async (dump) => {
      let chunks = 0;
      for await (const _ of dump) if (++chunks === 20) await sleep(5000);
      return {} as Artifact;
    };
    const { notes } = await dumpByRanges({ url: impatient }, { rangeSizes, store });

    await node.query('DROP TABLE packages');
    expect(notes).toMatchObject({ dumpJobs: '3' });
  });

  describe('fails, and leaves no process or lock,', () => {
    /** Calls `disturb` while the first table is being stored. */
    const dumpWith = (disturb: () => unknown, options: Partial<DumpOptions> = {}) =>
      dumpByRanges(
        { url },
        {
          ...options,
          async store(dump) {
            let chunks = 0;
            for await (const _ of dump) if (++chunks === 20) await disturb();
            return {} as Artifact;
          },
        },
      );

    test('if the disk is full', () =>
      expect(dumpWith(() => Promise.reject(new Error('ENOSPC')))).rejects.toThrow('ENOSPC'));

    test('if it is cancelled', async () => {
      const stop = new AbortController();
      await expect(dumpWith(() => stop.abort(new Error('cancelled')), { signal: stop.signal })).rejects.toThrow(
        'cancelled',
      );
    });

    test('if it is cancelled while its readers start', async () => {
      const stop = new AbortController();
      const dump = dumpByRanges({ url, tools: await createTools({ psql: 'sleep 600' }) }, { signal: stop.signal });
      await pollUntilDefined(async () => listOurPrograms().find((line) => line.includes('/psql')), 'a reader');

      stop.abort(new Error('cancelled'));
      await expect(dump).rejects.toThrow('cancelled');
    });

    test('if one connection fails too', async () => {
      const tools = await createTools({ pg_dump: '"$REAL" "$@"; exit 1' });
      await expect(dumpByRanges({ url, tools })).rejects.toThrow(/pg_dump exited with status 1/);
    });

    test('if a policy would hide rows', async () => {
      await node.query('ALTER TABLE states ENABLE ROW LEVEL SECURITY');
      await expect(dumpByRanges({ url: await createLogin('restricted') })).rejects.toThrow(/row-level security/);
    });
  });

  test('starts again if a table was rewritten after its snapshot', async () => {
    let attempts = 0;
    const readPositions: DumpOptions['readPositions'] = async () => {
      if (++attempts === 1) await node.query("TRUNCATE states; INSERT INTO states VALUES ('second state')");
      return { status: 'unknown', reason: 'not asked' };
    };

    const { archive } = await dumpByRanges({ url }, { readPositions, restartPausesMs: [0] });
    expect((await toScript(server, archive)).includes('second state')).toBe(true);
  });

  test('is advised after a slow connection, but not after a slow vault', async () => {
    const tools = await createTools({
      pg_dump: '"$REAL" "$@" | { dd bs=65536 count=100 iflag=fullblock; sleep 15; cat; }; exit',
    });
    const slowConnection = await dumpByRanges({ url, tools }, { jobs: 1 });
    expect(slowConnection.notes).toMatchObject({ limitedBy: 'connection' });

    const store: DumpOptions['store'] = async (dump) => {
      for await (const _ of dump) await sleep(300);
      return {} as Artifact;
    };
    const slowVault = await dumpByRanges({ url }, { jobs: 1, store });
    expect(slowVault.notes).not.toHaveProperty('limitedBy');
  });
});
