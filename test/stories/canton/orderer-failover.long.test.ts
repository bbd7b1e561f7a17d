import { expect, test } from '@jest/globals';
import { createDatabaseHost, type HostedServer } from '../../support/postgres/database-host.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import { createHostedBftSite } from '../../support/sets/hosted-bft-site.ts';

async function waitForReplay(primary: HostedServer, standby: HostedServer): Promise<void> {
  const end = await primary.sql('postgres', 'SELECT pg_current_wal_flush_lsn()');
  const hasReplayed = async () =>
    (await standby.sql('postgres', `SELECT pg_last_wal_replay_lsn() >= '${end}'`)) === 'true' || undefined;
  await pollUntilDefined(hasReplayed, 'the standby’s replay', 50);
}

/** The orderer's standby is cut off at block 11, and the sequencer survives with block 24. */
async function loseOrderer(stack: AsyncDisposableStack, { hasTopologyChange = false } = {}) {
  const host = stack.use(await createDatabaseHost());
  const main = await host.addServer('main');
  const orderer = await host.addServer('orderer');
  const standby = await host.addStandby(orderer);

  const servers = { participant: main, sequencer: main, cantonbft: orderer };
  const site = await createHostedBftSite(host, servers, (database) => ({
    postgres: { url: servers[database].url(database) },
    ...(database === 'cantonbft' && { replication: { standby: { url: standby.url(database) } } }),
  }));
  await site.order(12);
  if (hasTopologyChange) await site.sql('cantonbft', 'INSERT INTO ord_metadata_output_epochs VALUES (1)');
  await waitForReplay(orderer, standby);
  expect(await site.run('backup')).toMatchObject({ exit: 0 });
  const doctor = hasTopologyChange ? undefined : await site.run('doctor');

  await standby.crash();
  await site.order(13);
  await orderer.crash();
  await standby.start();

  const isStandby = async () => (await standby.sql('postgres', 'SELECT pg_is_in_recovery()')) === 'true';
  const planFailover = (...args: string[]) =>
    pollUntilDefined(async () => {
      const result = await site.run('restore', 'failover', '--out', 'failover.json', ...args);
      return result.exit === 3 ? undefined : result;
    }, 'the end of the standby’s log');
  return { ...site, doctor, isStandby, planFailover };
}

const RUN = ['restore', 'run', 'failover.json', '--fenced', '--json', '--done', 'outside-members'];

describeWithPostgres('a failover of an orderer whose standby lacks blocks', () => {
  test('a gap is reported by every command, and blocks none', async () => {
    await using stack = new AsyncDisposableStack();
    const site = await loseOrderer(stack);
    expect(site.doctor?.stdout).toMatch(/net\/cantonbft: it replicates asynchronously.*lack\s+blocks\s+of/s);

    const gap = { sequencer: 'net/sequencer', kind: 'gap', missingBlocks: 13 };
    expect((await site.planFailover('--json')).json()).toMatchObject({ code: 'PLANNED', orderers: [gap] });

    const run = await site.run(...RUN);
    expect(run.json()).toMatchObject({ step: { id: 'endpoints' } });
    expect(run.stdout + run.stderr).toContain('lacks 13 blocks');
    expect(await site.isStandby()).toBe(false);

    const checked = await site.run('restore', 'check', 'failover.json', '--json');
    expect(checked.json()).toMatchObject({ code: 'FITS', orderers: [gap] });
  });

  test('a sequencer that could not start is named before the promotion, unless the operator overrules that', async () => {
    await using stack = new AsyncDisposableStack();
    const site = await loseOrderer(stack, { hasTopologyChange: true });

    const refused = await site.planFailover();
    expect(refused).toMatchObject({ exit: 5 });
    expect(refused.stdout).toMatch(/cannot start ordering.*restore plan --lost net\/sequencer net\/cantonbft/s);

    expect(await site.planFailover('--ignore-orderer')).toMatchObject({ exit: 0 });
    expect((await site.run(...RUN)).stdout).toMatch(/ConditionFailed.*cannot start ordering.*--done orders-net/);
    expect(await site.isStandby()).toBe(true);

    expect((await site.run(...RUN, 'orders-net')).json()).toMatchObject({ step: { id: 'endpoints' } });
    expect(await site.isStandby()).toBe(false);

    const checked = await site.run('restore', 'check', 'failover.json', '--json');
    expect(checked.exit).toBe(1);
    expect(checked.json()).toMatchObject({ code: 'CANNOT_START', orderers: [{ kind: 'cannot-start' }] });
  });
});
