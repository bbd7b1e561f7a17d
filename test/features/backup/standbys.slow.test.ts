import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { runCli } from '../../support/cli/cli.ts';
import type { StandbyServer } from '../../support/postgres/standby.ts';
import { dumpWithStandby, type StandbyDumpOptions } from '../../support/postgres/standby-dumps.ts';
import { createStandbySite, queryValue, type StandbySite, toPlainUrl } from '../../support/postgres/standby-site.ts';
import { describeWithPostgres } from '../../support/postgres.ts';

describeWithPostgres('a dump with `dumpFrom`', () => {
  let site: StandbySite;
  let standby: StandbyServer;

  beforeAll(async () => {
    // Left alone, this primary sends an asynchronous commit only after ten seconds.
    site = await createStandbySite({ settings: { synchronous_commit: 'off', wal_writer_delay: '10s' } });
    await onPrimary('CREATE TABLE notes (body text)');
    standby = await site.addStandby();
  });
  afterAll(async () => site[Symbol.asyncDispose]());

  const onPrimary = (sql: string) => queryValue(site.primary.url('participant'), sql);
  const onStandby = (sql: string) => queryValue(standby.url('participant'), sql);
  const dump = (options?: StandbyDumpOptions) =>
    dumpWithStandby(site.primary.url('participant'), standby.url('participant'), options);

  test('waits until the standby has every visible commit, and is dated when the primary had that state', async () => {
    await onStandby('SELECT pg_wal_replay_pause()');
    await onPrimary("INSERT INTO notes VALUES ('not yet flushed')");

    let resumedAt = 0;
    const { archive, notes, startedAt } = await dump({
      onMessage() {
        resumedAt = Date.now();
        void onStandby('SELECT pg_wal_replay_resume()');
      },
    });

    expect(archive.includes('not yet flushed')).toBe(true);
    expect(notes).toMatchObject({ dumpedFrom: `127.0.0.1:${standby.port}` });
    expect(Date.parse(startedAt)).toBeLessThan(resumedAt);
  });

  test('makes an idle primary send its log, also at the start of a page', async () => {
    await onPrimary('SELECT pg_switch_wal()');
    const before = await onPrimary('SELECT txid_current_snapshot()::text');

    expect((await dump({ isRequired: true })).notes).toHaveProperty('dumpedFrom');
    expect(await onPrimary('SELECT txid_current_snapshot()::text')).not.toBe(before);
  });

  test('comes from the primary if the standby stays behind, or fails if the standby is required', async () => {
    await onStandby('SELECT pg_wal_replay_pause()');
    await onPrimary("INSERT INTO notes VALUES ('never replayed')");

    const { archive, notes } = await dump({ waitSeconds: 0 });
    await expect(dump({ waitSeconds: 0, isRequired: true })).rejects.toMatchObject({ name: 'StandbyLagging' });
    await onStandby('SELECT pg_wal_replay_resume()');

    expect(archive.includes('never replayed')).toBe(true);
    expect(notes['standbyUnused']).toMatch(/is still .* behind/);
    expect(notes).not.toHaveProperty('dumpedFrom');
  });

  test('has the rows of an unlogged table, which only the primary can read', async () => {
    await onPrimary("CREATE UNLOGGED TABLE cache AS SELECT 'only on the primary'");
    const { archive, notes } = await dump();
    await onPrimary('DROP TABLE cache');

    expect(archive.includes('only on the primary')).toBe(true);
    expect(notes['standbyUnused']).toMatch(/public\.cache, which is unlogged/);
  });

  test('comes from the primary after a promotion', async () => {
    await onStandby('SELECT pg_promote()');
    expect((await dump()).notes['standbyUnused']).toMatch(/was promoted/);
  });

  test('makes `backup` warn if the standby is down', async () => {
    await standby.stop();
    await site.configure({ participant: { dumpFrom: { url: toPlainUrl(standby) } } });

    const { exit, json } = await runCli(['backup', '--json'], site);

    expect(exit).toBe(0);
    expect(json()['warnings']).toContainEqual(
      expect.stringMatching(/from the primary, despite `dumpFrom`.*cannot be read/),
    );
  });
});
