import type { ChecksLedger } from '#features/checks/ledger.ts';

export const cantonChecks: ChecksLedger = {};
