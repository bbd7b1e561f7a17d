import { describe, expect, test } from '@jest/globals';
import { KEYS } from '#test/support/chain/validators.ts';
import { ChainWorld, FORK, HEAD } from '#test/support/restore/chain-world.ts';
import { type Disturbance, disturbEveryBoundary, HUMAN_DISTURBANCES } from '#test/support/restore/disturbances.ts';

const DISTURBANCES: Record<string, Disturbance<ChainWorld>> = {
  'the node starts': (world) => world.start(),
  'the node dies': (world) => world.stop(),
  'the data is lost again': (world) => world.loseData(),
  'the node restarts with a new key': (world) => {
    world.stop();
    world.writeKey('fresh');
    world.start();
  },
  'the old copy returns': ({ spare }) => Object.assign(spare, { isUp: true, id: KEYS.own.id }),
  'a node of another branch returns': ({ spare }) => Object.assign(spare, { isUp: true, blocks: FORK }),
  'a peer goes back': ({ peers }) => Object.assign(peers[0], { height: HEAD - 1 }),
  'a late survivor answers': (world) => world.addSurvivor('answers'),
  'a late survivor’s blocks are saved': (world) => world.addSurvivor('saved'),
  ...HUMAN_DISTURBANCES,
};

describe.each(['halted', 'running'] as const)('a validator of a %s network', (network) => {
  test.each(Object.entries(DISTURBANCES))('is recovered without harm if, after any step, %s', async (_, disturb) => {
    expect(await disturbEveryBoundary(() => new ChainWorld(network), disturb)).toEqual([]);
  });

  test.each([
    ['one peer', 1, { name: 'ConditionFailed', message: expect.stringContaining('two final branches') }],
    ['every peer', 2, { step: { id: 'align-nodes' }, detail: expect.stringContaining('another branch') }],
  ])('is not started while %s is on another branch, whatever a person confirms', async (_, count, end) => {
    await using world = new ChainWorld(network);
    const run = (...done: string[]) => world.commands.run({ done, timeoutSeconds: 0, staySeconds: 0 });
    await run('find-survivors');
    world.doByHand('node-files');
    for (const peer of world.peers.slice(0, count)) Object.assign(peer, { blocks: FORK, height: HEAD });
    const confirmed = run('align-nodes', 'restart-validators', 'nodes-aligned', 'one-branch');
    expect(await confirmed.catch((error: unknown) => error)).toMatchObject(end);
    expect(world.own.isUp).toBe(false);
  });
});

test('the restart of the validators needs one confirmation, although they do not answer meanwhile', async () => {
  await using world = new ChainWorld('halted');
  const run = (...done: string[]) => world.commands.run({ done, timeoutSeconds: 0, staySeconds: 0 });
  await run('find-survivors');
  world.doByHand('node-files');
  world.doByHand('align-nodes');
  expect(await run('align-nodes')).toMatchObject({ step: { id: 'restart-validators' } });
  for (const peer of world.peers) peer.isUp = false;
  await run('restart-validators');
  expect(world.own.isUp).toBe(true);
});
