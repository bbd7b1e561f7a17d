import type { ProtocolOrdering } from '../../protocol.ts';
import { cantonOrdering } from '../ordering.ts';

/** A super validator runs a full synchronizer node, so every database is required except the BFT orderer's. */
const databases = Object.fromEntries(
  Object.entries(cantonOrdering.roles).map(([name, role]) => [name, { ...role, required: name !== 'cantonbft' }]),
);

export const spliceSvOrdering: ProtocolOrdering = {
  ...cantonOrdering,
  name: 'splice-sv',
  title: 'Splice super validator',
  roles: {
    identities: {
      kind: 'identities',
      holds: 'ids and keys of participant, sequencer and mediator, to recover the coins if no database can be restored',
      required: true,
    },
    cometbft: {
      kind: 'fetched',
      holds: 'a reference to a snapshot of CometBFT’s volume, which needs no order',
      required: false,
    },
    ...databases,
  },
};
