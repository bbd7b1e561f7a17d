import { afterEach, expect, test } from '@jest/globals';
import { runStockTool, toScript } from '#test/support/postgres/ranged-dumps.ts';
import { dumpWithStandby } from '#test/support/postgres/standby-dumps.ts';
import { createStandbySite, queryValue, type StandbySite } from '#test/support/postgres/standby-site.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { describeWithEveryPostgres } from '#test/support/postgres-versions.ts';
import { pollUntilDefined } from '#test/support/processes.ts';

/** Its text is larger than the buffers between the server and us, so the server is still reading while a test disturbs it. */
const LARGE = "CREATE TABLE large AS SELECT i AS id, repeat('x', 1000000) AS body FROM generate_series(1, 60) i";

const VARIED = `CREATE TYPE mood AS ENUM ('calm', 'busy');
  CREATE TABLE events (id serial PRIMARY KEY, mood mood, body bytea, at timestamptz, doc jsonb) PARTITION BY RANGE (id);
  CREATE TABLE early PARTITION OF events FOR VALUES FROM (0) TO (2000);
  CREATE TABLE late PARTITION OF events DEFAULT;
  INSERT INTO events (mood, body, at, doc)
    SELECT 'calm', convert_to(repeat(md5(i::text), i % 200), 'UTF8'), now(), to_jsonb(i) FROM generate_series(1, 4000) i;
  UPDATE events SET mood = 'busy' WHERE id % 7 = 0;
  DELETE FROM events WHERE id % 11 = 0;
  SELECT lo_from_bytea(0, 'a large object')`;

let site: StandbySite;
afterEach(async () => site[Symbol.asyncDispose]());

const toUrl = (server: { url(database: string): string }) => server.url('participant');
const onPrimary = (sql: string) => queryValue(toUrl(site.primary), sql);

describeWithEveryPostgres('a dump from a standby', () => {
  test.each([14, 18])('has the rows of a dump from the primary on PostgreSQL %i, also by ranges', async (major) => {
    site = await createStandbySite({ major });
    const standby = await site.addStandby();
    await onPrimary(VARIED);

    // A sequence is logged in advance, so its value on a standby may be higher.
    const readScript = async (archive: Buffer) =>
      (await toScript(site.primary, archive)).replace(/(setval\('[^']+'), \d+/, '$1');
    const stock = await runStockTool(site.primary, ['pg_dump', '-Fc', '-Z0', toUrl(site.primary)]);
    const expected = await readScript(stock);
    expect(expected.match(/^\d+\t(?:calm|busy)\t/gm)).toHaveLength(3637);

    for (const jobs of [1, 3]) {
      const { archive, notes } = await dumpWithStandby(toUrl(site.primary), toUrl(standby), { jobs, isRequired: true });
      expect(notes['dumpJobs']).toBe(jobs === 1 ? undefined : '3');
      expect((await readScript(archive)) === expected).toBe(true);
    }
  });
});

describeWithPostgres('a standby', () => {
  const countLargeRows = async (archive: Buffer) =>
    (await toScript(site.primary, archive)).match(/^\d+\txxx/gm)?.length;

  test('of another cluster is not used, and the next host is', async () => {
    site = await createStandbySite();
    await using other = await createStandbySite();
    const own = await site.addStandby();
    const foreign = await other.addStandby();

    expect((await dumpWithStandby(toUrl(site.primary), toUrl(foreign))).notes['standbyUnused']).toMatch(/not a copy/);

    const hosts = toUrl(own).replace('@', `@127.0.0.1:${site.primary.port},127.0.0.1:${foreign.port},`);
    expect((await dumpWithStandby(toUrl(site.primary), hosts)).notes['dumpedFrom']).toBe(`127.0.0.1:${own.port}`);
  });

  test('of the old primary is not used after a failover, and is again once it follows the new one', async () => {
    site = await createStandbySite();
    const promoted = await site.addStandby();
    const follower = await site.addStandby();
    const stale = await site.addStandby();
    const follow = (conninfo: string) =>
      queryValue(toUrl(follower), `ALTER SYSTEM SET primary_conninfo = '${conninfo}'`).then(() =>
        queryValue(toUrl(follower), 'SELECT pg_reload_conf()'),
      );

    await follow(`host=127.0.0.1 port=${promoted.port} user=postgres password=${site.primary.password}`);
    await queryValue(toUrl(promoted), 'SELECT pg_promote()');
    await queryValue(toUrl(promoted), "CREATE TABLE notes AS SELECT 'after the failover'");
    // The old primary still runs, and its log passes that of the new one.
    await onPrimary('CREATE TABLE forked AS SELECT 1; SELECT pg_switch_wal(); DROP TABLE forked');

    const fromStale = await dumpWithStandby(toUrl(promoted), toUrl(stale));
    expect(fromStale.notes['standbyUnused']).toMatch(/on timeline 1, and the primary on 2/);
    expect(fromStale.archive.includes('after the failover')).toBe(true);

    const fromFollower = await dumpWithStandby(toUrl(promoted), toUrl(follower), { isRequired: true });
    expect(fromFollower.archive.includes('after the failover')).toBe(true);
  });

  test('that is promoted during the dump gives the state before its promotion', async () => {
    site = await createStandbySite();
    await onPrimary(LARGE);
    const standby = await site.addStandby();
    const disturb = async () => {
      await queryValue(toUrl(standby), 'SELECT pg_promote()');
      await site.primary.stop();
      await queryValue(toUrl(standby), 'DELETE FROM large');
    };

    const { archive } = await dumpWithStandby(toUrl(site.primary), toUrl(standby), { disturb, isRequired: true });
    expect(await countLargeRows(archive)).toBe(60);
  });

  test('that stops during a dump by ranges is replaced by the primary', async () => {
    site = await createStandbySite();
    await onPrimary(LARGE);
    const standby = await site.addStandby();

    const { archive, notes } = await dumpWithStandby(toUrl(site.primary), toUrl(standby), {
      jobs: 2,
      disturb: standby.stop,
    });

    expect(await countLargeRows(archive)).toBe(60);
    expect(notes).toHaveProperty('standbyUnused');
  });

  test.each([1, 2])(
    'that cancels a dump with %i jobs for a migration says so, and the primary is dumped',
    async (jobs) => {
      site = await createStandbySite();
      await onPrimary(LARGE);
      const standby = await site.addStandby({ max_standby_streaming_delay: '0' });
      const disturb = async () => {
        await onPrimary('ALTER TABLE large ADD added int');
        const isReplayed = "SELECT true FROM pg_attribute WHERE attname = 'added'";
        await pollUntilDefined(() => queryValue(toUrl(standby), isReplayed), 'the migration');
      };

      const { archive, notes } = await dumpWithStandby(toUrl(site.primary), toUrl(standby), { jobs, disturb });

      expect(await countLargeRows(archive)).toBe(60);
      expect(notes['standbyUnused']).toMatch(/cancelled the dump because of a conflict.*max_standby_streaming_delay/);
    },
  );

  test('serves a user who may only read, and a cancelled wait leaves no session', async () => {
    site = await createStandbySite();
    await onPrimary(`CREATE ROLE reader LOGIN PASSWORD '${site.primary.password}' IN ROLE pg_read_all_data;
      ALTER ROLE reader SET default_transaction_read_only = on;
      REVOKE EXECUTE ON FUNCTION pg_logical_emit_message(boolean, text, text) FROM PUBLIC`);
    const standby = await site.addStandby();
    const asReader = (url: string) => url.replace('//postgres:', '//reader:');
    const urls = [asReader(toUrl(site.primary)), asReader(toUrl(standby))] as const;

    await onPrimary('SELECT pg_switch_wal()');
    expect((await dumpWithStandby(...urls, { isRequired: true })).notes).toHaveProperty('dumpedFrom');

    await queryValue(toUrl(standby), 'SELECT pg_wal_replay_pause()');
    await onPrimary('CREATE TABLE later ()');
    const stop = new AbortController();
    const onMessage = () => stop.abort(new Error('cancelled'));
    await expect(dumpWithStandby(...urls, { signal: stop.signal, onMessage })).rejects.toThrow('cancelled');

    const isGone = "SELECT true WHERE NOT EXISTS (SELECT FROM pg_stat_activity WHERE usename = 'reader')";
    for (const server of [site.primary, standby])
      await pollUntilDefined(() => queryValue(toUrl(server), isGone), 'no session');
  });
});
