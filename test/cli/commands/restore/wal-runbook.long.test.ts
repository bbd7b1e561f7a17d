import { execFile } from 'node:child_process';
import { chmod, glob, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { NetworkPlan } from '#core/restore/network-plan.ts';
import type { Command } from '#core/restore/plan.ts';
import { requireToolFolder } from '#io/postgres/tool-folder.ts';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { hasBackrest } from '#test/support/postgres/pgbackrest.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { SCHEMA } from '#test/support/restore/toy-synchronizer.ts';

const run = promisify(execFile);

const suite = (): void => {
  let folder = '';
  let data = '';
  let port = 0;
  let standbyPort = 0;
  let owner = {};
  let env: NodeJS.ProcessEnv = {};

  /** Runs a command as PostgreSQL's user. The server has neither the default port nor the default socket. */
  const sh = async (command: string): Promise<string> =>
    (await run('sh', ['-c', command], { ...owner, cwd: folder, env })).stdout.trim();
  const sql = (query: string, at = port) => sh(`psql -XAtq -h ${folder} -p ${at} -c "${query}"`);
  const start = (path: string, at = port) => sh(`pg_ctl -w -D ${path} -l ${path}.log -o '-p ${at}' start`);
  const cli = (...args: string[]) => runCli(args, { cwd: folder, env });
  const listNotes = () => sql("SELECT string_agg(note, ' ' ORDER BY note) FROM notes");

  /** Resolves to the name of the file. */
  async function archiveCommit(note: string): Promise<string> {
    await sql(`INSERT INTO notes VALUES ('${note}')`);
    const name = await sql('SELECT pg_walfile_name(pg_switch_wal())');
    const isArchived = async () => (await sql(`SELECT last_archived_wal >= '${name}' FROM pg_stat_archiver`)) === 't';
    await pollUntilDefined(async () => (await isArchived()) || undefined, `${name} is archived`, 50);
    return name;
  }

  async function configure(path: string): Promise<void> {
    data = path;
    const paths = ['repo1', 'lock', 'spool'].map((name) => `${name}-path=${folder}/${name}`);
    const server = [`pg1-path=${data}`, `pg1-port=${port}`, `pg1-socket-path=${folder}`, 'pg1-user=postgres'];
    const fast = ['repo1-bundle=y', 'start-fast=y', 'compress-type=lz4', 'log-level-file=off'];
    await writeFile(
      join(folder, 'pgbackrest.conf'),
      ['[global]', ...fast, '[main]', ...paths, ...server, ''].join('\n'),
    );
    await chmod(join(folder, 'pgbackrest.conf'), 0o644);
    const postgres = `{ url: 'postgres://postgres@127.0.0.1:${port}/postgres', pgbackrest: { stanza: main, data: ${data} } }`;
    const yaml = `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes: [{ name: bank, protocol: canton, components: { participant: { postgres: ${postgres} } } }]
`;
    await writeFile(join(folder, 'ledgerhold.yaml'), yaml);
  }

  /** Runs the commands as they are printed, and does what the sentences say. */
  async function follow(steps: readonly Command[] = []): Promise<void> {
    for (const step of steps) {
      const started = /start PostgreSQL with data_directory = (\S+)/.exec(step.run)?.[1];
      const written = /write pg1-path=(\S+)/.exec(step.run)?.[1];
      if (!step.run.startsWith('#')) await sh(step.run);
      else if (step.run.includes('stop PostgreSQL')) await sh(`pg_ctl -w -D ${data} -m immediate stop`);
      else if (step.run.includes('restart PostgreSQL')) await sh(`pg_ctl -w -D ${data} stop`).then(() => start(data));
      else if (started !== undefined) await start(started);
      else if (written !== undefined) await configure(written);
    }
  }

  /** Follows the runbook until the nodes start. */
  async function restoreLatest(out: string): Promise<NetworkPlan> {
    const planned = await cli('restore', 'plan', '--at', 'latest', '--out', out, '--json');
    const plan = NetworkPlan.parse(planned.json()['plan']);
    const check = async () => (await cli('restore', 'check', join(out, 'network.json'))).exit;
    expect(await check()).toBe(3);
    await follow(plan.servers?.restore);
    await pollUntilDefined(
      async () => (await sql('SELECT pg_is_in_recovery()')) === 'f' || undefined,
      'the recovery ends',
      50,
    );
    expect(await check()).toBe(0);
    expect((await cli('doctor')).stdout).toMatch(/a restore has left recovery_target/);
    await follow(plan.servers?.archive);
    expect(await check()).toBe(0);
    return plan;
  }

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-runbook-'));
    [port = 0, standbyPort = 0] = await reserveFreePorts(2);
    if (process.getuid?.() === 0) {
      await run('chown', ['postgres:', folder]);
      const { uid, gid } = await stat(folder);
      owner = { uid, gid };
    }
    const tools = await requireToolFolder(['initdb', 'pg_ctl', 'pg_basebackup'], undefined, process.env);
    const PATH = `${tools.folder}:${process.env['PATH']}`;
    env = { PATH, HOME: folder, PGUSER: 'postgres', PGBACKREST_CONFIG: join(folder, 'pgbackrest.conf') };
    await configure(join(folder, 'main'));
    await generateSigningKeyFile(join(folder, 'signing-key.pem'));
    const settings = {
      listen_addresses: '127.0.0.1',
      unix_socket_directories: folder,
      fsync: 'off',
      autovacuum: 'off',
      archive_mode: 'on',
      archive_command: 'pgbackrest --stanza=main archive-push %p',
    };
    await sh(`initdb -D ${data} -U postgres -A trust -N --wal-segsize=1`);
    // As ALTER SYSTEM would have set them.
    const lines = Object.entries(settings).map(([name, value]) => `${name} = '${value}'\n`);
    await writeFile(join(data, 'postgresql.auto.conf'), lines.join(''), { flag: 'a' });
    await start(data);
    await sql(`${SCHEMA.participant}; CREATE TABLE notes (note text)`);
    await sh('pgbackrest --stanza=main stanza-create && pgbackrest --stanza=main --type=full backup');
  });
  afterAll(async () => {
    await sh('for pid in */postmaster.pid; do pg_ctl -w -D "${pid%/*}" -m immediate stop; done; true');
    await rm(folder, { recursive: true, force: true });
  });

  test('the runbook’s commands restore a node to the last commit that its WAL archive can reach', async () => {
    await archiveCommit('a');
    // Its records cross pages and files.
    await sql('CREATE TABLE bulk AS SELECT repeat(md5(n::text), 30) FROM generate_series(1, 2000) n');
    await archiveCommit('b');
    await sh('pgbackrest --stanza=main check && pgbackrest --stanza=main check');
    await restoreLatest('first');
    expect(await listNotes()).toBe('a b');

    await sh(`pg_basebackup -h ${folder} -p ${port} -D standby -R -N -c fast`);
    await start(join(folder, 'standby'), standbyPort);
    await archiveCommit('c');
    const hasCommit = async () => (await sql("SELECT count(*) FROM notes WHERE note = 'c'", standbyPort)) === '1';
    await pollUntilDefined(async () => (await hasCommit()) || undefined, 'the standby follows', 50);
    expect(await sql('SELECT pg_is_in_recovery()', standbyPort)).toBe('t');
    await sh('pg_ctl -w -D standby -m immediate stop');
    const healthy = (await cli('doctor', '--verbose')).stdout;
    expect(healthy).toMatch(/its archived log is .* behind/);
    expect(healthy).not.toMatch(/gap|recovery_target/);

    await sleep(1100);
    const lost = await archiveCommit('d');
    await archiveCommit('e');
    for await (const file of glob(`${folder}/repo1/archive/main/*/*/${lost}-*`)) await rm(file);
    expect(await cli('backup')).toMatchObject({ exit: 0 });
    expect(await cli('doctor')).toMatchObject({ exit: 1, stdout: expect.stringContaining(`a gap at ${lost}`) });
    const plan = await restoreLatest('second');
    expect(await listNotes()).toBe('a b c');
    expect(await readFile(join(folder, 'second/runbook.md'), 'utf8')).toMatch(
      new RegExp(`its newest backup is newer.*it lacks ${lost}`, 's'),
    );

    await follow(plan.servers?.backup);
    expect((await cli('doctor', '--verbose')).stdout).not.toMatch(/gap|recovery_target/);
    const { servers } = await restoreLatest('third');
    expect(servers?.restore[1]?.run).toContain('--type=immediate');
    expect(await listNotes()).toBe('a b c');
  });
};

if (hasBackrest || process.env['CI'] !== undefined) describeWithPostgres('the runbook for a point in time', suite);
else describe.skip('the runbook for a point in time (pgBackRest is not installed)', suite);
