import { exec } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { FailoverPlan } from '#core/replication/failover-plan.ts';
import type { NetworkPlan } from '#core/restore/network-plan.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '../support/cli/cli.ts';
import { REPLICATION_SETTINGS, type StandbyServer, startStandby } from '../support/postgres/standby.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { startToySynchronizer, type ToyRole, type ToySynchronizer } from '../support/restore/toy-synchronizer.ts';
import { connectPostgres } from '../support/sets/demo-network.ts';

const postgres = (role: ToyRole, more = '') => `${role}: { postgres: { url: { env: ${role.toUpperCase()} }${more} } }`;

describeWithPostgres('a sequencer’s standby has taken over without the last events', () => {
  let network: ToySynchronizer;
  let standby: StandbyServer;
  let folder = '';
  let env: Record<string, string | undefined>;

  beforeAll(async () => {
    network = await startToySynchronizer(REPLICATION_SETTINGS);
    standby = await startStandby(network.server('sequencer'), 'sequencer_b');
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-undone-'));
    await writeFile(join(folder, 'public-key.pem'), await generateSigningKeyFile(join(folder, 'signing-key.pem')));
    const sequencer =
      'sequencer: { postgres: { url: { env: SEQUENCER } }, replication: { standby: { url: { env: B } } } }';
    const yaml = `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - { name: sync, protocol: canton, components: { ${postgres('mediator')}, ${sequencer} } }
  - { name: bank, protocol: canton, components: { ${postgres('app')}, ${postgres('participant')} } }
`;
    await writeFile(join(folder, 'ledgerhold.yaml'), yaml);
    const urls = (['app', 'participant', 'mediator', 'sequencer'] as const).map((role) => [
      role.toUpperCase(),
      network.url(role),
    ]);
    env = { ...process.env, ...Object.fromEntries(urls), B: standby.url('sequencer') };
  });
  afterAll(async () => {
    await network.stop();
    await standby.stop();
    await network.end();
    await rm(folder, { recursive: true });
  });

  const cli = (...args: string[]) => runCli([...args, '--json'], { cwd: folder, env });
  const ask = async (url: string, ...commands: string[]): Promise<unknown> => {
    const client = await connectPostgres(url);
    let rows: object[] = [];
    for (const command of commands) ({ rows } = await client.query(command));
    await client.end();
    return Object.values(rows[0] ?? {})[0];
  };
  const backup = async (node: string) => {
    await network.oneEvent();
    expect(await cli('backup', '--node', node)).toMatchObject({ exit: 0 });
  };
  const shell = (command = '') =>
    promisify(exec)(command, { env: { ...process.env, PGPASSWORD: network.server('sequencer').password } });

  test('after a failover loses events, a restore plan skips the backups that contain the lost events', async () => {
    network.start();
    for (const node of ['sync', 'bank']) await backup(node);
    const onStandby = standby.url('postgres');
    await ask(onStandby, `ALTER SYSTEM SET primary_conninfo = ''`, 'SELECT pg_reload_conf()');
    // Until the standby is cut off.
    while ((await ask(onStandby, 'SELECT count(*)::int FROM pg_stat_wal_receiver')) !== 0) await sleep(100);
    // These events will be undone, and these sets have them.
    for (const node of ['sync', 'bank']) await backup(node);
    await network.crash(['sequencer']);
    const failover = await cli('restore', 'failover');
    expect({ exit: failover.exit, ...failover.json() }).toMatchObject({ exit: 5, code: 'WOULD_FORK', file: null });
    const { partial, plan } = failover.json() as unknown as { partial: string; plan: FailoverPlan };
    const check = () => cli('restore', 'check', partial);
    expect(await check()).toMatchObject({ exit: 3, stdout: expect.stringContaining('is not promoted yet') });
    for (const { run } of plan.promote) await shell(run);
    network.move('sequencer', standby.url('sequencer'));
    env = { ...env, SEQUENCER: standby.url('sequencer') };
    // Others let the sequencer go on, beyond all that the sets have.
    await ask(
      network.url('sequencer'),
      `WITH event AS (INSERT INTO events SELECT (extract(epoch FROM now()) * 1000000)::bigint RETURNING ts),
           block AS (INSERT INTO seq_block_height SELECT (SELECT count(*) FROM events) + 1, ts FROM event)
         UPDATE sequencer_watermarks SET watermark_ts = ts FROM event`,
    );
    // The schedule goes on too. This set is from after the promotion, and still has the undone events.
    expect(await cli('backup', '--node', 'bank')).toMatchObject({ exit: 0 });
    const planned = async (out: string): Promise<NetworkPlan> => {
      const lost = await cli('restore', 'plan', '--lost', 'bank', 'sync/mediator', '--out', out);
      expect(lost).toMatchObject({ exit: 0 });
      const plan = lost.json()['plan'] as NetworkPlan;
      const { parts } = plan;
      expect(parts.map(({ component, choice }) => [component, 'set' in choice ? choice.set : choice.kind])).toEqual([
        ['mediator', 'sync/1'],
        ['sequencer', 'stay'],
        ['app', 'bank/1'],
        ['participant', 'bank/1'],
      ]);
      const why = parts.find(({ component }) => component === 'participant')?.rejected[0]?.why;
      expect(why).toMatch(/events that an earlier restore has undone in sync\/sequencer/);
      return plan;
    };
    // A superuser sees in the server that it was promoted. Others need the record.
    await planned('unrecorded');
    const checked = await check();
    expect({ exit: checked.exit, ...checked.json() }).toMatchObject({ exit: 0, code: 'FITS' });
    const { password } = network.server('sequencer');
    await ask(onStandby, `CREATE ROLE plain LOGIN PASSWORD '${password}' IN ROLE pg_read_all_data`);
    env = { ...env, SEQUENCER: standby.url('sequencer').replace('//postgres:', '//plain:') };
    const { restores } = await planned('night');
    for (const { file } of restores) {
      expect(await cli('restore', 'apply', join('night', file), '--fenced')).toMatchObject({ exit: 0 });
    }
    expect(await network.forks()).toEqual([]);
  });
});
