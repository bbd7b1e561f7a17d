import { describe, expect, test } from '@jest/globals';
import { loadCantonWorld } from '#test/support/restore/canton-fakes.ts';
import type { CantonWorld } from '#test/support/restore/canton-world.ts';
import { type Disturbance, disturbEveryBoundary, HUMAN_DISTURBANCES } from '#test/support/restore/disturbances.ts';
import { IS_LONG_RUN } from '#test/support/seeds.ts';

const World = await loadCantonWorld();
const { NetworkWorld } = await import('#test/support/restore/network-world.ts');
const { RdsWorld } = await import('#test/support/restore/rds-world.ts');
const { VolumeWorld } = await import('#test/support/restore/volume-world.ts');

const DISTURBANCES: Record<string, Disturbance<CantonWorld>> = {
  'the node starts': (world) => world.start(),
  'the node dies': (world) => world.die(),
  'the machine reboots': (world) => world.reboot(),
  'the data is lost again': (world) => world.loseData(),
  'the old copy returns': (world) => world.start('old'),
  'the sequencer goes back': (world) => world.takeSequencerBack(),
  ...HUMAN_DISTURBANCES,
};

test.each(Object.entries(DISTURBANCES).filter(([name]) => /node dies|old copy/.test(name)))(
  'the recovery of a participant that starts before its app does no harm and ends well if, after any step, %s',
  async (_, disturb) => {
    expect(await disturbEveryBoundary(() => World.create({ isSplit: true }), disturb)).toEqual([]);
  },
);

// The gate plays everything on the first list, and on the others what meets their own steps.
describe.each<[string, () => Promise<CantonWorld>, RegExp]>([
  ['a participant from a dump that lacks a DAR', () => World.create({ lacksDar: true }), /./],
  ['a participant without a deployment', () => World.create({ isByHand: true }), /node starts|does the step/],
  ['a participant by pgBackRest', () => World.create({ isPhysical: true }), /node starts|reboots|lost again/],
  ['a network', () => NetworkWorld.create(), /goes back/],
  ['an RDS instance that takes the old name', () => RdsWorld.create(), /node starts/],
  ['an RDS instance with a new name', () => RdsWorld.create({ hasNewNames: true }), /old copy|lost again/],
  ['a volume', () => VolumeWorld.create(), /node starts/],
])('the recovery of %s', (_, create, inGate) => {
  test.each(Object.entries(DISTURBANCES).filter(([name]) => IS_LONG_RUN || inGate.test(name)))(
    'does no harm and ends well if, after any step, %s',
    async (_name, disturb) => {
      expect(await disturbEveryBoundary(create, disturb)).toEqual([]);
    },
  );
});

test.each(['start', 'stop'])(
  'the recovery of a network ends well if, after any step, the sequencer %ss',
  async (verb) => {
    expect(
      await disturbEveryBoundary(
        () => NetworkWorld.create(),
        (world) => world.doByHand(`${verb}-sync`),
      ),
    ).toEqual([]);
  },
);
