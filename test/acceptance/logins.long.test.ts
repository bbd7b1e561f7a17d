import { randomUUID } from 'node:crypto';
import { chmod, chown, readFile, rename, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { generate } from 'selfsigned';
import { type CliFixture, runJson, startCliFixture } from '../support/cli/fixture.ts';
import { handOverToManagedRole, queryOnce } from '../support/postgres/managed.ts';
import { describeWithPostgres } from '../support/postgres.ts';

const IDENTITY = ['--identity', 'identity.txt'];

describeWithPostgres('a node whose database has no superuser and no fixed password', () => {
  let fixture: CliFixture;
  const query = (sql: string, url = fixture.network.server.url('postgres')) => queryOnce(url, sql);
  const demand = async (rule: string) => {
    const [{ hba_file: file }] = await query('SHOW hba_file');
    const others = (await readFile(file, 'utf8')).replace(/^.* ledger .*\n/gm, '');
    await writeFile(file, `${rule}\nhost all ledger all reject\n${others}`);
    await query('SELECT pg_reload_conf()');
  };
  const configure = (login: string, hosts = `127.0.0.1:${fixture.network.server.port}`) =>
    fixture.config(
      'ledgerhold.yaml',
      `${fixture.yaml}    deployment: { commands: { stop: 'true', start: 'true' } }\n`.replace(
        /url: \{ env: (\w+_DB_URL) \}/g,
        (_, name: string) => {
          return `url: 'postgres://ledger@${hosts}${new URL(fixture.env[name] ?? '').pathname}', ${login}`;
        },
      ),
    );
  const expectToComeBack = async () => {
    const recover = ['restore', 'run', ...IDENTITY, '--fenced', '--done', 'additions-validator-1'];
    for (const command of [['backup'], ['restore', 'test', ...IDENTITY]])
      expect((await fixture.run(command)).json).toEqual(expect.objectContaining({ ok: true }));
    await query('CREATE TABLE public.later ()', fixture.network.participantUrl);
    let started: Promise<void> | undefined;
    const onStderr = (text: string) =>
      void (/→ .*Start validator-1/.test(text) && (started ??= fixture.network.resume()));
    const options = { cwd: fixture.folder, env: { ...process.env, ...fixture.env }, onStderr };
    expect((await runJson(recover, options)).json).toMatchObject({ code: 'RECOVERED' });
    await started;
    expect(await query("SELECT to_regclass('public.later') AS later", fixture.network.participantUrl)).toEqual([
      { later: null },
    ]);
  };

  beforeEach(async () => {
    fixture = await startCliFixture();
    const { network } = fixture;
    await network.halt();
    await handOverToManagedRole(network);
    const pems = await generate([{ name: 'commonName', value: 'ledger' }], {
      keyType: 'ec',
      algorithm: 'sha256',
      extensions: [{ name: 'subjectAltName', altNames: [{ type: 7, ip: '127.0.0.1' }] }],
    });
    const [{ data_directory: data }] = await query('SHOW data_directory');
    const { uid, gid } = await stat(data);
    for (const [kind, text] of Object.entries({ crt: pems.cert, key: pems.private })) {
      await writeFile(join(fixture.folder, `client.${kind}`), text, { mode: 0o600 });
      await writeFile(join(data, `server.${kind}`), text, { mode: 0o600 });
      await chown(join(data, `server.${kind}`), uid, gid);
    }
    await query("ALTER SYSTEM SET ssl_ca_file = 'server.crt'");
    await query('ALTER SYSTEM SET ssl = on');
  });
  afterEach(() => fixture.stop());

  test('with a client certificate, it is backed up, tested and recovered', async () => {
    await demand('hostssl all ledger all cert');
    await configure('sslRootCert: ./client.crt');
    expect((await fixture.run(['backup'])).json.error?.remedy).toContain('sslCert');
    await configure('sslRootCert: ./client.crt, sslCert: ./client.crt, sslKey: ./client.key');
    await chmod(join(fixture.folder, 'client.key'), 0o644);
    for (const command of ['doctor', 'backup'])
      expect((await fixture.run([command])).stdout).toContain('Give `sslKey` the mode 0600');
    await chmod(join(fixture.folder, 'client.key'), 0o600);
    expect((await fixture.run(['doctor'])).stdout).toContain('dumped by pg_dump');
    await expectToComeBack();
  });

  test('with a password that changes every 3 seconds, and a dead first host, it is backed up, tested and recovered', async () => {
    await demand('host all ledger all scram-sha-256');
    await configure('password: { command: cat token }', `127.0.0.1:1,127.0.0.1:${fixture.network.server.port}`);
    const rotate = async () => {
      const token = `token-${randomUUID()}`;
      await query(`ALTER ROLE ledger PASSWORD '${token}'`);
      await writeFile(join(fixture.folder, 'token.new'), `${token}\n`);
      await rename(join(fixture.folder, 'token.new'), join(fixture.folder, 'token'));
    };
    await rotate();
    const done = new AbortController();
    const rotations = (async () => {
      while (!done.signal.aborted) await setTimeout(3000).then(rotate);
    })();
    try {
      await expectToComeBack();
    } finally {
      done.abort();
      await rotations;
    }
  });
});
