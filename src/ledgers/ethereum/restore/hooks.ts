import type { RestoreLedger } from '#features/restore/contracts/ledger.ts';

export const ethereumRestore: RestoreLedger = {};
