import type { LedgerEntry } from '#features/shared/ledger-table.ts';

export const multichain: LedgerEntry = {
  protocols: ['multichain'],
  load: {
    restore: async () => (await import('./restore/hooks.ts')).multichainRestore,
    setup: async () => (await import('./setup/hooks.ts')).multichainSetup,
  },
};
