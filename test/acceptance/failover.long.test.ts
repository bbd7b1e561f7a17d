import { exec } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { FailoverPlan } from '#core/replication/failover-plan.ts';
import { planFailover } from '#features/restore/failover/failover.ts';
import { FailoverJson, toFailoverJson } from '#features/restore/failover/json.ts';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '../support/cli/cli.ts';
import { loadTestContext } from '../support/context.ts';
import { assertMatchesSchema } from '../support/json-result.ts';
import { REPLICATION_SETTINGS, type StandbyServer, startStandby } from '../support/postgres/standby.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { pollUntilDefined } from '../support/processes.ts';
import { startToySynchronizer, type ToyRole, type ToySynchronizer } from '../support/restore/toy-synchronizer.ts';
import { connectPostgres } from '../support/sets/demo-network.ts';

const postgres = (role: ToyRole, more = '') => `${role}: { postgres: { url: { env: ${role.toUpperCase()} } }${more} }`;
const standby = (role: ToyRole) => `, replication: { standby: { url: { env: ${role.toUpperCase()}_STANDBY } } }`;

/** Runs SQL as a superuser, each command by itself. */
async function tell(url: string, ...commands: string[]): Promise<string | undefined> {
  const client = await connectPostgres(url);
  let last: { rows: Record<string, string | number>[] } = { rows: [] };
  for (const command of commands) last = await client.query(command);
  await client.end();
  const [value] = Object.values(last.rows[0] ?? {});
  return value === undefined ? undefined : String(value);
}

describeWithPostgres('a synchronizer with a second site', () => {
  let network: ToySynchronizer;
  let folder = '';
  let env: Record<string, string | undefined>;
  const standbys = new Map<ToyRole, StandbyServer>();

  beforeAll(async () => {
    network = await startToySynchronizer(REPLICATION_SETTINGS);
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-failover-'));
    for (const role of ['participant', 'sequencer'] as const) {
      standbys.set(role, await startStandby(network.server(role), `${role}_b`));
    }
    await generateSigningKeyFile(join(folder, 'signing-key.pem'));
    const yaml = `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - { name: sync, protocol: canton, components: { ${postgres('mediator')}, ${postgres('sequencer', standby('sequencer'))} } }
  - { name: bank, protocol: canton, components: { ${postgres('app')}, ${postgres('participant', standby('participant'))} } }
`;
    await writeFile(join(folder, 'ledgerhold.yaml'), yaml);
    const urls = (['app', 'participant', 'mediator', 'sequencer'] as const).flatMap((role) => [
      [role.toUpperCase(), network.url(role)],
      [`${role.toUpperCase()}_STANDBY`, standbys.get(role)?.url(role)],
    ]);
    env = { ...process.env, ...Object.fromEntries(urls) };
  });
  afterAll(async () => {
    await network.stop();
    for (const server of standbys.values()) await server.stop();
    await network.end();
    await rm(folder, { recursive: true });
  });

  const cli = async (...args: string[]) => {
    const { exit, stderr, json } = await runCli([...args, '--json'], { cwd: folder, env });
    return { exit, stderr, json: json() };
  };
  const replication = async () => {
    const { json } = await cli('doctor');
    const findings = json['findings'] as { check: string; level: string; text: string }[];
    return findings.filter(({ check }) => check === 'replication').map(({ level, text }) => `${level} ${text}`);
  };
  const superuser = (role: ToyRole) => network.server(role).url('postgres');
  const waitFor = (role: ToyRole, names: string) =>
    tell(superuser(role), `ALTER SYSTEM SET synchronous_standby_names = '${names}'`, 'SELECT pg_reload_conf()');

  test('doctor says that a Canton sequencer’s database needs a synchronous standby, and what that costs', async () => {
    expect(await replication()).toEqual([
      expect.stringMatching(/^fail sync\/sequencer: it replicates asynchronously .*empty.* to sequencer_b\).*fork/),
      expect.stringMatching(/^warn bank\/participant: .*: bank\/app can be ahead after a failover/),
    ]);
    const served = await runCli(['serve', '--once'], { cwd: folder, env });
    expect(served.stderr).toMatch(/sync: REPLICATION_UNSAFE raised/);
    expect(served.stdout).toMatch(/sync\/sequencer: it replicates asynchronously/);
    expect(served.stderr).not.toContain('bank: REPLICATION_UNSAFE');
    for (const role of ['sequencer', 'participant'] as const) await waitFor(role, `${role}_b`);
    const well = await pollUntilDefined(async () => {
      const found = await replication();
      return found.some((each) => !each.startsWith('ok')) ? undefined : found;
    }, 'both replicate synchronously');
    expect(well).toEqual(
      expect.arrayContaining([
        expect.stringMatching(/^ok sync\/sequencer: a commit takes [\d.]+ ms, and [\d.]+ ms if it does not wait/),
        'ok sync/sequencer: synchronous, to sequencer_b',
      ]),
    );
    const { password } = network.server('sequencer');
    await tell(superuser('sequencer'), `CREATE ROLE plain LOGIN PASSWORD '${password}' IN ROLE pg_read_all_data`);
    const asPlain = { ...env, SEQUENCER: network.server('sequencer').url('sequencer', 'plain') };
    const { stdout } = await runCli(['doctor', '--node', 'sync'], { cwd: folder, env: asPlain });
    expect(stdout).toMatch(/unknown .*sync\/sequencer: .*may not see the standbys\n.*GRANT pg_monitor/);
  });

  const failover = (...args: string[]) => runCli(['restore', 'failover', ...args], { cwd: folder, env });
  const onStandby = (role: ToyRole, ...commands: string[]) =>
    tell(standbys.get(role)?.url('postgres') ?? '', ...commands);
  /** Cuts a standby off from its primary. Resolves to what connects it again. */
  const cut = async (role: ToyRole): Promise<() => Promise<unknown>> => {
    const before = await onStandby(role, 'SHOW primary_conninfo');
    const connect = (to = '') =>
      onStandby(role, `ALTER SYSTEM SET primary_conninfo = '${to.replaceAll("'", "''")}'`, 'SELECT pg_reload_conf()');
    await connect();
    const gone = async () => (await onStandby(role, 'SELECT count(*) FROM pg_stat_wal_receiver')) === '0' || undefined;
    await pollUntilDefined(gone, 'the standby is cut off');
    return () => connect(before);
  };

  test('failover refuses a server that is not a standby of the old primary', async () => {
    const to = (url: string | undefined) =>
      runCli(['restore', 'failover', '--lost', 'sync/sequencer'], {
        cwd: folder,
        env: { ...env, SEQUENCER_STANDBY: url },
      });
    await network.stop();
    const itself = await to(env['SEQUENCER']);
    expect(itself).toMatchObject({ exit: 2, stderr: expect.stringContaining('is the old server itself') });
    const mediators = network.server('mediator');
    await tell(mediators.url('postgres'), 'CREATE DATABASE sequencer');
    const { tools } = mediators;
    const copied = `'${tools}/pg_dump' '${network.url('sequencer')}' | '${tools}/psql' -q '${mediators.url('sequencer')}'`;
    await promisify(exec)(copied);
    const another = await to(mediators.url('sequencer'));
    expect(another).toMatchObject({ exit: 2, stderr: expect.stringContaining('is no copy of the old server') });
  });

  test('failover is refused while the old primary is in use, or if the standby lacks ledger events', async () => {
    network.start();
    await network.oneEvent();
    expect(await failover()).toMatchObject({ exit: 5, stderr: expect.stringMatching(/OldServerActive.*in use/s) });
    await waitFor('sequencer', '');
    const reconnect = [await cut('sequencer')];
    await network.oneEvent();
    await network.stop();
    // From here on, the old site does not answer.
    const [port = 0] = await reserveFreePorts(1);
    const reachable = env;
    const dark = (role: ToyRole) => network.url(role).replace(/:\d+\//, `:${port}/`);
    env = { ...env, SEQUENCER: dark('sequencer'), PARTICIPANT: dark('participant') };
    expect(await failover()).toMatchObject({ exit: 5, stderr: expect.stringMatching(/still receives/) });
    const plain = env['SEQUENCER_STANDBY']?.replace('//postgres:', '//plain:');
    const asPlain = await runCli(['restore', 'failover'], { cwd: folder, env: { ...env, SEQUENCER_STANDBY: plain } });
    expect(asPlain).toMatchObject({ exit: 4, stderr: expect.stringContaining('pg_monitor') });
    reconnect.push(await cut('participant'));
    const { exit, stdout } = await failover();
    expect({ exit, stdout }).toMatchObject({
      exit: 5,
      stdout: expect.stringMatching(/would fork:\n.*bank\/participant: it is [\d.]+ s ahead of sync\/sequencer/),
    });
    expect(stdout).toContain('ledgerhold restore plan --lost bank/participant');
    expect(stdout.match(/pg_promote/g)).toHaveLength(1);
    const result = await planFailover(await loadTestContext({ cwd: folder, env }), { out: 'partial.json' });
    expect(result).toMatchObject({
      status: 'would-fork',
      assessment: {
        forks: expect.arrayContaining([expect.objectContaining({ reader: 'bank/participant' })]),
        open: [],
      },
      file: null,
      partial: 'partial.json',
      repair: expect.stringContaining('ledgerhold restore plan --lost bank/participant'),
    });
    assertMatchesSchema(FailoverJson, toFailoverJson(result));
    for (const connect of reconnect) await connect();
    await waitFor('sequencer', 'sequencer_b');
    env = reachable;
  });

  test('a failover is refused until the standby database has replayed all its WAL, and then succeeds', async () => {
    const monitor = `CREATE ROLE monitor LOGIN PASSWORD '${network.server('participant').password}'`;
    await tell(superuser('participant'), `${monitor} IN ROLE pg_read_all_data, pg_monitor`);
    env = { ...env, PARTICIPANT_STANDBY: env['PARTICIPANT_STANDBY']?.replace('//postgres:', '//monitor:') };
    await onStandby('sequencer', 'SELECT pg_wal_replay_pause()');
    network.start();
    await network.oneEvent();
    await network.crash(['sequencer', 'participant']);
    const paused = await pollUntilDefined(async () => {
      const answer = await failover();
      return answer.stderr.includes('still receives') ? undefined : answer;
    }, 'the standbys notice the end of the old site');
    expect(paused).toMatchObject({ exit: 5, stdout: expect.stringMatching(/would fork:.*pg_wal_replay_resume/s) });
    await onStandby('sequencer', 'SELECT pg_wal_replay_resume()');
    const { json, stdout } = await pollUntilDefined(async () => {
      const answer = await failover('--json');
      return answer.exit === 0 ? answer : undefined;
    }, 'a plan for the failover');
    expect(json()).toMatchObject({ code: 'PLANNED', forks: [], open: [] });
    const { promote, start, waits, after, outside } = json()['plan'] as FailoverPlan;
    expect(waits?.map(({ id }) => id)).toEqual(['events-processed', 'later-timestamp']);
    expect(after).toEqual([expect.stringContaining('must reset their state'), expect.stringContaining('users')]);
    expect(outside).toMatchObject([{ source: 'sync/sequencer', members: null }]);
    expect(start.map(({ run }) => run)).toEqual(['# start sync/sequencer', '# start bank/participant']);
    expect(promote).toHaveLength(2);
    expect(stdout).not.toContain(network.server('sequencer').password);
    for (const role of ['sequencer', 'participant'] as const) {
      const { password } = network.server(role);
      const command = promote.find(({ why }) => why.includes(role))?.run ?? '';
      await promisify(exec)(command, { env: { ...process.env, PGPASSWORD: password } });
      network.move(role, standbys.get(role)?.url(role) ?? '');
    }
    expect(await network.forks()).toEqual([]);
    const check = async (...more: string[]) => (await cli('restore', 'check', String(json()['file']), ...more)).json;
    expect(await check()).toMatchObject({ code: 'FITS', outside, waits: [{ isOver: false }, { isOver: false }] });
    network.start();
    await sleep(1100);
    await network.oneEvent();
    await network.stop();
    const over = [{ isOver: true }, { isOver: true }];
    expect(await check('--tolerance', '1 second')).toMatchObject({ code: 'FITS', waits: over });
    expect(await network.forks()).toEqual([]);
  });
});
