import { makeNetwork } from '../../fakes/multichain/network.ts';
import { keep, SECRETS, type StartLedger } from '../../support/load/ledgers.ts';
import { testStatedLoad } from '../../support/load/stated-load.ts';
import { startNodeWithAllKeys } from '../../support/multichain/multichain.ts';

const startMultiChain: StartLedger = async (site) => {
  const node = keep(site, await startNodeWithAllKeys(makeNetwork(10), { password: SECRETS.PASSWORD }));
  const rpc = await site.traffic.watch(node.origin, 'http');
  return {
    protocol: 'multichain',
    blockchain: 'chain-1',
    acceptLoss: ['chain'],
    rpc,
    auth: { password: { env: 'PASSWORD' } },
  };
};

testStatedLoad('MultiChain with 10 keys', startMultiChain, 1);
