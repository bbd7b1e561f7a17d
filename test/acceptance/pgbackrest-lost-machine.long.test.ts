import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { findPgCtl } from '#io/postgres/wal/data-folder.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { createTempFolder } from '../support/chain/geth.ts';
import { runCli } from '../support/cli/cli.ts';
import { startDebianServer } from '../support/postgres/debian-server.ts';
import { hasBackrest } from '../support/postgres/pgbackrest.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { formatToyNodeCommands } from '../support/restore/toy-node.ts';
import { SCHEMA } from '../support/restore/toy-synchronizer.ts';

const VIA = process.getuid?.() === 0 ? 'runuser -u postgres --' : 'env';
const IDENTITY = ['--identity', 'identity.txt'];
const RUN = ['restore', 'run', '--fenced', ...IDENTITY, '--timeout', '2 minutes', '--done', 'additions-bank'];

const suite = (): void => {
  test('comes back from the recovery page, the key and the repository, with its archived commits', async () => {
    await using server = await startDebianServer();
    await using folder = await createTempFolder();
    const cwd = join(folder.path, 'machine');
    const env = { ...server.env, XDG_STATE_HOME: join(cwd, 'state') };
    const succeed = async (...args: string[]) => {
      const { exit, stdout, stderr } = await runCli(args, { cwd, env });
      if (exit !== 0) throw new Error(`${args.join(' ')} exited with ${exit}: ${stderr}${stdout}`);
      expect(stdout + stderr).not.toContain(server.passphrase);
    };
    const { identity, recipient } = await generateAgeIdentity();
    const replaceMachine = async () => {
      await rm(cwd, { recursive: true, force: true });
      await mkdir(cwd);
      await writeFile(join(cwd, 'identity.txt'), identity, { mode: 0o600 });
    };
    await replaceMachine();
    await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
    await writeFile(
      join(cwd, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ${folder.path}/vault }
encryption: { recipients: [${recipient}] }
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: bank
    protocol: canton
    deployment: { commands: ${JSON.stringify(formatToyNodeCommands(server.url, 'UPDATE lapi_parameters SET ledger_end = ledger_end + 1'))} }
    components:
      participant: { postgres: { url: '${server.url}', via: ${VIA}, pgbackrest: { stanza: main, data: ${server.host}/data, backup: true } } }
`,
    );
    server.sql(SCHEMA.participant);
    server.sql(`COMMENT ON DATABASE participant IS 'ours'`);
    server.shell(`mkdir host/run; echo "unix_socket_directories = '$PWD, $PWD/host/run'" >> host/etc/postgresql.conf`);
    const restartWith = (setting: string) =>
      server.shell(
        `pg_ctl restart -D ${server.host}/data -o '-c config_file=${server.host}/etc/postgresql.conf -c ${setting}' -l host/log`,
      );
    restartWith('archive_mode=on');
    await succeed('backup');
    restartWith('max_connections=160');
    await succeed('init', '--page');
    const page = await readFile(join(cwd, 'ledgerhold-recovery.txt'), 'utf8');
    // Restore points are whole seconds after the backup's end.
    server.sql('SELECT pg_sleep(1.1); UPDATE lapi_parameters SET ledger_end = 50');
    server.shell('pgbackrest --stanza=main check');

    server.crash();
    server.shell('rm -r host; mkdir -p host/etc; echo "# new installation" > host/etc/postgresql.conf');
    await replaceMachine();
    await succeed(...(/ledgerhold (init --vault .*)/.exec(page)?.[1] ?? '').split(' '));
    await succeed('restore', 'test', ...IDENTITY);
    await succeed(...RUN);
    const state = `SELECT ledger_end, current_setting('max_connections'), current_setting('archive_mode') FROM lapi_parameters`;
    expect(server.sql(state)).toBe('51|160|on');
    expect(server.shell('readlink host/data/pg_wal')).toBe(`${server.host}/wal`);

    // Now over the running server, which archives one more commit when it is stopped.
    server.sql('SELECT pg_sleep(1.1); UPDATE lapi_parameters SET ledger_end = 60');
    server.shell('pgbackrest --stanza=main check');
    server.sql('SELECT pg_sleep(1.1); UPDATE lapi_parameters SET ledger_end = 70');
    await succeed('restore', 'plan', '--at', 'latest', '--out', 'saved');
    expect((await runCli([...RUN.toSpliced(2, 0, 'saved'), '--json'], { cwd, env })).json()).toMatchObject({
      step: { id: 'log-end-bank-participant', state: 'not-done' },
    });
    await succeed('restore', 'run', '--abandon');

    // A run that makes its own plan takes such a commit with it. Its start fails at first.
    server.shell(
      `pg_ctl start -D ${server.host}/data -o '-c config_file=${server.host}/etc/postgresql.conf' -l host/log`,
    );
    server.sql('UPDATE lapi_parameters SET ledger_end = 80');
    server.shell('echo broken > host/etc/conf.d/typo.conf');
    expect((await runCli(RUN, { cwd, env })).stderr).toContain('typo.conf');
    server.shell('rm host/etc/conf.d/typo.conf');
    await succeed(...RUN);
    expect(server.sql(state)).toBe('81|160|on');
    const kept = server.shell(`cd host; find . -name '*.before-restore-*' ! -empty | sort`);
    expect(kept.match(/(?<=^\.\/)\w+/gm)).toEqual(['data', 'etc', 'space', 'wal']);

    await succeed(...RUN, '--set', '1');
    expect(server.sql(state)).toBe('2|150|on');

    await expect(findPgCtl(async (script) => server.shell(script), 'main', '10')).rejects.toThrow(
      /only with PostgreSQL 10, but its server has \d/,
    );
  });
};

const TITLE = 'a lost server with Debian’s layout and an encrypted pgBackRest repository';
if (hasBackrest || process.env['CI'] !== undefined) describeWithPostgres(TITLE, suite);
else describe.skip(`${TITLE} (it is not installed)`, suite);
