import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { describeWithPrograms } from '../../support/deploy/describe.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { describeFolders } from '../../support/restore/decoy.ts';
import { startServerSite } from '../../support/restore/server-site.ts';

function defineTests(): void {
  test('of a dump and of a pgBackRest backup leaves the stopped server and its repository unchanged', async () => {
    await using site = await startServerSite();
    const { server } = site;
    const { host } = server;
    // Besides these, the server has a tablespace, a linked pg_wal, an archive command, and pgBackRest's spool and locks.
    const settings = `external_pid_file = '${host}/pid'
logging_collector = on
log_directory = '${host}/logs'
recovery_end_command = 'touch ${host}/ended'
archive_cleanup_command = 'touch ${host}/cleaned'`;
    server.shell('cat > host/etc/conf.d/more.conf', settings);
    for (const kind of ['dump', 'pgbackrest'] as const) {
      await site.configure(kind);
      expect((await site.cli('backup', '--slot', kind)).json()).toMatchObject({ code: 'SEALED' });
    }
    server.shell('pg_ctl stop -D host/data');
    const folders = [host, join(host, '../repo')];
    const before = await describeFolders(...folders);

    for (const set of ['1', '2'])
      expect((await site.restore('test', '--set', set)).json()).toMatchObject({ outcome: 'passed' });

    expect(await describeFolders(...folders)).toEqual(before);
  });
}

describeWithPrograms(['pgbackrest'], 'a restore test', () => describeWithPostgres('beside a server', defineTests));
