import { expect, test } from '@jest/globals';
import { createWorld, disturbEveryBoundary, HUMAN_DISTURBANCES } from '#test/support/lightning/lightning-lab.ts';
import type { LightningWorld as World } from '#test/support/lightning/lightning-world.ts';
import type { Disturbance } from '#test/support/restore/disturbances.ts';
import { IS_LONG_RUN } from '#test/support/seeds.ts';

const ON_BOTH_ROUTES: Record<string, Disturbance<World>> = {
  'the node starts': (world) => world.start(),
  'the node dies': (world) => world.stop(),
  'the folder is lost again': (world) => world.loseFolder(),
  'the node comes back empty': (world) => {
    world.loseFolder();
    return world.start();
  },
};

const WITH_REPLICA: Record<string, Disturbance<World>> = {
  ...ON_BOTH_ROUTES,
  ...HUMAN_DISTURBANCES,
  'the old node returns': (world) => world.returnOldNode(),
  'another machine restores the node': (world) => ++world.replica.lease,
  'the disk goes back': (world) => {
    world.stop();
    world.writeDatabase(99);
  },
  'the replica forgets the restore': (world) => (world.replica.lease = 1),
};

test.each(Object.entries(WITH_REPLICA))('a Lightning node is recovered if, after any step, %s', async (_, disturb) => {
  expect(await disturbEveryBoundary(createWorld, disturb)).toEqual([]);
});

test.each(Object.entries(ON_BOTH_ROUTES).filter(([name]) => IS_LONG_RUN || /starts|empty/.test(name)))(
  'its channels are closed safely if, after any step, %s',
  async (_, disturb) => {
    expect(await disturbEveryBoundary(() => createWorld('closing'), disturb)).toEqual([]);
  },
);
