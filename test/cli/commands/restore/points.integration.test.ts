import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { formatIsoSeconds } from '#core/names.ts';
import { NetworkPlan } from '#core/restore/network-plan.ts';
import { type RdsNetwork, startRdsNetwork } from '#test/support/restore/rds-network.ts';

const HOUR = 3_600_000;
type Numbers = Readonly<Record<string, number>>;

async function planned(network: RdsNetwork, args: readonly string[], off = 0) {
  const { exit, json } = await network.cli(['restore', 'plan', ...args, '--json'], off);
  return { exit, json: json() };
}

describe('restore plan --at', () => {
  let network: RdsNetwork;
  /** The latest time for which the log of a sequencer is long enough. */
  let latest: number;

  beforeAll(async () => {
    network = await startRdsNetwork();
    const { clock } = network;
    await network.backup('sync', clock.now - 3 * HOUR);
    await network.backup('bank', clock.now - 2 * HOUR);
    latest = Math.ceil((clock.now - 300_000) / 1000) * 1000 - 1000;
  });
  afterAll(async () => network[Symbol.asyncDispose]());

  const plan = (args: readonly string[], off = 0) => planned(network, args, off);

  test('a point-in-time restore takes an app back one minute further than the Canton node it reads from', async () => {
    const { exit, stdout } = await network.cli(['restore', 'plan', '--node', 'bank', '--at', 'latest']);
    expect(exit).toBe(0);
    expect(stdout).toContain(`Plan to restore bank to ${formatIsoSeconds(latest)}`);
    const { components } = JSON.parse(await readFile(join(network.folder, 'restore-bank-log.json'), 'utf8'));
    expect(components).toMatchObject([
      { component: 'app', target: { log: { source: 'db-app', to: formatIsoSeconds(latest - 60_000) } } },
      { component: 'participant', target: { log: { source: 'db-participant', to: formatIsoSeconds(latest) } } },
    ]);
  });

  test('a point-in-time restore of a lost sequencer rolls back every dependent node to an earlier time', async () => {
    const { exit, json } = await plan(['--lost', 'sync/sequencer', '--at', 'latest', '--apart', '30', '--out', 'lost']);
    const at = (before: number) => ({ choice: { kind: 'time', at: formatIsoSeconds(latest - before) } });
    expect({ exit, json }).toMatchObject({
      exit: 0,
      json: {
        plan: { parts: [at(30_000), at(0), at(60_000), at(30_000)], restores: [{ node: 'sync' }, { node: 'bank' }] },
      },
    });
    const runbook = await readFile(join(network.folder, 'lost/runbook.md'), 'utf8');
    expect(runbook).toContain('sequencer of sync to ');
    expect(runbook).toContain('use the old endpoints again');
    expect(runbook).toContain('--undo');
  });

  test('a point-in-time restore of a lost Canton participant does not roll back the network’s sequencer', async () => {
    const { json } = await plan(['--lost', 'bank', '--at', formatIsoSeconds(latest - HOUR), '--out', 'bank']);
    const stay = { choice: { kind: 'stay' } };
    const time = { choice: { kind: 'time' } };
    expect(json).toMatchObject({ plan: { parts: [stay, stay, time, time] } });
  });

  test.each([
    ['a time before all logs', ['--at', '2020-01-01'], 0, 2, 'OutsideLog', 'bank/participant from '],
    ['a future time', ['--at', '2099-01-01'], 0, 2, 'OutsideLog', 'is outside the logs'],
    ['an invalid time', ['--at', 'yesterday'], 0, 2, 'UsageError', 'is not a date'],
    ['--apart without --at', ['--apart', '30'], 0, 2, 'UsageError', '--apart needs --at'],
    ['a clock an hour off', ['--at', 'latest'], HOUR, 5, 'ClockOff', '60 minutes ahead of'],
  ])('point-in-time restore planning refuses %s, and writes nothing', async (_, args, off, exit, name, message) => {
    for (const what of [
      ['--node', 'bank'],
      ['--lost', 'bank'],
    ]) {
      const refused = await plan([...what, ...args, '--out', 'refused'], off);
      expect(refused).toMatchObject({ exit, json: { error: { name, message: expect.stringContaining(message) } } });
    }
    await expect(readFile(join(network.folder, 'refused'))).rejects.toMatchObject({ code: 'ENOENT' });
  });

  test('`restore apply` refuses a network-wide plan, and points to `restore run`', async () => {
    const { json } = await plan(['--lost', 'bank', '--at', 'latest', '--out', 'other']);
    const [{ file } = { file: '' }] = NetworkPlan.parse(json['plan']).restores;
    const applied = await network.cli(['restore', 'apply', 'other/network.json', '--fenced']);
    expect(applied).toMatchObject({ exit: 2, stderr: expect.stringContaining('Give it to `ledgerhold restore run`') });
    const check = async (name: string) => (await network.cli(['restore', 'check', `other/${name}`])).stdout;
    expect(await check('network.json')).toContain(await check(file));
    expect(await check(file)).toMatch(/^Not everything could be compared/);
  });

  test('`restore check` exits with 3 if the plan’s databases are not in the config', async () => {
    expect(await plan(['--lost', 'bank', '--at', 'latest', '--out', 'renamed'])).toMatchObject({ exit: 0 });
    const config = await readFile(join(network.folder, 'ledgerhold.yaml'), 'utf8');
    await writeFile(join(network.folder, 'renamed.yaml'), config.replaceAll(/name: (sync|bank)/g, 'name: new-$1'));
    const args = ['restore', 'check', 'renamed/network.json', '--config', 'renamed.yaml', '--json'];
    const { exit, json } = await network.cli(args);
    const open = ['app', 'participant'].map((name) => `bank/${name} is in the plan, but not in the config`);
    expect({ exit, json: json() }).toMatchObject({ exit: 3, json: { open: expect.arrayContaining(open) } });
  });

  test('`restore check` rejects a --tolerance value that has no time unit', async () => {
    const { exit, stderr } = await network.cli(['restore', 'check', 'plan.json', '--tolerance', '90']);
    expect({ exit, stderr }).toMatchObject({ exit: 2, stderr: expect.stringContaining('--tolerance 90 is not') });
  });

  test('`plan` and `status` show the possible data loss for backup and point-in-time restores', async () => {
    const planned = (await network.cli(['plan', '--json'])).json();
    expect(planned).toMatchObject({ nodes: [{ rpoSeconds: 14_400, rpoByLogSeconds: 300 }, {}] });
    const { json } = await network.cli(['status', '--json']);
    const { nodes } = json() as { nodes: { rpoSeconds: Numbers; rpoByLogSeconds: Numbers }[] };
    const [{ rpoSeconds, rpoByLogSeconds } = {}] = nodes.slice(1);
    expect(rpoSeconds?.['app']).toBeGreaterThanOrEqual(7200);
    expect(rpoByLogSeconds?.['app']).toBeLessThan(3600);
    expect((await network.cli(['status', '--verbose'])).stdout).toMatch(
      /sequencer would lose +3 h( \d+ min)? by backups, \d+ min( \d+ s)? by its log/,
    );
  });
});

test('a point-in-time restore plan warns if a database has no WAL and must be restored from a backup', async () => {
  await using network = await startRdsNetwork();
  const { clock } = network;
  await network.backup('sync', clock.now - 3 * HOUR);
  await network.backup('bank', clock.now - 2 * HOUR);
  await network.backup('bank', network.clock.now - 60_000);
  network.rds.addInstance('db-app', { BackupRetentionPeriod: 0 });
  const alone = await planned(network, ['--node', 'bank', '--at', 'latest', '--out', 'refused']);
  expect(alone).toMatchObject({ exit: 2, json: { error: { name: 'LogMissing' } } });
  const { exit, json } = await planned(network, ['--lost', 'bank', '--at', 'latest', '--out', 'mixed']);
  expect({ exit, json }).toMatchObject({
    exit: 0,
    json: {
      plan: {
        parts: [{}, {}, { choice: { kind: 'set', set: 'bank/1' } }, { choice: { kind: 'time' } }],
        cautions: expect.arrayContaining([
          {
            kind: 'set',
            about: 'bank/app',
            text: 'it comes from a backup, not from a log: RDS keeps no log of db-app',
          },
          { kind: 'set', about: 'bank/participant', text: expect.stringContaining('bank/2 is newer than its log') },
        ]),
      },
    },
  });
});

test('the log restores a node to a time around or before its oldest backup', async () => {
  await using network = await startRdsNetwork();
  const backedUpAt = network.clock.now - HOUR;
  await network.backup('bank', backedUpAt);
  for (const what of ['--node', '--lost']) {
    const plan = (seconds: number) =>
      planned(network, [
        what,
        'bank',
        '--at',
        formatIsoSeconds(backedUpAt + 1000 * seconds),
        '--out',
        `p${what}${seconds}`,
      ]);
    expect(await plan(30)).toMatchObject({ exit: 0 });
    expect(await plan(-600)).toMatchObject({ exit: 0 });
  }
});
