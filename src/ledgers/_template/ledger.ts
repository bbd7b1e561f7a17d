import type { LedgerEntry } from '#features/shared/ledger-table.ts';

/** Every command loads this file, so it imports the hooks only on demand. */
export const template: LedgerEntry = {
  protocols: ['template'],
  load: {
    restore: async () => (await import('./restore/hooks.ts')).templateRestore,
  },
};
