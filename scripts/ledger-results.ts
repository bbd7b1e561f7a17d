// Written by `npm run generate` from the ledgers’ folders.
export * from '#cli/ledgers/lightning/results.ts';
export * from '#cli/ledgers/multichain/results.ts';
