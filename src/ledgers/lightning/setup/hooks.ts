import type { SetupLedger } from '#features/setup/ledger.ts';
import { discoverLightning } from './discover.ts';

export const lightningSetup: SetupLedger = {
  nodeFolder: {
    protocol: 'lightning',
    title: 'Core Lightning',
    example: '~/.lightning/bitcoin',
    mark: 'hsm_secret',
    takesUrl: false,
    discover: discoverLightning,
  },
};
