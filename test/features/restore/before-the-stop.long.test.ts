import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, test } from '@jest/globals';
import { describeWithPrograms } from '../../support/deploy/describe.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { startServerSite } from '../../support/restore/server-site.ts';
import { SCHEMA } from '../../support/restore/toy-synchronizer.ts';

const RUN = ['run', '--fenced', '--timeout', '30s'];

function defineTests(): void {
  test('refuses a server that lacks what the config in the lost data folder names', async () => {
    await using site = await startServerSite();
    const { server } = site;
    await site.configure('pgbackrest');
    const settings = `ssl = on
ssl_cert_file = '${server.host}/tls/server.pem'
ssl_key_file = 'server.key'
lc_time = 'xx_YY.UTF-8'
shared_preload_libraries = 'plpgsql, not_installed'
`;
    server.shell('cat >> host/data/postgresql.auto.conf', settings);
    await site.cli('backup');
    server.crash();
    server.shell('rm -r host/data');

    for (const more of [['--dry-run'], []]) {
      const { error } = (await site.restore(...RUN, '--set', '1', ...more)).json();
      const message =
        /lacks the file \S+server.pem \(.*\); the locale xx_YY.UTF-8 \(lc_time\); the library not_installed \(\w+\)$/;
      expect(error).toMatchObject({ name: 'StartNeedsMissing', message: expect.stringMatching(message) });
    }
    expect(existsSync(site.stopped)).toBe(false);
    expect((await site.restore(...RUN, '--set', '1', '--dry-run', '--done', 'permissions')).exit).toBe(0);
  });

  test('announces a limit that was raised after the base backup, and reads the whole log with it', async () => {
    await using site = await startServerSite();
    const { server } = site;
    await site.configure('pgbackrest');
    await site.cli('backup');
    server.sql('ALTER SYSTEM SET max_connections = 170');
    site.restart();
    // Restore points are whole seconds after the backup's end.
    server.sql('SELECT pg_sleep(1.1); UPDATE lapi_parameters SET ledger_end = 50');
    server.backrest('check');
    server.crash();

    expect((await site.restore(...RUN, '--dry-run')).stderr).toContain('max_connections = 170');
    expect((await site.restore(...RUN)).stderr).toContain('needs max_connections = 170');

    const state = "SELECT ledger_end, current_setting('max_connections'), pg_is_in_recovery() FROM lapi_parameters";
    expect(server.sql(state)).toBe('50|170|f');
  });

  test.each([
    ['dump', '1', 'ALTER ROLE node IN DATABASE participant'],
    ['pgbackrest', '1', 'ALTER DATABASE participant'],
    ['pgbackrest', undefined, 'ALTER ROLE node, ALTER DATABASE participant, ALTER SYSTEM'],
    ['pgbackrest', undefined, 'ALTER DATABASE participant, ALTER SYSTEM'],
  ] as const)('from a %s backup (%s), lifts the write protection of %s', async (kind, set, scopes) => {
    await using site = await startServerSite();
    const { server } = site;
    const protect = (scope: string) => `${scope} SET default_transaction_read_only = on;`;
    server.sql(`CREATE ROLE node LOGIN; CREATE ROLE auditor LOGIN; ALTER TABLE lapi_parameters OWNER TO node;
      ${protect('ALTER ROLE auditor IN DATABASE participant')} ${scopes.split(', ').map(protect).join(' ')}`);
    await site.configure(kind);
    await site.cli('backup');
    if (set === undefined) {
      server.sql(
        'SELECT pg_sleep(1.1); SET default_transaction_read_only = off; UPDATE lapi_parameters SET ledger_end = 50',
      );
      server.backrest('check');
      server.crash();
    }

    const { stderr } = await site.restore('run', '--fenced', '--timeout', '2s', ...(set ? ['--set', set] : []));

    const isReadOnly = (user: string) => server.sql(`\\c - ${user}\nSHOW default_transaction_read_only`);
    expect([isReadOnly('node'), isReadOnly('auditor')]).toEqual(['off', 'on']);
    expect(stderr).toContain('came back read-only');
  });

  test('refuses a password command that fails', async () => {
    await using site = await startServerSite();
    await site.configure('dump');
    await site.cli('backup');
    const file = join(dirname(site.stopped), 'ledgerhold.yaml');
    const config = await readFile(file, 'utf8');

    await writeFile(file, config.replace('"postgres":{', '"postgres":{"password":{"command":"false"},'));
    for (const more of [['--dry-run'], []])
      expect((await site.restore(...RUN, ...more)).json()).toMatchObject({
        error: { name: 'PasswordUnavailable', remedy: expect.stringContaining('after the stop') },
      });
    expect(existsSync(site.stopped)).toBe(false);
  });

  test('refuses a server that lacks the locale of a dump, unless its default is accepted', async () => {
    await using site = await startServerSite();
    const { server } = site;
    server.shell('mkdir locales; cp -r /usr/lib/locale/C.utf8 locales/xx_YY.utf8');
    site.restart('LOCPATH=$PWD/locales');
    server.sql(
      `CREATE DATABASE local TEMPLATE template0 ENCODING UTF8 LOCALE 'xx_YY.utf8';\n\\c local\n${SCHEMA.participant}`,
    );
    await site.configure('dump', 'local');
    await site.cli('backup');
    expect((await site.restore(...RUN, '--dry-run')).stdout).not.toContain('xx_YY');
    server.sql('DROP DATABASE local');
    site.restart();

    for (const more of [['--dry-run'], []])
      expect((await site.restore(...RUN, ...more)).json()).toMatchObject({
        error: { name: 'ConditionFailed', message: expect.stringContaining("the locale 'xx_YY.utf8' is missing") },
      });
    expect(existsSync(site.stopped)).toBe(false);

    await site.restore(...RUN, '--done', 'permissions');
    expect(server.sql("SELECT count(*) FROM pg_database WHERE datname = 'local'")).toBe('1');
  });
}

describeWithPrograms(['pgbackrest'], 'a recovery', () => describeWithPostgres('before the stop', defineTests));
