import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { EndReceipt } from '#core/sets/receipts.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { runCli } from '#test/support/cli/cli.ts';
import type { StandbyServer } from '#test/support/postgres/standby.ts';
import { createStandbySite, queryValue, type StandbySite, toPlainUrl } from '#test/support/postgres/standby-site.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { BFT_DATABASES, buildBftSchemas, startBftStandIn } from '#test/support/sets/bft-stand-in.ts';
import { readIfCited } from '#vault/logs/documents.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';

describeWithPostgres('the commands, with `dumpFrom`', () => {
  let site: StandbySite;
  let standby: StandbyServer;

  beforeAll(async () => {
    site = await createStandbySite();
    standby = await site.addStandby();
  });
  afterAll(async () => site[Symbol.asyncDispose]());

  const run = (...args: string[]) => runCli([...args, '--json'], site);
  const configure = (dumpFrom: object, node?: object) =>
    site.configure({ participant: { dumpFrom: { url: toPlainUrl(standby), ...dumpFrom } } }, node);

  test('`doctor` checks the standby and its settings, and `plan` and `backup` use it', async () => {
    await configure({ required: true });

    const { stdout } = await run('doctor');
    expect(stdout).toMatch(/the standby 127\.0\.0\.1:\d+ is up to date/);
    expect(stdout).toMatch(/cancels a dump 30 s after a vacuum.*hot_standby_feedback = on/);
    expect((await run('plan')).stdout).toContain('from its standby');

    expect((await run('backup')).exit).toBe(0);
    expect(await site.readFacts()).toMatchObject({ 'participant.dumpedFrom': `127.0.0.1:${standby.port}` });
  });

  test('`doctor` objects to an address that leads to two standbys in turn', async () => {
    const ports = [standby.port, (await site.addStandby()).port];
    const balancer = createServer((client) => {
      ports.reverse();
      const server = connect(ports[0] ?? 0, '127.0.0.1');
      pipeline(client, server, client, () => {});
    });
    await once(balancer.listen(0, '127.0.0.1'), 'listening');
    await configure({ url: toPlainUrl(balancer.address() as AddressInfo), required: true });

    const { stdout } = await run('doctor');
    balancer.close();
    expect(stdout).toMatch(/participant cannot be backed up, because .*the address leads to several servers/s);
  });

  test('with `quiesce`, the primary is dumped, and `backup` says why', async () => {
    await configure({}, { quiesce: { stop: 'true', start: 'true' } });
    expect((await run('backup')).json()['warnings']).toContainEqual(
      expect.stringMatching(/despite `dumpFrom`.*`quiesce`/),
    );
  });

  test('a required standby without its secret fails `doctor` and `backup`, but no recovery', async () => {
    const write = `${join(site.primary.tools, 'psql')} -Xq postgres://postgres:$(cat password)@127.0.0.1:${site.primary.port}/participant`;
    const now = 'extract(epoch FROM now()) * 1e6';
    const event = `INSERT INTO common_sequenced_events VALUES (1, ${now}); UPDATE lapi_ledger_end_synchronizer_index SET record_time = ${now}`;
    const start = `PGAPPNAME=toy ${write} -c '${event}' -c 'SELECT pg_sleep(600)' > /dev/null 2>&1 &`;
    await writeFile(join(site.cwd, 'password'), site.primary.password);
    await configure({ url: { env: 'UNSET' }, required: true }, { deployment: { commands: { stop: 'true', start } } });

    expect((await run('doctor')).stdout).toMatch(/participant cannot be backed up, because .*UNSET/);
    expect((await run('backup')).json()['error']).toMatchObject({ name: 'StandbyUnusable' });

    await queryValue(site.primary.url('postgres'), 'DROP DATABASE participant');
    expect((await run('restore', 'plan', '--out', 'plan.json')).exit).toBe(0);
    const options = ['--fenced', '--stay', '0s', '--done', 'additions-node'];
    const { stdout } = await run('restore', 'run', 'plan.json', ...options);
    expect(stdout).toContain('"RECOVERED"');

    const facts = await site.readFacts();
    expect(Object.keys(facts).filter((name) => /dumpedFrom|standbyUnused/.test(name))).toEqual([]);
  });
});

async function createSynchronizerSite(): Promise<StandbySite> {
  const site = await createStandbySite();
  const { primary } = site;
  await queryValue(primary.url('postgres'), 'DROP DATABASE participant');
  for (const database of BFT_DATABASES) {
    await queryValue(primary.url('postgres'), `CREATE DATABASE ${database}`);
    await queryValue(primary.url(database), buildBftSchemas(0)[database]);
  }
  return site;
}

/** When each component of the newest backup had its snapshot. */
async function readSnapshotTimes({ cwd }: StandbySite): Promise<Map<string, number>> {
  const vault = createFolderVault(join(cwd, 'vault'));
  const times = new Map<string, number>();
  for (const { component, end } of (await findNewestManifest(vault, 'node'))?.components ?? [])
    times.set(component, Date.parse((await readIfCited(vault, end, EndReceipt))?.startedAt ?? ''));
  return times;
}

describeWithPostgres('a synchronizer whose orderer has its own database', () => {
  test('has its members dumped from the standby, and its pair from the primary', async () => {
    await using site = await createSynchronizerSite();
    const { primary } = site;
    const dumpFrom = { url: toPlainUrl(await site.addStandby()) };
    await site.configure(Object.fromEntries(BFT_DATABASES.map((name) => [name, { dumpFrom }])));

    await using node = await startBftStandIn((database) => primary.url(database));
    await node.order(5);
    const { exit, json } = await node.whileOrdering(runCli(['backup', '--json'], site));

    expect(exit).toBe(0);
    expect(await site.readFacts()).toHaveProperty(['participant.dumpedFrom']);
    expect((json()['warnings'] as string[]).filter((text) => /orderer|sequencer/.test(text)).sort()).toEqual([
      expect.stringMatching(/^cantonbft was dumped from the primary/),
      expect.stringMatching(/^sequencer was dumped from the primary/),
    ]);
  });

  test('takes the snapshots of its pair after that of a member whose dump the standby has cancelled', async () => {
    await using site = await createSynchronizerSite();
    const { primary } = site;
    const rows = "SELECT repeat('x', 1000000) FROM generate_series(1, 300)";
    await queryValue(primary.url('participant'), `CREATE TABLE large AS ${rows}`);

    const standby = await site.addStandby({ max_standby_streaming_delay: '0' });
    const components = { participant: { dumpFrom: { url: toPlainUrl(standby) } }, cantonbft: {}, sequencer: {} };
    await site.configure(components, { rateLimit: '10 MB/s' });

    await using node = await startBftStandIn((database) => primary.url(database));
    await node.order(5);
    const backup = node.whileOrdering(runCli(['backup', '--json'], site));

    const onStandby = primary.url('postgres').replace(`:${primary.port}/`, `:${standby.port}/`);
    const isCopying = "SELECT true FROM pg_stat_activity WHERE query LIKE 'COPY %large%'";
    const copying = pollUntilDefined(() => queryValue(onStandby, isCopying), 'the dump', 50);
    expect(await Promise.race([copying, backup])).toBe(true);
    await queryValue(primary.url('participant'), 'TRUNCATE large');

    const { exit, json } = await backup;
    expect(exit).toBe(0);
    expect(json()['warnings']).toContainEqual(expect.stringMatching(/^participant was dumped .*cancelled the dump/));

    const times = await readSnapshotTimes(site);
    expect(times.get('cantonbft')).toBeGreaterThanOrEqual(times.get('participant') ?? Number.NaN);
  });
});
