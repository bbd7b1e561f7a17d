import { mkdtemp, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { serveOnce } from '#features/serve/serve.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { testInLongRun } from '../../support/seeds.ts';
import { claimDeployedRun, readWatchedAges } from './upgrade-on-aws.ts';
import { startUpgradedNetwork, type UpgradedNetwork } from './upgraded-network.ts';

/** The age at which a backup of every 4 hours raises RPO_EXCEEDED. */
const LIMIT_HOURS = 6;

const SUCCESSOR = ['mediator-1', 'sequencer-1', 'cantonbft-1'];

async function startBeforeUpgrade({ isDeployed = true } = {}): Promise<UpgradedNetwork> {
  const network = await startUpgradedNetwork();
  await network.deploy(0);
  await network.initialize(0);
  await network.sequence(0);
  if (isDeployed) await network.deploy(1);
  return network;
}

/** Resolves to the output of a command that must succeed. */
async function succeed(network: UpgradedNetwork, ...args: string[]): Promise<string> {
  const { exit, stdout, stderr } = await network.run([...args, '--json']);
  if (exit !== 0) throw new Error(`${args.join(' ')} exited with ${exit}: ${stdout}${stderr}`);
  return stdout;
}

async function expectGreenBackup(network: UpgradedNetwork): Promise<void> {
  await succeed(network, 'backup');
  expect(await succeed(network, 'status', '--check')).not.toMatch(/stands still|it has no/);
}

async function expectAlarm(network: UpgradedNetwork, alarm: string, text: string): Promise<void> {
  const { exit, stdout } = await network.run(['status', '--check', '--json']);
  expect(stdout).toContain(text);
  expect(stdout).toContain(alarm);
  expect(exit).not.toBe(0);
}

async function discoverComponents(network: UpgradedNetwork, ...databases: string[]): Promise<object> {
  const folder = await mkdtemp(join(network.folder, 'init-'));
  const { exit, stderr } = await network.run(['init', ...databases.map(network.url)], folder);
  if (exit !== 0) throw new Error(stderr);
  expect(stderr).not.toContain('role: app');
  return parse(await readFile(join(folder, 'ledgerhold.yaml'), 'utf8')).nodes[0].components;
}

describeWithPostgres('a synchronizer upgrade', () => {
  testInLongRun(
    'a super validator with both generations is backed up and recovered before, during and after it',
    async () => {
      await using network = await startBeforeUpgrade();
      expect(await discoverComponents(network, 'postgres')).toHaveProperty('sequencer');
      await network.configureSuperValidator({ '-0': 0, '-1': 1 });
      await expectGreenBackup(network);
      expect((await network.run(['doctor', '--json'])).stdout).not.toMatch(/WrongDatabase|OTHER_DATABASES/);
      await network.recover(0, '--lost', 'node');

      await network.initialize(1);
      expect(await succeed(network, 'backup')).toContain('leave out mediator-1, sequencer-1, cantonbft-1');
      await network.recover(0);

      await network.sequence(1);
      await expectAlarm(network, 'RPO_EXCEEDED', 'the live synchronizer has serial 1');
      network.passHours(48);
      await network.sequence(1);
      await expectGreenBackup(network);
      await network.recover(1, '--lost', 'node');

      await network.sql('mediator_1', 'TRUNCATE common_sequenced_events, mediator_synchronizer_configuration');
      expect((await network.run(['backup', '--json'])).stdout).toContain('WrongDatabase');
    },
  );

  test('a super validator with one generation pages until its config names the live one', async () => {
    await using network = await startBeforeUpgrade();
    await network.configureSuperValidator({ '': 0 });
    await network.initialize(1);
    await network.sequence(1);
    await succeed(network, 'backup');
    await expectAlarm(network, 'RPO_EXCEEDED', 'sequencer-1: { role: sequencer, postgres: { url: URL } }');
    expect((await network.run(['status', '--json'])).stdout).toMatch(/"restorable": ?"no"/);
    expect(await readWatchedAges(network)).toEqual(Array(6).fill(LIMIT_HOURS));
    expect(await discoverComponents(network, 'postgres')).toMatchObject({
      'cantonbft-0': { reads: 'sequencer-0' },
      'cantonbft-1': { reads: 'sequencer-1' },
      'mediator-1': { postgres: { url: expect.stringContaining('mediator_1') } },
    });

    await network.configureSuperValidator({ '': 1 });
    await expectGreenBackup(network);
    await network.recover(1, '--lost', 'node/participant');

    await network.configureSuperValidator({ '': 0 });
    await succeed(network, 'backup');
    await expectAlarm(network, 'NODE_WENT_BACK', 'serial of sequencer fell from 1 to 0');
  });

  test('an empty successor is no fault, unless a backup has had its positions', async () => {
    await using network = await startBeforeUpgrade({ isDeployed: false });
    await network.configureSuperValidator({ '-0': 0, '-1': 1 });
    await expectGreenBackup(network);
    expect(await readWatchedAges(network)).toEqual(Array(9).fill(0));

    await network.deploy(1);
    expect(await discoverComponents(network, 'postgres')).toHaveProperty('sequencer');
    expect(await claimDeployedRun(network)).toMatchObject({ notStarted: SUCCESSOR, components: { length: 6 } });

    await network.initialize(1);
    await network.sequence(1, ['mediator_1']);
    expect((await claimDeployedRun(network)).components).toHaveLength(9);
    await succeed(network, 'backup');

    await network.sql('mediator_1', 'TRUNCATE common_sequenced_events, mediator_synchronizer_configuration');
    await network.configureSuperValidator({ '-0': 0, '-renamed': 1 });
    expect((await network.run(['backup', '--json'])).stdout).toContain('WrongDatabase');
  });

  test('a predecessor in a node of its own is no fault, but a successor that stands still is', async () => {
    await using network = await startBeforeUpgrade();
    await network.configureSeparateNodes();
    await network.initialize(1);
    network.passHours(48);
    await network.sequence(1);
    for (const node of ['member', 'serial-0', 'serial-1']) await succeed(network, 'backup', '--node', node);
    expect(await succeed(network, 'status', '--check')).not.toContain('stands still');
    expect(await readWatchedAges(network)).toEqual(Array(7).fill(0));

    network.passHours(48);
    await succeed(network, 'backup', '--node', 'serial-1');
    await expectAlarm(network, 'RPO_EXCEEDED', 'serial-1/sequencer stands still');
  });

  test.each([
    ['the participant’s node', 0],
    ['a node of its own', 1],
  ])('a recovery does not wait for events of a predecessor in %s', async (_, serial) => {
    await using network = await startBeforeUpgrade();
    await network.configureTwoNodes(serial);
    await network.initialize(1);
    await network.sequence(1);
    for (const node of ['node', 'other']) await succeed(network, 'backup', '--node', node);

    expect(await network.recover(1, '--lost', 'node', 'other')).toMatchObject({
      nodes: expect.arrayContaining(['node', 'other']),
      step: null,
    });
  });

  testInLongRun('`serve` raises no alarm through it, and backs up the successor as soon as it starts', async () => {
    await using network = await startBeforeUpgrade();
    await network.configureSuperValidator({ '-0': 0, '-1': 1 });
    const expectQuietBackup = async (backup: string) => {
      const { errors, assessment } = await serveOnce(await network.load());
      expect(errors).toEqual([]);
      expect(assessment.findings.filter(({ alarm }) => alarm !== undefined)).toEqual([]);
      expect(assessment.recovery).toMatchObject([{ restorable: 'yes', backup }]);
    };

    // The upgrade comes one hour after a scheduled backup.
    network.passHours(4 - ((Date.now() / 3_600_000) % 4));
    await expectQuietBackup('node/1');
    network.passHours(1);
    await network.initialize(1);
    await network.sequence(1);
    await expectQuietBackup('node/2');

    network.passHours(48);
    await network.sequence(1);
    await expectQuietBackup('node/3');
  });

  testInLongRun('a validator keeps its config, and is recovered before, across and after it', async () => {
    await using network = await startBeforeUpgrade();
    await network.configureValidator();
    await expectGreenBackup(network);
    await network.recover(0);

    await succeed(network, 'backup');
    await network.initialize(1);
    await network.sequence(1);
    expect(await succeed(network, 'status')).toContain('from before the upgrade');
    expect(await discoverComponents(network, 'app', 'participant')).toHaveProperty('validator-app');
    await network.recover(1);

    await expectGreenBackup(network);
    await network.recover(1);
  });
});
