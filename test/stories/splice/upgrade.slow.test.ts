import { mkdtemp, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { describeWithPostgres } from '../../support/postgres.ts';
import { testInLongRun } from '../../support/seeds.ts';
import { startUpgradedNetwork, type UpgradedNetwork } from './upgraded-network.ts';

async function startBeforeUpgrade(): Promise<UpgradedNetwork> {
  const network = await startUpgradedNetwork();
  await network.deploy(0);
  await network.initialize(0);
  await network.sequence(0);
  await network.deploy(1);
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
      await network.sequence(1, []);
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
    await using network = await startBeforeUpgrade();
    await network.configureSuperValidator({ '-0': 0, '-1': 1 });
    await expectGreenBackup(network);

    await network.initialize(1);
    await network.sequence(1, ['mediator_1']);
    await succeed(network, 'backup');

    await network.sql('mediator_1', 'TRUNCATE common_sequenced_events, mediator_synchronizer_configuration');
    await network.configureSuperValidator({ '-0': 0, '-renamed': 1 });
    expect((await network.run(['backup', '--json'])).stdout).toContain('WrongDatabase');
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
