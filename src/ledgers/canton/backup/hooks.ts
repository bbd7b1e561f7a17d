import type { BackupLedger } from '#features/backup/ledger.ts';
import { cantonDatabases } from './database-hooks.ts';
import { createPairedDumps } from './paired-dumps.ts';
import { findStopRisk, listNotStoppedWarnings } from './unstoppable.ts';
import { listOrdererWarnings, listRestartWarnings } from './warnings.ts';

export const cantonBackup: BackupLedger = {
  ...cantonDatabases,
  createPairedDumps,
  findStopRisk,
  listStopWarnings: listNotStoppedWarnings,
  listRestartWarnings,
  listLayoutWarnings: listOrdererWarnings,
};
