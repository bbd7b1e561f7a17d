import type { ProtocolOrdering } from '../protocol.ts';

export const lightningOrdering: ProtocolOrdering = {
  name: 'lightning',
  title: 'Core Lightning',
  // The database is no component: an old copy of it loses the funds of its channels.
  roles: {
    'hsm-secret': { kind: 'fetched', holds: 'the secret that all keys of the node come from', required: true },
    'emergency-recover': { kind: 'fetched', holds: 'what peers need to close the channels', required: true },
  },
  order: [],
  orderReason: 'the secret never changes, so that either can be captured first',
};
