import { spawn } from 'node:child_process';
import { mkdir, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { APP_DATABASE, PARTICIPANT_DATABASE } from '#cli/demo/network/engines.ts';
import { startValidatorEndpoint } from '#cli/demo/network/validator-endpoint.ts';
import { findDatabases } from '#ledgers/canton/setup/databases.ts';
import {
  createTempFolder,
  describeWithGeth,
  dumpGenesis,
  sendTransactions,
  startDevGeth,
} from '../../support/chain/geth.ts';
import { PROGRAM, waitForResult } from '../../support/cli/fixture.ts';
import { createTestContext } from '../../support/context.ts';
import { startTestPostgres } from '../../support/postgres/test-server.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { SCHEMA, startToySynchronizer } from '../../support/restore/toy-synchronizer.ts';
import { connectPostgres, startPostgresDemoNetwork } from '../../support/sets/demo-network.ts';

const start = (cwd: string, args: string[], env = {}) =>
  spawn(process.execPath, [PROGRAM, ...args], { cwd, env: { ...process.env, ...env } });
const run = (...args: Parameters<typeof start>) => waitForResult(start(...args));

/** Resolves to the log. */
async function serveUntil(line: RegExp, cwd: string, env: object): Promise<string> {
  const serve = start(cwd, ['serve'], env);
  const ended = waitForResult(serve);
  let log = '';
  serve.stderr.on('data', (text: string) => {
    log += text;
    if (line.test(log) && !serve.killed) serve.kill();
  });
  return (await ended).stderr;
}

/** Resolves to the output of `init`, and the config. */
async function expectProtected(cwd: string, args: string[], env = {}): Promise<string> {
  const init = await run(cwd, ['init', ...args], env);
  expect(init).toMatchObject({ status: 0, stdout: expect.stringContaining('systemctl enable') });
  const log = await serveUntil(/restore test.*passed|_FAILED raised/, cwd, env);
  expect(log).toMatch(/restore test.*passed/);
  expect(log).not.toContain(' raised');
  const config = join(cwd, 'ledgerhold.yaml');
  const [, unread] = /cannot read will not be backed up: (.*)\./.exec(init.stderr) ?? [];
  if (unread !== undefined)
    await writeFile(
      config,
      (await readFile(config, 'utf8')).replace('    components:', `    ignoreDatabases: [${unread}]\n$&`),
    );
  const { findings } = JSON.parse((await run(cwd, ['doctor', '--json'], env)).stdout);
  expect(
    findings.filter(
      ({ level, check }: Record<string, string>) => level !== 'ok' && check !== 'machine' && check !== 'notify',
    ),
  ).toMatchObject([{ problem: 'SCHEDULER_STOPPED', level: 'warn' }]);
  const warnings = findings.filter(({ level }: Record<string, string>) => level !== 'ok');
  for (const { text } of warnings)
    expect(text).toMatch(
      /is on the node’s own host|is stored next to the backups|auth: unsafe|dead man|has not been running/,
    );
  return init.stdout + init.stderr + (await readFile(join(cwd, 'ledgerhold.yaml'), 'utf8'));
}

describeWithPostgres('init with an address', () => {
  test('init sets up a Canton participant, but writes nothing after a wrong address or password', async () => {
    await using stack = new AsyncDisposableStack();
    const canton = stack.adopt(await startToySynchronizer({ fsync: 'on', full_page_writes: 'on' }), (each) =>
      each.end(),
    );
    canton.start();
    await canton.oneEvent();
    await canton.stop();
    await using folder = await createTempFolder();
    const url = canton.url('participant');
    const owner = await connectPostgres(url);
    await owner.query('ALTER TABLE lapi_parameters ADD participant_pruned_up_to_inclusive bigint');
    await owner.end();
    const { password } = new URL(url);
    for (const wrong of [url.replace(password, 'wrong-one'), `${url}-typo`, url.replace('postgres://', '')]) {
      const { status, stderr } = await run(folder.path, ['init', wrong]);
      expect([status, stderr.includes(password), stderr.includes('wrong-one')]).toEqual([2, false, false]);
    }
    expect(await run(folder.path, ['init', url, '--vault', '.'])).toMatchObject({
      status: 2,
      stderr: expect.stringContaining('inside the vault'),
    });
    expect(await readdir(folder.path)).toEqual([]);
    const text = await expectProtected(folder.path, [url.replace(`:${password}`, '')], { PGPASSWORD: password });
    expect(text).toContain('Canton participant');
    expect(text).not.toContain(password);
    expect(await run(folder.path, ['init', url])).toMatchObject({ status: 2 });
    await rm(join(folder.path, 'ledgerhold.yaml'));
    const admin = await connectPostgres(url);
    await admin.query(`CREATE ROLE plain LOGIN PASSWORD '${password}'`);
    const plain = url.replace(/\/\/\w+:/, '//plain:').replace(/\/\w+$/, '');
    expect((await run(folder.path, ['init', plain])).stderr).toContain('that plain can read');
    await admin.query('GRANT pg_read_all_data TO plain');
    await admin.end();
    const { stderr } = await run(folder.path, ['init', plain, '--vault', 'other']);
    expect(stderr).toContain('ledgerhold.service was left as it is');
  });

  test('`init` reports missing database grants, and asks again for a mistyped password', async () => {
    await using stack = new AsyncDisposableStack();
    const server = stack.adopt(await startTestPostgres({}), (each) => each.stop());
    const connect = async (name: string) => stack.adopt(await connectPostgres(server.url(name)), (each) => each.end());
    await (await connect('postgres')).query('CREATE DATABASE node');
    const admin = await connect('node');
    await admin.query(`${SCHEMA.participant} CREATE ROLE reader LOGIN PASSWORD 'right';
      REVOKE CONNECT ON DATABASE postgres FROM PUBLIC`);
    const { port } = new URL(server.url('node'));
    const answers = ['wrong', 'right'];
    const ctx = { ...createTestContext({ cwd: '/', env: {} }), ask: async () => answers.shift() ?? '' };
    const address = `postgres://reader:right@127.0.0.1:${port}`;
    const find = (...addresses: string[]) => findDatabases(ctx, addresses, undefined);

    await expect(find(address)).rejects.toMatchObject({ remedy: expect.stringContaining('Name the node’s database') });
    const grant = { remedy: expect.stringContaining('GRANT pg_read_all_data TO "reader";') };
    await expect(find(`${address}/node`)).rejects.toMatchObject(grant);
    await admin.query('GRANT SELECT ON ALL TABLES IN SCHEMA public TO reader; CREATE TABLE added (id int)');
    await expect(find(`${address}/node`)).rejects.toThrow('reader may not read public.added in the database node');
    await admin.query('GRANT pg_read_all_data TO reader');
    expect(await find(`postgres://reader@localhost:${port}/node`, `${address}/node`)).toHaveLength(1);
    expect(answers).toEqual([]);

    const second = SCHEMA.participant.replaceAll("'par", "'second");
    await admin.query(`CREATE SCHEMA other; SET search_path = other; ${second}`);
    await expect(find(`${address}/node`)).rejects.toThrow('has several nodes, in the schemas other, public');
  });

  test('if the database user lacks CREATEDB, `init` still works and `doctor` prints the SQL to grant it', async () => {
    await using stack = new AsyncDisposableStack();
    const network = stack.adopt(await startPostgresDemoNetwork(), (each) => each.stop());
    const admin = stack.adopt(await connectPostgres(network.participantUrl), (each) => each.end());
    await admin.query(`CREATE ROLE node LOGIN PASSWORD '${network.server.password}' IN ROLE pg_read_all_data`);
    await admin.query(`ALTER DATABASE "${PARTICIPANT_DATABASE}" OWNER TO node`);
    await admin.query(`REVOKE CONNECT ON DATABASE "${APP_DATABASE}" FROM PUBLIC`);
    await using folder = await createTempFolder();
    const text = await expectProtected(folder.path, [network.participantUrl.replace(/\/\/\w+:/, '//node:')]);
    expect(text).toContain(`Databases that node cannot read will not be backed up: ${APP_DATABASE}.`);
    expect((await run(folder.path, ['doctor'])).stdout).toMatch(/^note .*\n.* ALTER ROLE "node" CREATEDB;$/m);
  });

  test('init sets up backups for a Splice validator, given only its participant’s database and its API', async () => {
    await using stack = new AsyncDisposableStack();
    const network = stack.adopt(await startPostgresDemoNetwork(), (each) => each.stop());
    const api = stack.adopt(await startValidatorEndpoint({ participant: network.who, accepts: () => true }), (each) =>
      each.stop(),
    );
    await using folder = await createTempFolder();
    expect(await expectProtected(folder.path, [network.participantUrl, api.url])).toContain('validator-app:');
    for (const command of ['backup', 'serve --once', 'verify', 'restore test --identity identity.txt', 'status']) {
      const { status, stdout, stderr } = await run(folder.path, command.split(' '));
      // Only a slow machine reports progress.
      const lines = `${stderr}${stdout}`
        .split('\n')
        .filter((line) => line !== '' && !/in progress|, [\d.]+ .?B stored/.test(line));
      // Nothing is scheduled here, so `status` adds a warning and its remedy. It also notes the missing second vault.
      const limit = command === 'status' ? 8 : 5;
      const tooLong = lines.length > limit ? lines : [];
      expect({ command, status, tooLong }).toEqual({ command, status: 0, tooLong: [] });
    }
  });
});

describeWithGeth('1.17.8', 'init with an address', (binary) => {
  test('`init` refuses a bad genesis file, and with a good one writes a working backup config for Geth', async () => {
    await using data = await createTempFolder();
    await using folder = await createTempFolder();
    await using stack = new AsyncDisposableStack();
    const first = stack.adopt(await startDevGeth(binary, data.path), (each) => each.stop());
    await first.stop();
    await writeFile(join(folder.path, 'genesis.json'), await dumpGenesis(binary, data.path));
    const node = stack.adopt(await startDevGeth(binary, data.path), (each) => each.stop());
    await sendTransactions(node, 2);
    await mkdir(join(data.path, 'bin'));
    await symlink(binary, join(data.path, 'bin/geth'));
    const env = { PATH: `${join(data.path, 'bin')}:${process.env['PATH']}` };
    await writeFile(join(data.path, 'comma.json'), '{\n  "config": {},\n}');
    expect(await run(folder.path, ['init', node.url, '--genesis', join(data.path, 'comma.json')], env)).toMatchObject({
      status: 2,
      stderr: expect.stringContaining('is not valid JSON: line 3'),
    });
    await writeFile(join(data.path, 'rules.json'), '{ "config": {} }');
    expect(await run(folder.path, ['init', node.url, '--genesis', join(data.path, 'rules.json')], env)).toMatchObject({
      status: 2,
      stderr: expect.stringContaining('it has no `gasLimit`'),
    });
    expect(await expectProtected(folder.path, [node.url], env)).toContain('client: geth');
  });
});
