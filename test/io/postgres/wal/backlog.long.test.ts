import { expect, test } from '@jest/globals';
import { parseConnection } from '#io/postgres/connection.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { readArchiveWaitSeconds } from '#io/postgres/wal/backlog.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { pollUntilDefined } from '#test/support/processes.ts';

describeWithPostgres('a server whose archive_command hangs', () => {
  test('has a waiting log file only once it has finished one, also for a user without pg_monitor', async () => {
    const settings = { wal_level: 'replica', archive_mode: 'on' };
    const server = await startTestPostgres({ settings });
    try {
      await using session = await openSession(parseConnection({ url: server.url('postgres') }), { environment: {} });
      const finishFile = () =>
        session.run(`SELECT pg_logical_emit_message(true, 'a', 'b'); SELECT pg_switch_wal(); SELECT pg_sleep(1.2)`);
      const readWaits = async () => {
        const waits = [await readArchiveWaitSeconds(session)];
        await session.run('SET ROLE plain');
        waits.push(await readArchiveWaitSeconds(session));
        await session.run('RESET ROLE');
        return waits.map((seconds = Number.NaN) => Math.sign(seconds));
      };
      await session.run(`ALTER SYSTEM SET archive_command = 'true'`);
      await session.run('SELECT pg_reload_conf(); CREATE ROLE plain');
      await finishFile();
      await pollUntilDefined(
        async () => (await session.queryRows('SELECT FROM pg_stat_archiver WHERE archived_count > 0'))[0],
        'an archived file',
      );
      expect(await readWaits()).toEqual([0, 0]);
      await session.run(`ALTER SYSTEM SET archive_command = ''`);
      await session.run('SELECT pg_reload_conf(); SELECT pg_sleep(1)');
      for (const _ of [1, 2, 3]) await finishFile();
      expect(await readWaits()).toEqual([1, 1]);
    } finally {
      await server.stop();
    }
  });
});
