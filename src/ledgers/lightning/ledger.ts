import type { LedgerEntry } from '#features/shared/ledger-table.ts';
import { CLOSE_CHANNELS } from './restore/hazards.ts';

export const lightning: LedgerEntry = {
  protocols: ['lightning'],
  hazards: [CLOSE_CHANNELS],
  load: {
    backup: async () => (await import('./backup/hooks.ts')).lightningBackup,
    checks: async () => (await import('./checks/hooks.ts')).lightningChecks,
    restore: async () => (await import('./restore/hooks.ts')).lightningRestore,
    setup: async () => (await import('./setup/hooks.ts')).lightningSetup,
  },
};
