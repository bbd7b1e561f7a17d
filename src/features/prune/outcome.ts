import { defineError } from '#core/errors.ts';

/** The result of retention: lines for the log, and damaged sets. */
export interface RetentionOutcome {
  readonly done: readonly string[];
  readonly damaged: readonly string[];
}

/** Retention has found kept backups whose files are missing or incomplete. */
export const BackupDamaged = defineError('BackupDamaged', 'violation', (damaged: readonly string[]) => [
  damaged.join('; '),
  'Run `ledgerhold verify --all`, and put back what it names from another copy. If that is impossible, as for a snapshot, take a newer backup and run `ledgerhold prune --damaged`.',
]);
