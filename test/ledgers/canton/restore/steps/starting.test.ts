import { expect, test } from '@jest/globals';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import type { StepEvent } from '#features/restore/loop/loop.ts';
import { loadCantonWorld } from '#test/support/restore/canton-fakes.ts';
import type { CantonWorld } from '#test/support/restore/canton-world.ts';

const World = await loadCantonWorld();
const { buildStartSteps, describeLostVetting } = await import('#ledgers/canton/restore/steps/start.ts');
const { selectClosingItems } = await import('#features/restore/steps/closing.ts');
const { splice } = await import('#protocols/canton/splice/splice.ts');
const { canton } = await import('#protocols/canton/canton.ts');

/** Each start has its gap before the first event. `onWait` is called when the run waits in it. */
function runWithGap(world: CantonWorld, onWait: () => void) {
  world.staysOffline = true;
  const onStep = ({ type, step }: StepEvent) => {
    if (type === 'acting') world.isInStartGap = false;
    if (type === 'ended' && step.id === 'start-bank') world.isInStartGap = true;
    if (type === 'waiting' && step.id === 'up-bank') onWait();
  };
  return world.run({ onStep, timeoutSeconds: 600 });
}

test('a Canton node that lets go of its database while it starts is not stopped', async () => {
  await using world = await World.create();
  const result = await runWithGap(world, () => {
    world.now += 11_000;
    world.isInStartGap = false;
    world.doByHand('connect-bank');
  });
  expect(result.status).toBe('RECOVERED');
  expect(world.acts).toEqual(['stop-bank', 'restore', 'start-bank', 'backup']);
});

test('a node whose start is slow may stay away for longer', async () => {
  await using world = await World.create();
  world.staysOffline = true;
  const onStep = ({ type, step }: StepEvent) => {
    if (type === 'acting' && step.id === 'start-bank') world.now += 90_000;
    if (type === 'ended' && step.id === 'start-bank') world.isInStartGap = true;
    if (type === 'waiting' && step.id === 'moving-bank') world.doByHand('connect-bank');
    if (type !== 'waiting' || step.id !== 'up-bank') return;
    world.now += 45_000;
    // The run looks once more before the node is back.
    const listServices = world.listServices.bind(world);
    world.listServices = () => {
      world.listServices = listServices;
      world.isInStartGap = false;
      return listServices();
    };
  };
  expect((await world.run({ onStep, timeoutSeconds: 600 })).status).toBe('RECOVERED');
  expect(world.acts).toEqual(['stop-bank', 'restore', 'start-bank', 'backup']);
});

test('a participant that receives new events, but processes none, is not recovered and not backed up', async () => {
  await using world = await World.create();
  const onStep = ({ type, step }: StepEvent) => {
    if (type === 'acting' && step.id === 'start-bank') world.database.stuckAt = world.database.at;
  };
  expect(await world.run({ onStep })).toMatchObject({ status: 'WAITING', pending: { step: { id: 'moving-bank' } } });
  expect(world.acts).not.toContain('backup');
  delete world.database.stuckAt;
  expect((await world.run()).status).toBe('RECOVERED');
});

test('a node that never comes back from that gap is started again, and then named', async () => {
  await using world = await World.create();
  await expect(runWithGap(world, () => (world.now += 31_000))).rejects.toMatchObject({ name: 'ConditionFailed' });
  expect(world.acts.filter((act) => act === 'start-bank')).toHaveLength(3);
});

test.each([
  ['after its first event', {}, 'start-bank'],
  ['as its deployment shows', { isSplit: true }, 'start-nodes-bank'],
])('a node that has died %s is started again without a wait', async (_, setup, start) => {
  await using world = await World.create(setup);
  world.staysOffline = 'isSplit' in setup;
  const onStep = ({ type, step }: StepEvent) => {
    if (type === 'ended' && step.id === start) world.die();
    if (type === 'waiting') throw new Error('it waits');
  };
  await expect(world.run({ onStep, timeoutSeconds: 600 })).rejects.toMatchObject({ name: 'ConditionFailed' });
});

type Changes = Record<string, { packages?: string[]; isComplete: boolean }>;

/** A participant, and a sequencer in the same node if it has one. */
function buildNode(changes: Changes): RecoveredNode {
  const parts = Object.keys(changes).map((role) => ({ component: role, role }));
  const sets = [{ plan: { components: parts, changes }, manifest: { facts: {} } }];
  return { name: 'net', protocol: canton, parts, sets } as unknown as RecoveredNode;
}

test('a node of which only an app is restored starts whole, because no check could see it run without the app', () => {
  const participant = { run: 'start participant' };
  const app = { run: 'start app' };
  const control = { start: [participant, app], split: { nodes: [participant], apps: [app] } };
  const node = { ...buildNode({ app: { isComplete: true } }), control } as unknown as RecoveredNode;

  const steps = buildStartSteps(node, [node], []);
  expect(steps.map(({ id }) => id)).toEqual(['start-net']);
  expect(JSON.stringify(steps)).toMatch(/start participant.*start app/);
});

function listDirections(changes: Changes): string {
  const node = buildNode(changes);
  return JSON.stringify(buildStartSteps(node, [node], []).map(({ title, directions }) => [title, directions]));
}

test('a DAR is approved again only after the recovery, if its sequencer goes back too', () => {
  const participant = { packages: ['abc=loans-1.2'], isComplete: true };
  expect(listDirections({ participant })).toMatch(/loans-1\.2.*vetAllPackages = false/);
  expect(describeLostVetting([buildNode({ participant })])).toEqual([]);

  const both = { participant, sequencer: { isComplete: true } };
  expect(listDirections(both)).toMatch(/loans-1\.2.*turn its vetting off.*reconnect_all/);
  expect(listDirections(both)).not.toMatch(/already approved|vetAllPackages = true/);
  expect(describeLostVetting([buildNode(both)])).toEqual([
    expect.stringMatching(/ping succeeds.*vetAllPackages = true/),
  ]);
});

test('no DAR is asked for if the participant’s old database shows that none was added', () => {
  expect(listDirections({ participant: { isComplete: true }, sequencer: { isComplete: false } })).not.toContain('DAR');
  expect(listDirections({ participant: { isComplete: false }, sequencer: { isComplete: true } })).toContain('each DAR');
});

test('a run does not end with advice that its own steps have followed', async () => {
  const listAfter = async (isSplit: boolean) => {
    await using world = await World.create({ isSplit });
    return (await world.run({ dryRun: true })).recovery.after.join(' ');
  };
  expect(await listAfter(true)).not.toMatch(/Let no app|Send a test/);
  expect(await listAfter(false)).toMatch(/Let no app.*Never start the old node/);
});

test.each([
  [0, true],
  [80_000, false],
])('with an event %i ms after its start, a run ends with the wait for duplicates: %s', async (later, hasWait) => {
  await using world = await World.create();
  const onStep = ({ type, step }: StepEvent) => {
    if (type !== 'ended' || step.id !== 'moving-bank') return;
    world.now += later;
    world.doByHand('connect-bank');
  };
  const { status, recovery } = await world.run({ onStep });
  expect([status, recovery.after.join().includes('Let no app')]).toEqual(['RECOVERED', hasWait]);
});

const WAIT =
  '`ledgerhold restore check plan.json --wait` exits with code 0 when your apps may submit to the ledger again.';

/** `nodes`: the role of each node, by its name. */
function listClosingItems(protocol: typeof canton, nodes: Record<string, string>, steps: readonly string[]) {
  const recovered = Object.entries(nodes).map(([name, role]) => ({ name, protocol, parts: [{ role }] }));
  return selectClosingItems(
    Object.entries({ ...protocol.restore.after, WAIT_FOR_CATCH_UP: WAIT }).map(([code, message]) => ({
      code,
      message,
    })),
    recovered as unknown as RecoveredNode[],
    steps.map((id) => ({ id, title: id, action: 'wait' })),
  ).after;
}

test('a Splice recovery says once how to wait, and once what to redo', () => {
  expect(listClosingItems(splice, { bank: 'participant' }, ['moving-bank'])).toEqual([
    expect.stringMatching(/^Let no app.*restore check/),
    expect.stringMatching(/^Never start/),
    expect.stringMatching(/^Onboard the users.*connections/),
    expect.stringMatching(/^If an app outside/),
  ]);
});

test('a Splice recovery that names the locked-out users gives no general advice about them', () => {
  const items = listClosingItems(splice, { bank: 'participant' }, ['moving-bank', 'reads-bank']);

  expect(items).toHaveLength(3);
  expect(items.join()).not.toContain('Onboard the users');
});

test('advice for participants is left out for a sequencer, alone or beside a participant that has waited', () => {
  expect(listClosingItems(canton, { sync: 'sequencer' }, ['moving-sync'])).toEqual([expect.stringMatching(/^Never/)]);
  const steps = ['moving-sync', 'moving-bank', 'catch-up-bank'];
  expect(listClosingItems(canton, { sync: 'sequencer', bank: 'participant' }, steps)).toHaveLength(3);
});
