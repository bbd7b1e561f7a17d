import { describe, expect, jest, test } from '@jest/globals';
import type { Deployment } from '#core/restore/deployments.ts';
import { createNotes } from '#core/restore/notes/notes.ts';
import type { RunState, Step } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import { loadCantonWorld } from '#test/support/restore/canton-fakes.ts';
import { after } from '#test/support/restore/guards.ts';

const World = await loadCantonWorld();
const { SpliceWorld } = await import('#test/support/restore/splice-world.ts');
const { VolumeWorld } = await import('#test/support/restore/volume-world.ts');
const { buildStartupSteps } = await import('#features/restore/steps/start.ts');
const { buildNodeControl } = await import('#core/restore/deployments.ts');
const { COMMANDS_STATE } = await import('#core/restore/notes/loop.ts');

describe('an app that is started while the run waits', () => {
  const APP_DOWN = [{ state: 'up' }, { name: 'app', state: 'down' }];

  test.each([
    ['additions-bank', ['offline-bank'], ['offline-bank', 'additions-bank']],
    ['connect-bank', ['offline-bank', 'additions-bank'], ['offline-bank']],
  ])('at %s is stopped again', async (id, earlier, done) => {
    await using world = await World.create({ isSplit: true, lacksDar: true });
    for (const step of earlier) {
      await world.run({ done: ['offline-bank'] });
      world.doByHand(step);
    }
    world.doByHand('start-bank');

    expect((await world.run({ done })).pending?.step.id).toBe(id);
    expect(world.listServices()).toMatchObject(APP_DOWN);
  });

  class UncertainWorld extends SpliceWorld {
    protected override planNode(node: string) {
      return { ...super.planNode(node), changes: {} };
    }
  }

  test('is seen in its database if the deployment does not know its services', async () => {
    await using world = await UncertainWorld.create();
    await world.run();
    world.up.add('bank');

    expect((await world.run()).pending?.step.id).toBe('additions-bank');
    expect([...world.up]).toEqual([]);
  });

  test('stays up if a person confirms that nothing is missing', async () => {
    await using world = await UncertainWorld.create();
    await world.run();
    world.up.add('bank');

    await world.run({ done: ['additions-bank'], skip: ['moving-bank', 'ready-bank', 'reads-bank'] });
    expect([[...world.up], world.starts]).toEqual([['bank'], []]);
  });
});

test('a server does not go back while the deployment of another node on it runs', async () => {
  await using world = await VolumeWorld.create();
  world.listServices = () => (world.acts.includes('stop-bank') ? [{ name: 'sequencer', state: 'down' }] : []);
  const startSequencer = () => (world.listServices = () => [{ name: 'sequencer', state: 'up' }]);

  const { pending } = await world.run({ done: ['stop-sync'], ...after('stop-bank', startSequencer) });

  expect(pending?.step.id).toBe('stop-sync');
  expect(world.acts).toEqual(['stop-bank']);
});

describe('a node that starts after another', () => {
  const WAIT: Step = { id: 'additions', title: '', action: 'person' };
  const units = (...names: string[]): Deployment => ({ systemd: { units: names } });

  function listWatches(first: Deployment, second: Deployment, role = 'participant') {
    const toNode = (name: string, deployment: Deployment) => {
      const ledger = { buildStart: () => [WAIT] };
      const control = buildNodeControl(deployment);
      return {
        name,
        deployment,
        control,
        ledger,
        protocol: { laws: [] },
        parts: [{ role }],
      } as unknown as RecoveredNode;
    };
    const { start } = buildStartupSteps([toNode('sync', first), toNode('bank', second)], { createdAt: '' as never });
    return start[0]?.watches ?? [];
  }

  test('stays down while the run waits for the other, until the run has started it', async () => {
    await using world = await World.create({ isSplit: true });
    const [watch] = listWatches(units('sequencer'), units('participant'));
    const run: RunState = { ctx: world.ctx, identity: undefined, notes: createNotes() };

    world.start();
    expect([await watch?.read(run), watch?.restoredBy]).toMatchObject([{ state: 'not-done' }, ['stop-bank']]);
    run.notes.set(COMMANDS_STATE, 'start-bank', 'started');
    expect(await watch?.read(run)).toEqual({ state: 'done' });
  });

  test('is not watched if an earlier step may start it', () => {
    expect(listWatches(units('canton'), units('canton', 'app'))).toEqual([]);
    expect(listWatches(units('one'), units('other'), 'sequencer')).toEqual([]);
  });
});

describe('one dropped connection', () => {
  const dropped = new DatabaseUnavailable('Connection terminated unexpectedly', 'Run this again.');
  const drop = () => {
    throw dropped;
  };

  test('does not hide a copy of the node that runs elsewhere', async () => {
    await using world = await World.create({ isSplit: true });
    const { recovery } = await world.run({ dryRun: true });
    const conditions = recovery.steps.flatMap(({ requires = [] }) => requires);
    const run: RunState = { ctx: world.ctx, identity: undefined, notes: createNotes() };
    world.start('old');

    for (const id of ['down-bank', 'only-copy-bank']) {
      jest.spyOn(world, 'connect').mockImplementationOnce(drop);
      expect([id, (await conditions.find((each) => each.id === id)?.read(run))?.state]).toEqual([id, 'not-done']);
    }
  });

  test('does not end the comparison of positions', async () => {
    await using world = await World.create();
    const arm = () => void jest.spyOn(world, 'readFacts').mockImplementationOnce(drop);

    expect(await world.run(after('restore-bank-2', arm))).toMatchObject({ status: 'RECOVERED' });
  });
});
