import { RpcUnavailable } from '#io/http/json-rpc-errors.ts';
import type { NamedNode } from '#ledgers/ethereum/restore/survey.ts';
import { KEYS } from '../../chain/validators.ts';
import { ChainWorld, FORK } from '../chain-world.ts';
import { type FailIfDue, interceptVault, type SweptRecovery } from './sweep.ts';

function interceptNode(node: NamedNode, failIfDue: FailIfDue): NamedNode {
  const busy = new RpcUnavailable(node.name, 'it answers 500');
  const open: NamedNode['open'] = async () => {
    const live = await node.open();
    return {
      ...live,
      readHead: async () => {
        failIfDue(node.name, busy);
        return live.readHead();
      },
      readHash: async (number) => {
        failIfDue(node.name, busy);
        return live.readHash(number);
      },
      ask: async (method, ...params) => {
        failIfDue(node.name, busy);
        return live.ask?.(method, ...params);
      },
    };
  };
  return { ...node, open };
}

async function intercept(world: ChainWorld, failIfDue: FailIfDue): Promise<void> {
  interceptVault(await world.ctx.openVault(), failIfDue);
  const prepareJob = world.prepareJob.bind(world);
  world.prepareJob = async () => {
    const job = await prepareJob();
    const others = (job.others ?? []).map((node) => interceptNode(node, failIfDue));
    return { ...job, own: interceptNode(job.own as NamedNode, failIfDue), others };
  };
}

export const CHAIN_RECOVERIES = (['halted', 'running'] as const).map(
  (network): SweptRecovery<ChainWorld> => ({
    name: `a validator of a ${network} network`,
    create: () => new ChainWorld(network),
    intercept,
    hasStarted: ({ own }) => own.isUp,
    dangers: {
      'the old copy runs': { happen: ({ spare }) => Object.assign(spare, { isUp: true, id: KEYS.own.id }) },
      'one node is on another branch': {
        happen: ({ spare }) => Object.assign(spare, { isUp: true, blocks: FORK }),
      },
      'its peers are on another branch': {
        happen: ({ peers }) => peers.map((peer) => Object.assign(peer, { blocks: FORK })),
      },
    },
  }),
);
