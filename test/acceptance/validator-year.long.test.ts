import { execFileSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { APP_DATABASE, PARTICIPANT_DATABASE } from '#cli/demo/network/engines.ts';
import { listenOnLoopback, sendJson } from '#cli/demo/network/loopback-server.ts';
import { startValidatorEndpoint } from '#cli/demo/network/validator-endpoint.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { createTempFolder } from '../support/chain/geth.ts';
import { runCli } from '../support/cli/cli.ts';
import { startTestPostgres } from '../support/postgres/test-server.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { type Operator, recover } from '../support/restore/recover.ts';
import { connectPostgres, startPostgresDemoNetwork } from '../support/sets/demo-network.ts';
import { FAULTS } from '../support/sets/endpoint-faults.ts';

const KEYS = 'wallet_gateway_signing_store';
const IDENTITY = ['--identity', 'identity.txt'];

describeWithPostgres('a year of a validator with other apps', () => {
  const stack = new AsyncDisposableStack();
  let server: ThrowawayPostgres;
  let cwd = '';
  let addresses: string[];
  const sql = (database: string, input: string): string =>
    String(
      execFileSync(join(server.tools, 'psql'), ['-XqAt', '-vON_ERROR_STOP=1', server.url(database)], { input }),
    ).trim();
  const inParticipant = (input: string) => sql(PARTICIPANT_DATABASE, `SET search_path = participant; ${input}`);
  const run = async (...args: string[]) => {
    const { exit, stdout, stderr } = await runCli(args, { cwd });
    return { exit, text: stdout + stderr };
  };
  const succeed = async (...args: string[]): Promise<string> => {
    const { exit, text } = await run(...args);
    if (exit !== 0) throw new Error(`${args.join(' ')} exited with ${exit}: ${text}`);
    return text;
  };
  const editConfig = async (from: string | RegExp, to: string): Promise<void> => {
    const file = join(cwd, 'ledgerhold.yaml');
    await writeFile(file, (await readFile(file, 'utf8')).replaceAll(from, to));
  };
  const addToNode = (line: string) => editConfig('    components:', `    ${line}\n    components:`);
  const createOperator = (node: AsyncDisposableStack): Operator => ({
    'version-validator-1': () => {},
    'additions-validator-1': () => {},
    'start-validator-1': async () => {
      for (const name of [PARTICIPANT_DATABASE, APP_DATABASE])
        node.adopt(await connectPostgres(server.url(name)), (each) => each.end());
      inParticipant('UPDATE lapi_parameters SET ledger_end = ledger_end + 9');
    },
  });
  const followManual = async (heading: string, block = 0): Promise<void> => {
    const page = await readFile('docs/protocols/splice.md', 'utf8');
    const commands = page
      .split(`## ${heading}\n`)[1]
      ?.split('```')
      [2 * block + 1]?.match(/(?<=^\$ ledgerhold ).*/gm);
    if (!commands) throw new Error(`the manual has no commands under ${heading}`);
    await using node = new AsyncDisposableStack();
    const operator = createOperator(node);
    for (const args of commands.map((command) => command.split(' ')))
      await (args[1] === 'run' ? recover((all) => runCli(all, { cwd }), args.slice(2), operator) : succeed(...args));
  };

  beforeAll(async () => {
    const network = stack.adopt(await startPostgresDemoNetwork(), (each) => each.stop());
    await network.halt();
    server = network.server;
    const accepts = (token: string) =>
      String(Buffer.from(token.split('.')[1] ?? '', 'base64url')).includes('https://validator.example.com');
    const api = stack.adopt(await startValidatorEndpoint({ participant: network.who, accepts }), (each) => each.stop());
    api.fail(FAULTS.withheld);
    for (const name of ['pqs', KEYS, 'backend', 'grafana']) sql('postgres', `CREATE DATABASE ${name}`);
    sql('pqs', 'CREATE TABLE __watermark AS SELECT 1::bigint AS "offset"');
    sql(KEYS, `CREATE TABLE signing_keys AS SELECT 'first' AS id`);
    cwd = stack.use(await createTempFolder()).path;
    addresses = [server.url('postgres'), server.url('backend'), api.url];
  });
  afterAll(() => stack.disposeAsync());

  test('its apps are backed up and restored, through an upgrade, a move, a missed upgrade and a reset', async () => {
    await setUp();
    await rollBackUpgrade();
    await moveToAnotherServer();
    await missSynchronizerUpgrade();
    await resetNetwork();
  });

  async function setUp(): Promise<void> {
    const init = await succeed('init', ...addresses);
    expect(init).toContain('will not be backed up: grafana.');
    expect(init).toContain('does not export its keys');
    expect((await run('doctor')).text).toMatch(/not in the config: grafana$/m);
    await addToNode('ignoreDatabases: [grafana]');
  }

  async function rollBackUpgrade(): Promise<void> {
    await followManual('Upgrade, and roll back');
    expect((await succeed('verify', ...IDENTITY)).match(/\S+(?= has no ledger offset)/g)?.sort()).toEqual([
      'backend',
      'gateway-signing',
    ]);
    await succeed('restore', 'test', ...IDENTITY);
    sql(KEYS, 'ALTER TABLE signing_keys ADD migrated int DEFAULT 1');
    inParticipant('UPDATE lapi_parameters SET ledger_end = ledger_end + 5');
    expect(await succeed('backup')).toContain('by the order of capture only');
    sql('pqs', 'UPDATE __watermark SET "offset" = 1e9');
    expect(await run('backup')).toMatchObject({ exit: 1, text: expect.stringMatching(/pqs .*ahead of/) });
    await followManual('Upgrade, and roll back', 1);
    expect([sql(KEYS, 'TABLE signing_keys'), sql('pqs', 'TABLE __watermark')]).toEqual(['first', '1']);
    expect((await run('doctor')).text).not.toContain('not in the config');
  }

  async function moveToAnotherServer(): Promise<void> {
    sql(KEYS, `UPDATE signing_keys SET id = 'last'`);
    await followManual('Move to another server');
    const old = server;
    server = stack.adopt(await startTestPostgres({}), (each) => each.stop());
    await writeFile(join(cwd, 'password'), server.password, { mode: 0o600 });
    await editConfig(`:${old.port}/`, `:${server.port}/`);
    await editConfig(/ledgerhold-secrets\/\S+/g, 'password');
    await followManual('Move to another server', 1);
    expect(sql(KEYS, 'TABLE signing_keys')).toBe('last');
  }

  async function missSynchronizerUpgrade(): Promise<void> {
    const domainId = inParticipant('SELECT string FROM common_static_strings').replace(/::\d+-\d+$/, '');
    const answer = {
      serial: 9,
      domainSequencers: [{ domainId, sequencers: [{ migrationId: -1, synchronizerSerial: 9 }] }],
    };
    const scan = stack.adopt(await listenOnLoopback((_, response) => sendJson(response, 200, answer)), (each) =>
      each.stop(),
    );
    await addToNode(`scan: ${scan.origin}`);
    const stalledAt = Date.now() - 10 * 3_600_000;
    inParticipant(`CREATE TABLE lapi_ledger_end_synchronizer_index AS SELECT ${stalledAt}000 AS record_time`);
    await succeed('backup');
    const { exit, text } = await run('status', '--check');
    expect(exit).not.toBe(0);
    expect(text).toContain('participant stands still');
    expect(text).toContain('had not followed a synchronizer upgrade');
    expect(text).toContain(`catch up until ${new Date(stalledAt + 30 * 86_400_000).toISOString().slice(0, 16)}`);

    await editConfig(/ +scan: .*\n/g, '');
    inParticipant(`UPDATE common_static_strings SET string = '${domainId}::35-9';
      UPDATE lapi_ledger_end_synchronizer_index SET record_time = ${Date.now()}000`);
    expect((await run('status', '--check')).text).toContain('from before the upgrade');
    await followManual('A synchronizer upgrade');
    expect((await run('status', '--check')).text).not.toMatch(/upgrade|stands still/);
  }

  async function resetNetwork(): Promise<void> {
    const namespace = `1220${'ab'.repeat(32)}`;
    inParticipant(`UPDATE common_node_id SET identifier = 'new', namespace = '${namespace}';
      UPDATE lapi_parameters SET participant_id = 'new::${namespace}', ledger_end = 1`);
    sql(
      APP_DATABASE,
      `SET search_path = validator; UPDATE store_descriptors SET descriptor = to_jsonb(id);
      UPDATE update_history_descriptors SET participant_id = 'new::${namespace}';
      UPDATE store_last_ingested_offsets SET last_ingested_offset = lpad('1', 18, '0')`,
    );
    expect(await run('backup')).toMatchObject({ exit: 1, text: expect.stringContaining('--reason config-change') });
    await editConfig(/ +participant: PAR.*\n/g, '');
    await followManual('A network reset');
    await succeed('backup');
    expect((await runCli(['status', '--json'], { cwd })).json()).toMatchObject({
      assessment: { recovery: [{ restorable: 'yes', backup: 'validator-1/9' }] },
    });
  }
});
