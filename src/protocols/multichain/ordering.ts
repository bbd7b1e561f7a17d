import type { ProtocolOrdering } from '../protocol.ts';

export const multichainOrdering: ProtocolOrdering = {
  name: 'multichain',
  title: 'MultiChain',
  roles: {
    state: {
      kind: 'fetched',
      holds: 'the data folder of a stopped replica: wallet, blocks, and off-chain items, which no peer may have',
      required: false,
    },
    keys: {
      kind: 'fetched',
      holds: 'the private keys of the node’s wallet, its watch-only and multisig addresses, and its subscriptions',
      required: true,
    },
    'wallet-file': { kind: 'fetched', holds: 'a copy of wallet.dat', required: false },
    'wallet-dump': { kind: 'fetched', holds: 'every private key, unused ones too, as text', required: false },
  },
  order: [
    ['state', 'wallet-file'],
    ['state', 'wallet-dump'],
    ['wallet-file', 'keys'],
    ['wallet-dump', 'keys'],
  ],
  orderReason: 'the keys are read last, so that they include any address created during the backup',
};
