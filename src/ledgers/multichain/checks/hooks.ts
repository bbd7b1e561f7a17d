import type { ChecksLedger } from '#features/checks/ledger.ts';

export const multichainChecks: ChecksLedger = {};
