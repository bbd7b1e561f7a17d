import { describe, expect, test } from '@jest/globals';
import { formatIsoSeconds } from '#core/names.ts';
import { buildPgBackRestRestoreSteps } from '#core/restore/server-steps.ts';
import { hasBackrest } from '../support/postgres/pgbackrest.ts';
import { canPgBackRestArchive, FAKETIME, startTurbulentServer } from '../support/postgres/turbulent-server.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { MAJORS } from '../support/postgres-versions.ts';
import { openTurbulentSite } from '../support/restore/turbulent-site.ts';

const COUNT = 'SELECT count(*) FROM payments';
const CONDITION = 'tablespaces-bank-participant';

/** After its base backup, the server gets a tablespace with 1,000 rows at `at`, and 5,000 others when it stops. */
async function startSite() {
  await using stack = new AsyncDisposableStack();
  const server = stack.use(await startTurbulentServer(MAJORS.findLast(canPgBackRestArchive)));
  const { folder, data } = server;

  await server.stepClock(60);
  await server.shell('mkdir "new disk" gone');
  await server.sql(
    `CREATE TABLESPACE gone LOCATION '${folder}/gone'`,
    'DROP TABLESPACE gone',
    `CREATE TABLESPACE more LOCATION '${folder}/new disk'`,
  );
  const creatingFile = await server.sql('SELECT pg_walfile_name(pg_switch_wal())');
  await server.sql('CREATE TABLE payments TABLESPACE more AS SELECT generate_series(1, 1000) n');
  const at = (Math.ceil(Number(await server.sql('SELECT extract(epoch FROM now())'))) + 30) * 1000;

  await server.stepClock(60);
  await server.sql('DELETE FROM payments', 'INSERT INTO payments SELECT generate_series(100001, 105000)');
  await server.sql('SELECT pg_switch_wal()');
  await server.waitForArchive();
  await server.shell(`pg_ctl stop -t 600 -D ${data}`);

  const site = await openTurbulentSite(server);
  const hashFiles = (pattern: string) => server.shell(`cd ${pattern}; find . -type f -exec cksum {} + | sort`);
  const resources = stack.move();
  return { server, site, at, creatingFile, hashFiles, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}

function suite(): void {
  test('is restored to its time, and the undo brings the unchanged old files back', async () => {
    await using started = await startSite();
    const { server, site, at, hashFiles } = started;
    const before = await hashFiles('"new disk"/PG_*');
    await server.shell('rmdir gone');

    await site.plan(at);
    const { stderr } = await site.run();
    expect(await server.sql(COUNT)).toBe('1000');
    expect(await hashFiles('"new disk"/PG_*.before-restore-1')).toBe(before);

    const undo = `sh ${server.data}.undo-restore-1`;
    expect(stderr).toContain(undo);
    await expect(server.shell(undo)).rejects.toMatchObject({ stdout: expect.stringMatching(/Stop PostgreSQL/) });
    await server.crash();
    await server.shell(undo);
    await server.start();
    expect(await server.sql(COUNT)).toBe('5000');
  });

  test('is found in the log if the data folder is lost, and is not taken from a server that runs', async () => {
    await using started = await startSite();
    const { server, site, at, hashFiles } = started;
    await server.shell(`mv ${server.data} other`);
    await site.reset();
    await site.plan(at);

    await server.shell(`pg_ctl start -t 600 -D other -l other.log -o "-c listen_addresses= -k $PWD/other"`);
    const refused = await site.run();
    await server.shell('pg_ctl stop -t 600 -D other');
    expect(refused.stderr).toMatch(/new disk.*a running PostgreSQL uses/);
    expect(await server.shell('find disk "new disk" -name "*.before-restore-*"')).toBe('');

    const before = await hashFiles('"new disk"/PG_*');
    await site.run();
    expect(await server.sql(COUNT)).toBe('1000');
    expect(await hashFiles('"new disk"/PG_*.before-restore-1')).toBe(before);
  });

  test('may be in a damaged file of the log, so the run waits until that is repaired', async () => {
    await using started = await startSite();
    const { server, site, at, creatingFile, hashFiles } = started;
    const before = await hashFiles('"new disk"/PG_*');
    await site.reset();
    await server.shell(`truncate -s 100 repo/archive/main/*/*/${creatingFile}-*`);

    await site.plan(at);
    const { exit, stdout } = await site.run();
    expect({ exit, stdout }).toMatchObject({ exit: 3, stdout: expect.stringContaining(creatingFile) });
    expect(stdout).toContain(`--done ${CONDITION}`);
    expect(await server.shell(`ls ${server.data}`)).toBe('postmaster.opts');

    await server.shell('rm -r repo; cp -a written repo');
    await site.run();
    expect(await server.sql(COUNT)).toBe('1000');
    expect(await hashFiles('"new disk"/PG_*.before-restore-1')).toBe(before);
  });

  test('stays unchanged if a person confirms the damaged file, at which the replay then fails', async () => {
    await using started = await startSite();
    const { server, site, at, creatingFile, hashFiles } = started;
    const before = await hashFiles('"new disk"/PG_*');
    await site.reset();
    await server.shell(`truncate -s 100 repo/archive/main/*/*/${creatingFile}-*`);

    await site.plan(at);
    const { stdout, stderr } = await site.run('--done', CONDITION, '--timeout', '1s');
    expect(stderr).toMatch(/✓ .*Restore main/);
    expect(stdout + stderr).toMatch(/cannot read the archived log|recovery ended before/);
    expect(await hashFiles('"new disk"/PG_*')).toBe(before);
  });

  test('is kept if an interrupted restore did not know of it', async () => {
    await using started = await startSite();
    const { server, site, at, hashFiles } = started;
    const { data } = server;
    const before = await hashFiles('"new disk"/PG_*');
    await site.reset();
    await server.shell(`rm ${data}/*; pgbackrest --stanza=main restore; cp postmaster.opts ${data}`);
    await server.shell(`rm ${data}/global/pg_control; cp repo/backup/main/*F/backup.manifest ${data}`);

    await site.plan(at);
    await site.run();
    expect(await server.sql(COUNT)).toBe('1000');
    expect(await hashFiles('"new disk"/PG_*.before-restore-1')).toBe(before);
  });

  test('is restored by the printed command, and the old server still starts', async () => {
    await using started = await startSite();
    const { server, at } = started;
    const { data } = server;
    const backup = await server.shell('basename repo/backup/main/*F');
    const recovery = { repo: 1, backup, stop: 'time' } as const;
    const { restore } = buildPgBackRestRestoreSteps({ stanza: 'main', data, recovery, parts: [], at });

    await server.shell(restore[1]?.run ?? 'false');
    const restored = `${data}-${formatIsoSeconds(at).replaceAll(/[-:]/g, '').toLowerCase()}`;
    await server.shell(`pg_ctl start -t 600 -D ${restored} -l restored.log -o --hot_standby=off`);
    try {
      await server.shell(`until pg_isready -d ${server.url}; do [ -f ${restored}/postmaster.pid ]; sleep 0.1; done`);
      expect(await server.sql(COUNT)).toBe('1000');
    } finally {
      await server.shell(`pg_ctl stop -t 600 -D ${restored}`);
    }

    await server.start();
    expect(await server.sql(COUNT)).toBe('5000');
  });
}

const TITLE = 'a tablespace that is newer than the base backup';
if ((hasBackrest && FAKETIME !== undefined) || process.env['CI'] !== undefined) describeWithPostgres(TITLE, suite);
else describe.skip(`${TITLE} (pgbackrest or faketime is not installed)`, suite);
