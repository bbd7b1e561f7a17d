import type { ProtocolOrdering } from '../protocol.ts';

/** The part for steps that only plan: data without code. */
export const templateOrdering: ProtocolOrdering = {
  name: 'template',
  title: 'Template ledger',
  // A component's role is its name, unless the config has a `role`.
  roles: {
    keys: { kind: 'fetched', holds: 'the keys that the node signs with', required: true },
    indexer: { kind: 'database', holds: 'the data that it has read from the node', required: false },
    node: { kind: 'database', holds: 'the ledger', required: true },
  },
  // Capture the reader first: everything that it knows must be in the later capture of its source.
  order: [['indexer', 'node']],
  orderReason: 'the indexer must not know blocks that the restored node does not have',
};
