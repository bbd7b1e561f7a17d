import { RpcUnavailable } from '#io/http/json-rpc-errors.ts';
import { interceptMethod, interceptVault, type SweptRecovery } from '../restore/failed-calls/sweep.ts';
import { createWorld, ctx } from './multichain-lab.ts';
import type { MultiChainWorld } from './multichain-world.ts';

export const MULTICHAIN_RECOVERIES: SweptRecovery<MultiChainWorld>[] = [
  {
    name: 'the only miner',
    create: createWorld,
    intercept: async (world, failIfDue) => {
      interceptVault(await ctx.openVault(), failIfDue);
      interceptMethod(world, 'answer', (url) => failIfDue(url, new RpcUnavailable(url, 'its work queue is full')));
    },
    hasStarted: ({ isRunning }) => isRunning,
    dangers: { 'the old master runs': { happen: (world) => world.startOldMaster() } },
  },
];
