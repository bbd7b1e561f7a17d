import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import { loadCantonWorld } from '../canton-fakes.ts';
import type { Address, CantonWorld } from '../canton-world.ts';
import { replaceExports } from '../replace-exports.ts';
import type { FailIfDue, SweptRecovery } from './sweep.ts';

// A read that fails is repeated after a pause.
await replaceExports('local/timers', { pause: async () => {} });
const World = await loadCantonWorld();
const { FailoverWorld } = await import('../failover-world.ts');
const { NetworkWorld } = await import('../network-world.ts');
const { RdsWorld } = await import('../rds-world.ts');
const { VolumeWorld } = await import('../volume-world.ts');
const { interceptMethod, interceptVault } = await import('./sweep.ts');

const FULL = new DatabaseUnavailable('sorry, too many clients already', 'Run this again.');

export function interceptCanton(world: CantonWorld, failIfDue: FailIfDue): void {
  // The world calls its own methods without an address.
  const logIn = (address?: Address) => address && failIfDue(`${address.database} on ${address.host}`, FULL);
  interceptMethod(world, 'connect', logIn);
  interceptMethod(world, 'readFacts', logIn);
  interceptVault(world.vault, failIfDue);
}

const common = {
  intercept: interceptCanton,
  hasStarted: ({ acts }: CantonWorld) => acts.some((act) => /^start-.*bank/.test(act)),
};
const RESTORED = /^restore-bank/;

const otherIdentity = { after: RESTORED, happen: (world: CantonWorld) => (world.database.identity = 'fresh') };
const ahead = { after: RESTORED, happen: (world: CantonWorld) => world.takeSequencerBack() };
const oldCopy = { happen: (world: CantonWorld) => world.start('old') };

export const CANTON_RECOVERIES: SweptRecovery<CantonWorld>[] = [
  {
    ...common,
    name: 'a participant from a dump',
    create: () => World.create(),
    dangers: { 'it is ahead of its sequencer': ahead, 'the old copy runs': oldCopy },
  },
  {
    ...common,
    name: 'a participant by pgBackRest',
    create: () => World.create({ isPhysical: true }),
    dangers: { 'it has another identity': otherIdentity },
  },
  { ...common, name: 'a volume', create: () => VolumeWorld.create(), dangers: { 'the old copy runs': oldCopy } },
  {
    ...common,
    name: 'a network',
    create: () => NetworkWorld.create(),
    dangers: { 'its participant has another identity': otherIdentity },
  },
  {
    ...common,
    name: 'an RDS instance that takes the old name',
    create: () => RdsWorld.create(),
    dangers: { 'it is ahead of its sequencer': ahead, 'the old copy runs': oldCopy },
  },
  {
    ...common,
    name: 'an RDS instance with a new name',
    create: () => RdsWorld.create({ hasNewNames: true }),
    dangers: { 'the old copy returns': { ...oldCopy, after: /^endpoints-/ } },
  },
  {
    ...common,
    name: 'a participant whose standby takes over',
    create: async () => {
      const world = await FailoverWorld.create();
      const byHand = world.doByHand.bind(world);
      const doByHand = (step: string) => (step === 'sources' ? world.useHosts('standby') : byHand(step));
      return Object.assign(world, { doByHand });
    },
    dangers: {
      'the old server is in use again': { after: /^promote/, happen: (world) => Object.assign(world, { old: 'used' }) },
    },
  },
];
