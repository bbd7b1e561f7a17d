import type { LedgerEntry } from '#features/shared/ledger-table.ts';

export const multichain: LedgerEntry = {
  protocols: ['multichain'],
  load: {
    backup: async () => (await import('./backup/hooks.ts')).multichainBackup,
    checks: async () => (await import('./checks/hooks.ts')).multichainChecks,
    restore: async () => (await import('./restore/hooks.ts')).multichainRestore,
    setup: async () => (await import('./setup/hooks.ts')).multichainSetup,
  },
};
