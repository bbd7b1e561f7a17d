// Written by `npm run generate` from src/protocols/ledgers.ts.
export const splice = { title: 'Splice validator', commands: ['recover', 'derive-identities', 'roll-forward', 'data-snapshot', 'place-snapshot', 'remove-snapshot'] };
export const multichain = { title: 'MultiChain', commands: ['sync-standby'] };
