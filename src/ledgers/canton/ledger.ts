import type { LedgerEntry } from '#features/shared/ledger-table.ts';

export const canton: LedgerEntry = {
  protocols: ['canton', 'canton-users', 'splice', 'splice-sv'],
  load: {
    backup: async () => (await import('./backup/hooks.ts')).cantonBackup,
    checks: async () => (await import('./checks/hooks.ts')).cantonChecks,
    restore: async () => (await import('./restore/hooks.ts')).cantonRestore,
    setup: async () => (await import('./setup/hooks.ts')).cantonSetup,
  },
};
