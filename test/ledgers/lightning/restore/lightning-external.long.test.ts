import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { startThrowawayPostgres, type ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { deriveNodeId } from '#protocols/lightning/secret.ts';
import { createTempFolder } from '#test/support/chain/geth.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { startLightningRpc } from '#test/support/lightning/lightning-rpc.ts';
import { CHANNELS, writeWalletFile } from '#test/support/lightning/wallet-file.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';

const SECRET = randomBytes(32);
const ID = deriveNodeId(SECRET) ?? '';

const writeWallet = (file: string, index: number, id = ID) => writeWalletFile(file, index, id);

interface NodeOptions {
  readonly prepare?: (folder: string) => void;
  readonly isOnCommandLine?: boolean;
  /** For each backup, whether lightningd answers the question about its plugins. */
  readonly backups?: readonly ('answered' | 'unanswered')[];
}

/** Backs up a node with this `wallet`, and then loses its folder. */
async function loseNode(
  cwd: string,
  wallet: string,
  { prepare, isOnCommandLine = false, backups = ['answered'] }: NodeOptions = {},
) {
  await using node = await startLightningRpc({
    getinfo: { result: { id: ID, version: 'v26.06' } },
    getemergencyrecoverdata: { result: { filedata: '0a'.repeat(200), backed_up_channel_ids: ['a'] } },
    listconfigs: {
      result: { configs: { wallet: { value_str: wallet, ...(isOnCommandLine && { source: 'cmdline' }) } } },
    },
    plugin: { result: { plugins: [] } },
  });
  writeFileSync(join(node.folder, 'hsm_secret'), SECRET);
  if (!isOnCommandLine) writeFileSync(join(node.folder, 'config'), `wallet=${wallet}\n`);
  prepare?.(node.folder);
  const { identity, recipient } = await generateAgeIdentity();
  writeFileSync(join(cwd, 'identity.txt'), identity, { mode: 0o600 });
  await generateSigningKeyFile(join(cwd, 'key.pem'));
  const configure = (folder: string) =>
    writeFileSync(
      join(cwd, 'ledgerhold.yaml'),
      JSON.stringify({
        network: 'lab',
        vault: { folder: './vault' },
        encryption: { recipients: [recipient] },
        signing: { keyFile: './key.pem' },
        nodes: [{ name: 'shop', protocol: 'lightning', folder }],
      }),
    );
  const json = async (...args: string[]): Promise<unknown> =>
    JSON.parse((await runCli([...args, '--json'], { cwd })).stdout);
  configure(node.folder);
  for (const backup of backups) {
    if (backup === 'unanswered')
      node.answers['plugin'] = { error: { code: -5, message: 'lightningd is shutting down' } };
    expect(await json('backup')).toMatchObject({ code: 'SEALED' });
  }
  const status = await json('status');
  const folder = join(cwd, 'new/regtest');
  configure(folder);
  return {
    status,
    json,
    path: (name: string) => join(folder, name),
    run: (...args: string[]) => json('restore', 'run', '--identity', 'identity.txt', '--fenced', ...args),
  };
}

const waitsAt = (id: string, detail = /./) => ({ step: { id, detail: expect.stringMatching(detail) } });

test('neither the config nor the secret is restored before the copy of a SQLite wallet is in the database’s place', async () => {
  await using temp = await createTempFolder();
  const copy = join(temp.path, 'copy.sqlite3');
  const { run, path, json } = await loseNode(temp.path, `sqlite3://main.sqlite3:${copy}`, {
    prepare: (folder) => writeWallet(join(folder, 'main.sqlite3'), 57),
  });
  const expectRefusal = async (why: RegExp) => {
    expect(await run('--done', 'database')).toMatchObject(waitsAt('database', why));
    expect(['config', 'hsm_secret'].filter((name) => existsSync(path(name)))).toEqual([]);
  };
  await expectRefusal(/missing or empty/);
  writeWallet(copy, 56);
  await expectRefusal(/56\/56 instead of 57\/57/);
  writeWallet(copy, 60, `02${'ab'.repeat(32)}`);
  await expectRefusal(/another node/);
  writeWallet(copy, 60);
  mkdirSync(path('.'), { recursive: true });
  writeWallet(path('main.sqlite3'), 58);
  await expectRefusal(/would overwrite/);
  writeFileSync(path('main.sqlite3'), randomBytes(4096));
  await expectRefusal(/cannot be compared/);
  renameSync(path('main.sqlite3'), path('kept'));
  {
    using withoutTables = new DatabaseSync(path('main.sqlite3'));
    withoutTables.exec('PRAGMA user_version = 1');
  }
  expect(await run()).toMatchObject(waitsAt('database', /Go on only if/));
  expect(await run('--done', 'database')).toMatchObject(waitsAt('start-shop'));
  expect(readFileSync(path('main.sqlite3'))).toEqual(readFileSync(copy));
  expect(readFileSync(path('hsm_secret'))).toEqual(SECRET);
  expect(await json('restore', 'test', '--identity', 'identity.txt')).toMatchObject({ ok: true });
  rmSync(path('main.sqlite3'));
  expect(await run()).toMatchObject({ code: 'CONDITION_FAILED' });
});

test.each<[string, NodeOptions]>([
  ['its config', { backups: ['unanswered'] }],
  ['the previous backup', { backups: ['answered', 'unanswered'], isOnCommandLine: true }],
])('a backup that lightningd does not answer learns of the copy from %s', async (_, options) => {
  await using temp = await createTempFolder();
  const { run, path } = await loseNode(temp.path, `sqlite3://main.sqlite3:${temp.path}/copy.sqlite3`, options);
  expect(await run('--done', 'database')).toMatchObject(waitsAt('database', /its copy .* missing or empty/));
  expect(existsSync(path('hsm_secret'))).toBe(false);
});

test('if the wallet has stayed hidden from the backup, the recovery waits until a config names it', async () => {
  await using temp = await createTempFolder();
  const { run, path } = await loseNode(temp.path, '...', { isOnCommandLine: true });
  expect(await run()).toMatchObject(waitsAt('database', /no config that names the database/));
  expect(existsSync(path('hsm_secret'))).toBe(false);

  writeWallet(join(temp.path, 'copy.sqlite3'), 60);
  mkdirSync(path('.'), { recursive: true });
  writeFileSync(path('config'), `wallet=sqlite3://main.sqlite3:${temp.path}/copy.sqlite3\n`);
  expect(await run('--done', 'database')).toMatchObject(waitsAt('start-shop'));
  expect(readFileSync(path('main.sqlite3'))).toEqual(readFileSync(join(temp.path, 'copy.sqlite3')));
  expect(readFileSync(path('ledgerhold-start.sh'), 'utf8')).not.toContain('--wallet');
});

describeWithPostgres('a Lightning wallet on PostgreSQL', () => {
  let server: ThrowawayPostgres;
  const execute = async (sql: string) => {
    await using session = await openSession(parseConnection({ url: server.url('postgres') }), { environment: {} });
    await session.run(sql);
  };
  const getWallet = () => `postgres://host=127.0.0.1 port=${server.port} user=postgres password=${server.password}`;
  beforeAll(async () => {
    server = await startThrowawayPostgres();
    await execute(`${CHANNELS}; INSERT INTO channels VALUES (1, 57, 57);
      CREATE TABLE vars (name text, blobval bytea); INSERT INTO vars VALUES ('node_id', '\\x${ID}')`);
  });
  afterAll(() => server.stop());

  test('is asked for its standby with its own login, and gets its secret only once it is not too old', async () => {
    await using temp = await createTempFolder();
    const { run, path, status } = await loseNode(temp.path, getWallet());
    expect(status).toMatchObject({
      assessment: {
        recovery: [{ restorable: 'no', reason: expect.stringMatching(/synchronous_standby_names is empty/) }],
      },
    });
    expect(JSON.stringify(status)).not.toContain(server.password);
    await execute('UPDATE channels SET next_index_remote = 56');
    expect(await run('--done', 'database')).toMatchObject(waitsAt('database', /57\/56 instead of 57\/57/));
    expect([existsSync(path('config')), existsSync(path('hsm_secret'))]).toEqual([true, false]);
    await execute('UPDATE channels SET next_index_remote = 57');
    expect(await run('--done', 'database')).toMatchObject(waitsAt('start-shop'));
  });

  test('is checked and started at the address in the config, if that replaces the old command line’s', async () => {
    await using temp = await createTempFolder();
    const { run, path } = await loseNode(temp.path, getWallet(), { isOnCommandLine: true });
    expect(await run()).toMatchObject(waitsAt('database', /Go on only if/));
    expect(readFileSync(path('ledgerhold-start.sh'), 'utf8')).toContain('--wallet');
    writeFileSync(path('config'), `wallet=${getWallet()} options='-c search_path=moved'\n`);
    expect(await run('--done', 'database')).toMatchObject(waitsAt('database', /missing or empty/));
    await execute(
      'CREATE SCHEMA moved; CREATE TABLE moved.vars AS TABLE vars; CREATE TABLE moved.channels AS TABLE channels',
    );
    expect(await run('--done', 'database')).toMatchObject(waitsAt('start-shop'));
    expect(readFileSync(path('ledgerhold-start.sh'), 'utf8')).not.toContain('--wallet');
  });

  test.each([false, true])(
    'is left out of the config to close the channels (config in place: %s)',
    async (isInPlace) => {
      await using temp = await createTempFolder();
      const { run, path } = await loseNode(temp.path, getWallet());
      mkdirSync(path('.'), { recursive: true });
      if (isInPlace) writeFileSync(path('config'), `wallet=${getWallet()}\n`);
      expect(await run('--accept', 'close-channels')).toMatchObject(waitsAt('start-shop'));
      expect(readFileSync(path('config'), 'utf8')).toMatch(/^# wallet=/);
    },
  );
});

test('`lightning setup` refuses a running node on PostgreSQL before it stops it or writes a file', async () => {
  const wallet = { value_str: 'postgres://host=/no-such-folder' };
  await using node = await startLightningRpc({ listconfigs: { result: { configs: { wallet } } } });
  const args = ['--', `--lightning-dir=${dirname(node.folder)}`, `--network=${basename(node.folder)}`];
  const { stderr } = await runCli(['lightning', 'setup', '--install', '--stop', ...args], { cwd: node.folder });
  expect(stderr).toContain('PostgreSQL');
  expect(readdirSync(node.folder)).toEqual(['lightning-rpc']);
});
