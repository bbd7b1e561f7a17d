import { expect, test } from '@jest/globals';
import {
  createWorld,
  disturbEveryBoundary,
  HUMAN_DISTURBANCES,
  world,
} from '#test/support/multichain/multichain-lab.ts';
import type { MultiChainWorld as World } from '#test/support/multichain/multichain-world.ts';
import type { Disturbance } from '#test/support/restore/disturbances.ts';
import { after } from '#test/support/restore/guards.ts';

const DISTURBANCES: Record<string, Disturbance<World>> = {
  'the node starts': () => world.start(),
  'the node dies': () => world.stop(),
  'the node restarts with its mining paused': () => {
    world.stop();
    world.start(true);
  },
  'the folder is lost again': () => world.loseFolder(),
  'the node comes back empty': () => {
    world.loseFolder();
    world.start();
  },
  'the old master returns': () => world.startOldMaster(),
  'the disk goes back while the peer is away': () => world.goBack(),
  ...HUMAN_DISTURBANCES,
};

test.each(Object.entries(DISTURBANCES))('a MultiChain node is recovered if, after any step, %s', async (_, disturb) => {
  expect(await disturbEveryBoundary(createWorld, disturb)).toEqual([]);
});

test('mining that is resumed while the run waits for the surviving nodes is paused again', async () => {
  const { commands } = createWorld();
  const options = { timeoutSeconds: 0, staySeconds: 0 };
  const waiting = await commands.run({ ...options, ...after('restore-node-1', () => world.fallBehind()) });
  expect(waiting?.step.id).toBe('survivors');

  world.doByHand('mine');
  await expect(commands.run(options)).rejects.toMatchObject({ remedy: expect.stringContaining('paused again') });
  expect((await commands.run(options))?.step.id).toBe('survivors');
});
