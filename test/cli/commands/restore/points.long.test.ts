import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { runCli } from '#test/support/cli/cli.ts';
import { REPLICATION_SETTINGS, type StandbyServer, startStandby } from '#test/support/postgres/standby.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { type RdsNetwork, startRdsNetwork } from '#test/support/restore/rds-network.ts';
import { startToySynchronizer, type ToyRole, type ToySynchronizer } from '#test/support/restore/toy-synchronizer.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';

describeWithPostgres('a network in RDS is restored to points in time', () => {
  let toy: ToySynchronizer;
  let network: RdsNetwork;
  let standby: StandbyServer | undefined;

  beforeAll(async () => {
    toy = await startToySynchronizer(REPLICATION_SETTINGS);
    toy.start();
    await toy.oneEvent();
    await toy.stop();
    network = await startRdsNetwork((component) => toy.url(component as ToyRole));
    await network.backup('sync', network.clock.now - 7_200_000);
    await network.backup('bank', network.clock.now - 3_600_000);
  });
  afterAll(async () => {
    await network?.[Symbol.asyncDispose]();
    await standby?.stop();
    await toy?.end();
  });

  const cli = async (...args: string[]) => {
    const { exit, json } = await network.cli(['restore', ...args, '--json']);
    return { exit, json: json() };
  };

  const check = (...more: string[]) => cli('check', 'plans/network.json', ...more);
  const needed = (json: Record<string, unknown>) => {
    const waits = json['waits'] as { id: string; progress: { needed: string }[] }[];
    return Object.fromEntries(waits.map(({ id, progress: [first] }) => [id, Number(first?.needed) / 1e6]));
  };
  const restores = () => network.rds.log.filter(({ action }) => /^RestoreDB\w+ToPointInTime$/.test(action));

  test('a point-in-time restore creates RDS instances, and checks that their ledger data fits together', async () => {
    const planned = await cli('plan', '--lost', 'sync/sequencer', '--at', 'latest', '--out', 'plans');
    expect(planned).toMatchObject({ exit: 0 });
    const missing = expect.stringContaining('sync/sequencer is not restored yet');
    expect(await check()).toMatchObject({ exit: 3, json: { open: expect.arrayContaining([missing]) } });
    const preview = await cli('apply', 'plans/sync-1-log.json', '--dry-run');
    expect(preview).toMatchObject({ exit: 0, json: { copies: [{ step: { next: 'restore' } }, {}] } });
    expect(restores()).toEqual([]);
    const plans = ['plans/sync-1-log.json', 'plans/bank-1-log.json'];
    for (const applied of await Promise.all(plans.map((plan) => cli('apply', plan, '--fenced')))) {
      expect(applied).toMatchObject({ exit: 0, json: { code: 'RESTORED', positionsUnknown: [] } });
    }
    expect(restores()).toHaveLength(4);
    expect(await cli('apply', 'plans/bank-1-log.json', '--fenced')).toMatchObject({ exit: 0 });
    expect(restores()).toHaveLength(4);
    const waits = [{ isOver: false }, { isOver: false }];
    const { exit, json } = await check();
    expect({ exit, json }).toMatchObject({ exit: 0, json: { code: 'FITS', open: [], compared: 3, waits } });
    const { 'events-processed': stop = 0, 'later-timestamp': later = 0 } = needed(json);
    expect(later - stop).toBeCloseTo(60);
    const tolerant = await check('--tolerance', '5 minutes');
    expect(needed(tolerant.json)).toEqual({ 'events-processed': stop, 'later-timestamp': expect.closeTo(stop + 300) });
    // A sequencer that came back too old is found.
    const sequencer = await connectPostgres(toy.url('sequencer'));
    await sequencer.query('UPDATE sequencer_watermarks SET watermark_ts = 1');
    await sequencer.query('UPDATE seq_block_height SET latest_event_ts = 1');
    await sequencer.end();
    const ahead = expect.stringMatching(/^bank\/participant: it is .* ahead of sync\/sequencer$/);
    expect(await check()).toMatchObject({ exit: 1, json: { code: 'FORKED', forks: expect.arrayContaining([ahead]) } });
    toy.start();
    await toy.oneEvent();
    await toy.stop();
  });

  test('`failover` checks that a sequencer’s standby database has every event that nodes on RDS have seen', async () => {
    standby = await startStandby(toy.server('sequencer'), 'site_b');
    const file = join(network.folder, 'ledgerhold.yaml');
    const before = await readFile(file, 'utf8');
    const own = `sequencer: { postgres: { url: { env: SEQUENCER } }, replication: { standby: { url: { env: STANDBY } } } }`;
    const moving = before.replace(/sequencer: \{ rdsCluster.*? \} \} \}/, own);
    process.env['STANDBY'] = standby.url('sequencer');
    await writeFile(file, moving);
    const planned = await pollUntilDefined(async () => {
      const found = await cli('failover');
      return found.exit === 0 ? found : undefined;
    }, 'the standby has replayed everything');
    expect(planned).toMatchObject({ json: { code: 'PLANNED', forks: [], compared: 3 } });
    await writeFile(file, moving.replace(/(rds: db-participant), positions: \{.*?\} \}/, '$1'));
    const remedy = expect.stringMatching(/^Write positions: .* run this again\.$/);
    expect(await cli('failover')).toMatchObject({ exit: 3, json: { open: [{ id: 'bank/participant', remedy }] } });
    await writeFile(file, before);
  });

  test('a run leaves survivors alone that are not ahead, and waits until the log has the last events', async () => {
    toy.start();
    await toy.oneEvent();
    await toy.stop();
    await using own = await startRdsNetwork((component) => toy.url(component as ToyRole));
    await own.backup('sync', own.clock.now - 7_200_000);
    await own.backup('bank', own.clock.now - 3_600_000);
    let shift = 0;
    Object.defineProperty(own.clock, 'now', { get: () => Date.now() + shift });
    const args = [
      'restore',
      'run',
      '--lost',
      'sync/sequencer',
      '--fenced',
      '--timeout',
      '1s',
      '--done',
      'stop-sync',
      '--json',
    ];
    const run = async () => (await runCli(args, { cwd: own.folder })).json();
    const listRestores = () => own.rds.log.filter(({ action }) => action.endsWith('ToPointInTime'));
    expect(await run()).toMatchObject({ step: { id: 'last-commits', state: 'not-done' } });
    expect(listRestores()).toEqual([]);
    const stopped = Date.now();
    // The log catches up on its five minutes.
    shift = 302_000;
    expect(await run()).toMatchObject({ nodes: ['sync'], step: { id: 'outside-members' } });
    expect(listRestores()).toMatchObject([{ params: { SourceDBClusterIdentifier: 'db-sequencer' } }]);
    expect(Date.parse(listRestores()[0]?.params['RestoreToTime'] as string)).toBeGreaterThan(stopped);
  });
});
