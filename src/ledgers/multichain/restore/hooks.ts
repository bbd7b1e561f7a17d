import type { RestoreLedger } from '#features/restore/contracts/ledger.ts';

export const multichainRestore: RestoreLedger = {};
