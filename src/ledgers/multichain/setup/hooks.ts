import type { SetupLedger } from '#features/setup/ledger.ts';
import { discoverMultiChain } from './discover.ts';

export const multichainSetup: SetupLedger = {
  nodeFolder: {
    protocol: 'multichain',
    title: 'MultiChain',
    example: '~/.multichain/CHAIN',
    mark: 'params.dat',
    takesUrl: true,
    discover: discoverMultiChain,
  },
};
