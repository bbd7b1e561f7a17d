import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { RestorePlan } from '#core/restore/plan.ts';
import { type DeployedNetwork, deployToFakeRds } from '#test/support/restore/deployed-rds.ts';
import { readManifest } from '#vault/logs/manifests.ts';

/** `instances`: by component. */
async function startSynchronizer(instances: Readonly<Record<string, string>>): Promise<DeployedNetwork> {
  const components = Object.entries(instances).map(([component, id]) => `${component}: { rds: ${id} }`);
  const network = await deployToFakeRds(
    `  - { name: net, protocol: canton, components: { ${components.join(', ')} } }\n`,
  );

  network.shiftClock(-3_600_000);
  for (const id of new Set(Object.values(instances))) network.rds.addInstance(id);
  expect(await network.backUp('net')).toMatchObject({ verdict: 'proven' });
  network.shiftClock(3_600_000);
  return network;
}

async function readOutput(network: DeployedNetwork, ...args: string[]): Promise<string> {
  const { exit, stdout, stderr } = await network.cli(...args);
  expect({ exit, stderr: exit === 0 ? '' : stdout + stderr }).toEqual({ exit: 0, stderr: '' });
  return stdout + stderr;
}

describe('an orderer on the RDS instance of its sequencer', () => {
  test('the instance gets one snapshot, after those of the members, and no warning', async () => {
    await using network = await startSynchronizer({
      cantonbft: 'sync',
      sequencer: 'sync',
      mediator: 'sync',
      participant: 'bank',
    });

    expect([...network.rds.state.snapshots.values()].map(({ shape }) => shape.DBInstanceIdentifier)).toEqual([
      'bank',
      'sync',
    ]);
    expect((await readManifest(network.vault, 'net', 1))?.value).toMatchObject({
      requires: ['delayed-order'],
      waves: [['participant'], ['cantonbft', 'mediator'], ['sequencer']],
    });

    await readOutput(network, 'verify', '--deep');
    for (const command of [
      ['plan'],
      ['restore', 'plan', '--lost', 'net', '--to', '2100-01-01', '--out', 'lost'],
      ['restore', 'plan', '--set', 'latest', '--out', 'plan.json'],
    ])
      expect(await readOutput(network, ...command)).not.toContain('drops every request');

    await network.cli('restore', 'apply', 'plan.json', '--fenced');
    expect(network.rds.log.filter(({ action }) => action.startsWith('RestoreDB'))).toHaveLength(2);
  });

  test('a layout that 0.9.0 accepts keeps its order, and needs no newer release', async () => {
    await using network = await startSynchronizer({ participant: 'all', cantonbft: 'all', sequencer: 'all' });

    const manifest = (await readManifest(network.vault, 'net', 1))?.value;
    expect(manifest?.waves).toEqual([['participant', 'cantonbft'], ['sequencer']]);
    expect(JSON.stringify(manifest)).not.toMatch(/"requires"|"after"/);
  });
});

describe('an orderer on an RDS instance of its own', () => {
  const APART = { participant: 'bank', cantonbft: 'orderer', sequencer: 'sequencer' };

  test('`plan` warns of the layout and names a safe one', async () => {
    await using network = await startSynchronizer(APART);
    expect(await readOutput(network, 'plan')).toMatch(
      /cantonbft is captured before sequencer.*put both on one RDS instance/s,
    );
  });

  test('a point in time gives the orderer its sequencer’s time, and leaves their rows to the check', async () => {
    await using network = await startSynchronizer(APART);
    expect(await readOutput(network, 'restore', 'plan', '--at', 'latest', '--out', 'plan.json')).not.toContain(
      'lacks the blocks',
    );

    const at = new Date(Math.floor(network.now().getTime() / 1000 - 900) * 1000).toISOString().replace('.000', '');
    await readOutput(network, 'restore', 'plan', '--at', at, '--out', 'earlier.json');
    const { components } = RestorePlan.parse(JSON.parse(await readFile(join(network.folder, 'earlier.json'), 'utf8')));
    const offsets = components.map(({ component, target }) => [
      component,
      (Date.parse(target.kind === 'rds' ? (target.log?.to ?? '') : '') - Date.parse(at)) / 1000,
    ]);
    expect(Object.fromEntries(offsets)).toEqual({ participant: -60, cantonbft: 0, sequencer: 0 });

    const ofNetwork = await readOutput(network, 'restore', 'plan', '--lost', 'net', '--at', at, '--out', 'lost');
    expect(ofNetwork).toMatch(/net\/cantonbft +comes back to .* by its log/);
    expect(ofNetwork).not.toContain('lacks the blocks');
    expect(ofNetwork).toContain('would start after a restore is not checked');
  });
});
