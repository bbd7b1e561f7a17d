import type { SetupLedger } from '#features/setup/ledger.ts';

export const cantonSetup: SetupLedger = {};
