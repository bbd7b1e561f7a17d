import type { LedgerEntry } from '#features/shared/ledger-table.ts';

export const ethereum: LedgerEntry = {
  protocols: ['ethereum', 'tessera'],
  load: {
    checks: async () => (await import('./checks/hooks.ts')).ethereumChecks,
    restore: async () => (await import('./restore/hooks.ts')).ethereumRestore,
    setup: async () => (await import('./setup/hooks.ts')).ethereumSetup,
  },
};
