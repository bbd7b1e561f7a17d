import type { ProtocolOrdering } from '../../protocol.ts';

export const spliceOrdering: ProtocolOrdering = {
  name: 'splice',
  title: 'Splice validator',
  roles: {
    identities: {
      kind: 'identities',
      holds: 'the participant’s id and keys, to onboard it again elsewhere',
      required: true,
    },
    app: { kind: 'database', holds: 'the data of another application of the participant', required: false },
    'validator-app': { kind: 'database', holds: 'the wallets and stores of the validator app', required: true },
    participant: { kind: 'database', holds: 'contracts, parties, users and private keys', required: true },
  },
  // Other apps come first, so that the validator's two databases can still share one snapshot.
  order: [
    ['app', 'validator-app'],
    ['validator-app', 'participant'],
  ],
  orderReason: 'the app must not have data that the restored participant does not have',
};
