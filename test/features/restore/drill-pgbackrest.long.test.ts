import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { readPgBackRestNeeds } from '#io/postgres/wal/needs.ts';
import { openServerShell } from '#io/postgres/wal/server-shell.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { createTempFolder } from '../../support/chain/geth.ts';
import { runCli } from '../../support/cli/cli.ts';
import { describeWithPrograms } from '../../support/deploy/describe.ts';
import { startDebianServer } from '../../support/postgres/debian-server.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { SCHEMA } from '../../support/restore/toy-synchronizer.ts';
import { onlyInLongRun } from '../../support/seeds.ts';

function defineTests(): void {
  const stack = new AsyncDisposableStack();
  let server: Awaited<ReturnType<typeof startDebianServer>>;
  let cwd: string;
  const cli = async (...args: string[]) => (await runCli([...args, '--json'], { cwd, env: server.env })).json();
  const testRestore = (...args: string[]) => cli('restore', 'test', '--identity', 'identity.txt', ...args);

  async function backUpWith(settings: string): Promise<void> {
    server.shell('cat > host/etc/conf.d/more.conf', settings);
    expect(await cli('backup')).toMatchObject({ code: 'SEALED' });
  }

  beforeAll(async () => {
    server = stack.use(await startDebianServer());
    cwd = stack.use(await createTempFolder()).path;
    server.sql(SCHEMA.participant);
    const { identity, recipient } = await generateAgeIdentity();
    await writeFile(join(cwd, 'identity.txt'), identity, { mode: 0o600 });
    await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
    const participant = server.toComponent();
    Object.assign(participant.postgres.pgbackrest, { backup: true });
    const keys = { encryption: { recipients: [recipient] }, signing: { keyFile: 'signing-key.pem' } };
    const nodes = [{ name: 'bank', protocol: 'canton', components: { participant } }];
    const config = { network: 'acme', vault: { folder: 'vault' }, ...keys, nodes };
    await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));
  });
  afterAll(() => stack.disposeAsync());

  test('starts the server with its stored config, and neither reads nor changes the live one', async () => {
    const { host } = server;
    server.shell(`cd host/etc; echo postgres > admins; echo 'work_mem = 77MB' > memory.conf
printf '%s\\n' 'hostssl all @${host}/etc/admins all scram-sha-256' 'local all all peer' > pg_hba.conf`);
    await backUpWith(`Include '${host}/etc/memory.conf'
external_pid_file = '${host}/pid'
logging_collector = on
log_directory = '${host}/logs'
recovery_end_command = 'touch ${host}/ended'
synchronous_standby_names = 'standby'
shared_preload_libraries = 'not_installed'
shared_buffers = 4000GB
ssl = on
lc_monetary = 'xx_YY.UTF-8'`);
    server.shell('cd host; echo 1 > pid; rm etc/memory.conf etc/admins; echo "local all all trust" > etc/pg_hba.conf');
    const look = () =>
      server.shell(`ls -i host host/etc host/space; cat host/pid host/etc/*.conf; find repo -name '00000002*'`);
    const before = look();
    const start = `sh -c 'psql -XAtc "SHOW work_mem" "$DRILL_PARTICIPANT_URL" | grep 77MB'`;
    const steps = ['check', 'restore', 'start', 'promote'].map((name) => `${name}-server-bank-participant`);
    const tested = await testRestore('--start', start);
    expect(tested).toMatchObject({ outcome: 'passed', coverage: { ran: expect.arrayContaining(steps) } });
    expect(tested).not.toHaveProperty('coverage.unchecked');
    expect(look()).toBe(before);

    server.shell(`mkdir "it's"`);
    expect(await testRestore('--no-record', '--dir', join(host, "../it's"))).toMatchObject({
      outcome: 'unknown',
      steps: expect.arrayContaining([expect.objectContaining({ text: expect.stringContaining('another --dir') })]),
    });
  });

  test.each([
    ['shared_bufers = 1GB', /shared_bufers.*\/host\/etc\/conf.d\/more.conf/],
    ...onlyInLongRun(['wal_level = minimal', /wal_level/]),
  ])('fails if the server cannot start with "%s", and the plan still takes the backup', async (setting, cause) => {
    await backUpWith(setting);
    const result = await testRestore();
    expect(result).toMatchObject({
      outcome: 'failed',
      steps: expect.arrayContaining([
        expect.objectContaining({ kind: 'check', outcome: 'passed' }),
        expect.objectContaining({ error: 'NeedMissing', text: expect.stringMatching(cause) }),
      ]),
    });
    expect(await cli('status')).toMatchObject({ assessment: { recovery: [{ backup: result['set'] }] } });
  });

  test('passes with a limit that is lower than the log needs, because a recovery raises it', async () => {
    await backUpWith('max_connections = 50');
    expect(await testRestore()).toMatchObject({ outcome: 'passed' });
  });

  test('fails if the repository has lost the backup, and cannot tell if the repository is away', async () => {
    await backUpWith('');
    const label = server.shell('readlink repo/backup/main/latest');
    server.shell('mv repo away');
    expect(await testRestore('--no-record')).toMatchObject({ outcome: 'unknown' });
    server.shell(`rm -rf repo; mv away repo; rm repo/backup/main/${label}/backup.manifest*`);
    expect(await testRestore('--no-record')).toMatchObject({ outcome: 'failed' });
    server.backrest('expire');
    expect(await testRestore('--no-record')).toMatchObject({ outcome: 'failed' });
  });

  test.each([
    ['PGDATA=$PWD/etc pg_ctl start', '/etc'],
    ['pg_ctl start -D etc', '/etc'],
    ['pg_ctl start -D data -o --config-file=etc/postgresql.conf', '/etc/postgresql.conf'],
  ])('has the config and the folders of a server that was started with "%s"', async (start, place) => {
    const { host, env: environment } = server;
    server.shell('cat > host/etc/conf.d/more.conf', `log_directory = '${host}/my logs' # ours\r\n`);
    server.crash();
    server.shell(`cd host; ${start} -l log`);
    const shell = openServerShell({ stanza: 'main', via: [] }, { environment });
    const { command, files, folders } = await readPgBackRestNeeds(shell, 'main', `${host}/data`);
    expect(command.at(-1)).toContain(host + place);
    expect(files.map(({ path }) => path)).toContain(`${host}/etc/postgresql.conf`);
    expect(folders).toEqual([`${host}/etc/conf.d`, join(host, '..'), `${host}/my logs`]);
  });
}

describeWithPrograms(['pgbackrest'], 'a restore test', () => describeWithPostgres('from pgBackRest', defineTests));
