import type { ProtocolOrdering } from '../../protocol.ts';

export const tesseraOrdering: ProtocolOrdering = {
  name: 'tessera',
  title: 'Tessera',
  roles: {
    tessera: {
      kind: 'database',
      holds: 'the payloads of private transactions; the chain has only their hashes',
      required: true,
    },
  },
  // No capture order is needed: a set has only Tessera's database, and the chain's blocks are backed up before it.
  order: [],
  orderReason:
    'after the end of the chain is fixed: a payload is stored before its hash can be in a block, so a later dump has it',
};
