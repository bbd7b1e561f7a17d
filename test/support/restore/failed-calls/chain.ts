import { NodeUnavailable } from '../../../../src/core/chain/chain.ts';
import type { NamedNode } from '../../../../src/features/restore/ledgers/chain/survey.ts';
import { KEYS } from '../../chain/validators.ts';
import { ChainWorld, FORK } from '../chain-world.ts';
import type { FailIfDue, SweptRecovery } from './sweep.ts';

const BUSY = new NodeUnavailable('the node answers with 503', 'Run this again.');

function interceptNode(node: NamedNode, failIfDue: FailIfDue): NamedNode {
  const open: NamedNode['open'] = async (...args) => {
    const live = await node.open(...args);
    return {
      ...live,
      readHead: async () => {
        failIfDue(node.name, BUSY);
        return live.readHead();
      },
      readHash: async (number) => {
        failIfDue(node.name, BUSY);
        return live.readHash(number);
      },
      ask: async (method) => {
        failIfDue(`${node.name} ${method}`, BUSY);
        return live.ask?.(method);
      },
    };
  };
  return { ...node, open };
}

function intercept(world: ChainWorld, failIfDue: FailIfDue): void {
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
      'its peers are on another branch': {
        happen: ({ peers }) => peers.map((peer) => Object.assign(peer, { blocks: FORK })),
      },
    },
  }),
);
