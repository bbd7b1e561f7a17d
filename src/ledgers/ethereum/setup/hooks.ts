import type { SetupLedger } from '#features/setup/ledger.ts';

export const ethereumSetup: SetupLedger = {};
