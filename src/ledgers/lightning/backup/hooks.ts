import type { BackupLedger } from '#features/backup/ledger.ts';

export const lightningBackup: BackupLedger = {};
