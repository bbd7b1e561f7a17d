// Written by `npm run generate` from the ledgers’ folders.
export * from './canton/commands.ts';
export * from './lightning/commands.ts';
