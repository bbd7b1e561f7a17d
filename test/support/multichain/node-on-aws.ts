import { makeNetwork } from '../../fakes/multichain/network.ts';
import type { KeyedNode } from '../deployment/keyed-node.ts';
import { startNodeWithAllKeys } from './multichain.ts';

export const name = 'master';

export const start: KeyedNode['start'] = async ({ vpc, password, secret }) => {
  const fake = await startNodeWithAllKeys(makeNetwork(5), { password });
  const auth = `{ password: { secretsManager: '${secret}' } }`;
  return {
    fake,
    settings: `protocol: multichain, blockchain: chain-1, rpc: '${fake.origin}', auth: ${auth}, vpc: ${vpc}`,
  };
};
