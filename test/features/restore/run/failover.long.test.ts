import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { startThrowawayPostgres, type ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { REPLICATION_SETTINGS, type StandbyServer, startStandby } from '#test/support/postgres/standby.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { formatToyNodeCommands } from '#test/support/restore/toy-node.ts';
import { SCHEMA } from '#test/support/restore/toy-synchronizer.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';

const EVENT = `INSERT INTO common_sequenced_events VALUES (1, extract(epoch FROM now()) * 1e6); UPDATE lapi_ledger_end_synchronizer_index SET record_time = extract(epoch FROM now()) * 1e6`;

async function query(url: string, sql: string): Promise<unknown[]> {
  const client = await connectPostgres(url);
  try {
    return (await client.query(sql)).rows;
  } finally {
    await client.end();
  }
}

describeWithPostgres('`restore run` with the plan of a failover', () => {
  let primary: ThrowawayPostgres;
  let standby: StandbyServer;
  let cwd = '';
  let env = process.env;

  const cli = async (line: string) => (await runCli([...line.split(' '), '--json'], { cwd, env })).json();
  const run = (args: string) => cli(`restore run ${args} --fenced`);
  const plan = (file: string) =>
    pollUntilDefined(async () => (await cli(`restore failover --out ${file}`))['file'] ?? undefined, 'a plan');
  const isStandby = async () => (await query(standby.url('bank'), 'SELECT WHERE pg_is_in_recovery()')).length > 0;
  const withStandby = (superuser?: object) => ({
    postgres: { url: { env: 'OLD' }, superuser },
    replication: { standby: { url: { env: 'MONITOR' } } },
  });
  function configure(participant: object, people = 1): Promise<void> {
    const commands = formatToyNodeCommands(standby.url('bank'), EVENT, join(primary.tools, 'psql'));
    const nodes = [{ name: 'bank', protocol: 'canton', components: { participant }, deployment: { commands } }];
    const usual = { network: 'acme', vault: { folder: 'vault' }, encryption: 'none', signing: { keyFile: 'key.pem' } };
    return writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify({ ...usual, restore: { people }, nodes }));
  }

  beforeAll(async () => {
    primary = await startThrowawayPostgres({ settings: REPLICATION_SETTINGS });
    await query(primary.url('postgres'), 'CREATE DATABASE bank');
    const monitor = `CREATE ROLE monitor LOGIN PASSWORD '${primary.password}' IN ROLE pg_read_all_data, pg_monitor`;
    await query(primary.url('bank'), `${SCHEMA.participant} ${EVENT}; ${monitor}`);
    standby = await startStandby(primary, 'second');
    await query(standby.url('bank'), `ALTER SYSTEM SET synchronous_standby_names = 'second'`);
    await query(standby.url('bank'), 'SELECT pg_reload_conf()');
    const NEW = standby.url('bank');
    env = { ...env, OLD: primary.url('bank'), NEW, MONITOR: NEW.replace('//postgres:', '//monitor:') };
    cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-failover-'));
    await generateSigningKeyFile(join(cwd, 'key.pem'));
    await configure(withStandby({ env: 'OLD' }));
    expect(await cli('backup')).not.toHaveProperty('error');
  });
  afterAll(async () => {
    await standby.stop();
    await primary.stop();
    await rm(cwd, { recursive: true });
  });

  test('promotes nothing in a dry run, while the old server is in use, or by a plan from before its last event', async () => {
    await plan('old.json');
    expect(await run('old.json --dry-run')).toMatchObject({ ok: true, code: 'CHECKED' });
    const node = await connectPostgres(primary.url('bank'));
    await node.query(EVENT);
    const beside = await run('old.json');
    await node.end();
    expect(beside).toMatchObject({ code: 'OLD_SERVER_ACTIVE' });
    await plan('newer.json');
    expect(await run('old.json')).toMatchObject({ error: { message: expect.stringContaining('changed since') } });
    expect(await isStandby()).toBe(true);
  });

  test('promotes if it may, starts no node beside an old copy, and ends with a backup of the new server', async () => {
    await plan('plan.json');
    await configure(withStandby());
    expect(await run('plan.json --done promote')).toMatchObject({ step: { id: 'promote', by: 'person' } });
    await configure(withStandby({ env: 'OLD' }), 2);
    expect(await run('plan.json')).toMatchObject({ step: { id: 'promote', by: 'person' } });
    expect(await isStandby()).toBe(true);
    await configure(withStandby({ env: 'OLD' }));
    expect(await run('plan.json')).toMatchObject({ step: { id: 'endpoints' } });
    expect(await isStandby()).toBe(false);
    const old = await connectPostgres(primary.url('bank'));
    const beside = await run('--done endpoints');
    await old.end();
    expect(beside).toMatchObject({
      error: { message: expect.stringContaining('old server') },
    });
    expect(await run('--done additions-bank sources')).toMatchObject({ step: { id: 'sources', state: 'not-done' } });
    await configure({ postgres: { url: { env: 'NEW' } } });
    expect(await run('plan.json')).toMatchObject({ code: 'RECOVERED', recoveryMilliseconds: expect.any(Number) });
    expect(await cli('verify bank/2')).toMatchObject({ ok: true });
  });
});
