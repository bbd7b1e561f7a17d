import { randomUUID } from 'node:crypto';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from '@jest/globals';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { createTempFolder } from '../support/chain/geth.ts';
import { runCli } from '../support/cli/cli.ts';
import { startDebianServer } from '../support/postgres/debian-server.ts';
import { hasBackrest } from '../support/postgres/pgbackrest.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { getPostgresBin } from '../support/postgres-versions.ts';
import { SCHEMA } from '../support/restore/toy-synchronizer.ts';

const OTHER_SERVER = /the archived log of bank\/participant may lack its data, because it is of another server/;

/** A participant that is dumped, and whose log pgBackRest archives. Its server runs PostgreSQL 14. */
async function startSite() {
  await using stack = new AsyncDisposableStack();
  const server = stack.use(await startDebianServer('main', { hasOneFolder: true }));
  const cwd = stack.use(await createTempFolder()).path;
  await generateSigningKeyFile(join(cwd, 'signing-key.pem'));

  const deployment = { commands: { stop: 'true', start: 'true' } };
  const nodes = [{ name: 'bank', protocol: 'canton', deployment, components: { participant: server.toComponent() } }];
  const keys = { encryption: 'none', signing: { keyFile: 'signing-key.pem' } };
  const config = { network: 'acme', vault: { folder: 'vault' }, ...keys, nodes };
  await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));

  const env = { ...server.env, XDG_STATE_HOME: join(cwd, 'state') };
  const cli = (...args: string[]) => runCli([...args, '--json'], { cwd, env });
  const options = `-c config_file=${server.host}/etc/postgresql.conf`;
  const start = (major: number) =>
    server.shell(`${getPostgresBin(major)}/pg_ctl start -D ${server.host}/data -o '${options}' -l host/log`);
  const create = (major: number) =>
    server.shell(`${getPostgresBin(major)}/initdb -N -A trust -U postgres -D host/data --wal-segsize=1`);

  /** Archives a commit that is later than every backup so far. */
  const archiveCommit = async (): Promise<void> => {
    await sleep(2000);
    server.sql('SELECT txid_current()');
    server.backrest('check');
  };
  const takeBaseBackup = async (): Promise<void> => {
    server.backrest('--type=full --start-fast backup');
    await archiveCommit();
  };

  /** An empty server at the same address, with the same stanza. */
  const rebuild = async (major: number, stanza: 'stanza-create' | 'stanza-upgrade' = 'stanza-create') => {
    server.crash();
    server.shell(stanza === 'stanza-create' ? 'rm -r host/data repo' : 'rm -r host/data');
    // A server's identifier tells the second of its creation.
    await sleep(1000);
    create(major);
    start(major);
    server.shell(`createdb -h 127.0.0.1 -p ${server.port} -U postgres participant`);
    server.backrest(stanza);
  };

  /** With a new repository, which knows nothing of the old server. */
  const upgrade = (): void => {
    server.shell('pg_ctl stop -D host/data; mv host/data host/old; rm -r repo');
    create(15);
    server.shell(`cp host/data/*.conf host/old
${getPostgresBin(15)}/pg_upgrade -N -U postgres -b ${getPostgresBin(14)} -d host/old -D host/data -p ${server.port} -P ${server.port}`);
    start(15);
    server.backrest('stanza-create');
  };

  /** What a saved plan restores the participant from. */
  const plan = async (...args: string[]) => {
    const { json, stderr } = await cli('restore', 'plan', '--out', randomUUID(), ...args);
    const { plan: found, error } = json() as { plan?: { set?: string; recoveries?: unknown[] }; error?: unknown };
    return { from: found?.recoveries?.length ? 'log' : (found?.set ?? error), stderr };
  };

  await rebuild(14);
  server.sql(`${SCHEMA.participant} INSERT INTO ledger VALUES (1, 1);`);
  // Its log gets further than that of a new server.
  server.sql('SELECT txid_current(); SELECT pg_switch_wal();'.repeat(30));
  expect(await cli('backup')).toMatchObject({ exit: 0 });

  const resources = stack.move();
  const site = { server, cwd, cli, plan, rebuild, upgrade, takeBaseBackup, archiveCommit };
  return { ...site, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}

function suite(): void {
  test('an empty server’s log does not replace the backup, and counts once a recovery has filled it', async () => {
    await using site = await startSite();
    const { server, cli, plan } = site;
    await site.takeBaseBackup();
    expect(await plan()).toMatchObject({ from: 'log' });

    await site.rebuild(14);
    await site.takeBaseBackup();
    const fromBackup = { from: 'bank/1', stderr: expect.stringMatching(OTHER_SERVER) };
    expect(await plan()).toMatchObject(fromBackup);
    expect(await plan('--vault', join(site.cwd, 'vault'), '--node', 'bank')).toMatchObject(fromBackup);
    expect((await cli('restore', 'plan', '--at', 'latest')).json()).toMatchObject({ error: { name: 'LogMissing' } });
    expect(await plan('--at', 'latest', '--timeline', 'bank/participant=1')).toMatchObject({ from: 'log' });

    // It gets as far as the manual steps, so it takes no backup of the new server.
    expect((await cli('restore', 'run', '--fenced')).json()).toMatchObject({ code: 'WAITING' });
    expect(server.sql('SELECT count(*) FROM ledger')).toBe('1');
    await site.archiveCommit();
    expect(await plan()).toMatchObject({ from: 'log' });

    await site.rebuild(14);
    await site.takeBaseBackup();
    expect((await plan()).stderr).toMatch(OTHER_SERVER);
  });

  test('the log of a server that pg_upgrade has made counts before its first backup', async () => {
    await using site = await startSite();
    site.upgrade();
    await site.takeBaseBackup();
    expect(await site.plan()).toMatchObject({ from: 'log' });
  });

  test('the lost server’s archived commits come back, although an empty one has the stanza now', async () => {
    await using site = await startSite();
    const { server, cli, plan } = site;
    await site.takeBaseBackup();
    server.sql('INSERT INTO ledger VALUES (2, 2)');
    await site.archiveCommit();

    await site.rebuild(14, 'stanza-upgrade');
    const fromOldLog = { from: 'log', stderr: expect.stringMatching(/the log of an earlier server of main/) };
    await site.archiveCommit();
    expect(await plan('--at', 'latest')).toMatchObject(fromOldLog);
    await site.takeBaseBackup();
    expect(await plan()).toMatchObject(fromOldLog);

    expect((await cli('restore', 'run', '--fenced')).json()).toMatchObject({ code: 'WAITING' });
    expect(server.sql('SELECT count(*) FROM ledger')).toBe('2');
    // It fails unless the stanza is that of the restored server again.
    await site.archiveCommit();
  });

  test('a log that repeats a fall is refused before the stop, and the printed time brings the node back', async () => {
    await using site = await startSite();
    const { server, cli } = site;
    await site.takeBaseBackup();
    server.sql('UPDATE lapi_parameters SET ledger_end = 5000');
    expect(await cli('backup')).toMatchObject({ exit: 0 });
    await site.archiveCommit();
    server.sql('UPDATE lapi_parameters SET ledger_end = 100');
    await sleep(1000);
    const afterFall = new Date().toISOString();
    await site.archiveCommit();

    const refusal = { error: { message: expect.stringMatching(/behind bank\/2: .* fell from 5000 to 100/) } };
    const dryRun = await cli('restore', 'run', '--dry-run');
    expect(dryRun.json()).toMatchObject(refusal);

    // Only the replay shows the position at a given time.
    expect((await cli('restore', 'run', '--fenced', '--at', afterFall)).json()).toMatchObject(refusal);
    expect(await cli('restore', 'run', '--abandon')).toMatchObject({ exit: 0 });

    const [, time = ''] = /--at (\d\S+Z)/.exec(dryRun.stdout) ?? [];
    expect((await cli('restore', 'run', '--fenced', '--at', time)).json()).toMatchObject({ code: 'WAITING' });
    expect(server.sql('SELECT ledger_end FROM lapi_parameters')).toBe('5000');
  });

  test.each([
    ['participant', 'DROP SCHEMA public CASCADE'],
    ['postgres', 'DROP DATABASE participant'],
  ])('in %s, %s is refused before the stop, and the page’s command brings the node back', async (database, sql) => {
    await using site = await startSite();
    const { server, cli } = site;
    await site.takeBaseBackup();
    server.sql('INSERT INTO ledger VALUES (2, 2)');
    expect(await cli('backup')).toMatchObject({ exit: 0 });
    await site.archiveCommit();
    server.shell(`psql -h 127.0.0.1 -p ${server.port} -U postgres -c '${sql}' ${database}`);
    server.backrest('check');

    const findCommand = (text: string) => /`ledgerhold (restore run --node bank --at \S+Z)`/.exec(text)?.[1] ?? '';
    const refusal = await cli('restore', 'run', '--fenced');
    expect(refusal.json()).toMatchObject({ error: { name: 'ConditionFailed' } });
    await cli('backup');
    const command = findCommand((await cli('status')).stdout);
    expect(findCommand(refusal.stdout)).toBe(command);

    expect((await cli(...command.split(' '), '--fenced')).json()).toMatchObject({ code: 'WAITING' });
    expect(server.sql('SELECT count(*) FROM ledger')).toBe('2');
  });

  test('the log restores a running server whose vault was lost', async () => {
    await using site = await startSite();
    await site.takeBaseBackup();
    await rm(join(site.cwd, 'vault'), { recursive: true });
    expect((await site.cli('restore', 'run', '--fenced')).json()).toMatchObject({ code: 'WAITING' });
  });

  test('the log of an empty server of a newer version does not count', async () => {
    await using site = await startSite();
    await site.rebuild(15, 'stanza-upgrade');
    await site.takeBaseBackup();
    expect(await site.plan()).toMatchObject({ from: 'bank/1', stderr: expect.stringMatching(OTHER_SERVER) });
  });
}

const TITLE = 'a new server that archives under the stanza of the old one';
if (hasBackrest || process.env['CI'] !== undefined) describeWithPostgres(TITLE, suite);
else describe.skip(`${TITLE} (pgbackrest is not installed)`, suite);
