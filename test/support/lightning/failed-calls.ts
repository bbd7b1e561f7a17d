import { TargetAway } from '#ledgers/lightning/replication/errors.ts';
import { interceptMethod, interceptVault, type SweptRecovery } from '../restore/failed-calls/sweep.ts';
import { createWorld } from './lightning-lab.ts';
import type { LightningWorld } from './lightning-world.ts';

const AWAY = new TargetAway('the replica has closed the connection', 'Run this again.');

const started = new WeakSet<LightningWorld>();

const report = (status: object) => (world: LightningWorld) => Object.assign(world.replicaStatus, status);

export const LIGHTNING_RECOVERIES: SweptRecovery<LightningWorld>[] = [
  {
    name: 'a node from its replica',
    create: () => createWorld(),
    intercept: async (world, failIfDue) => {
      interceptVault(await world.ctx.openVault(), failIfDue);
      interceptMethod(world, 'connect', () => failIfDue('replica', AWAY));
      interceptMethod(world, 'startForRun', () => started.add(world));
    },
    hasStarted: (world) => started.has(world),
    dangers: {
      'another machine restores it': { after: /^database$/, happen: report({ lease: 3 }) },
      'the replica forgets the lease': { after: /^database$/, happen: report({ lease: 1 }) },
    },
  },
];
