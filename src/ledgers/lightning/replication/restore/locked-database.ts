import { existsSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { defineError, getErrorMessage } from '#core/errors.ts';

export const DatabaseUnusable = defineError('DatabaseUnusable', 'usage', (file: string, reason: string) => [
  `the node’s database ${file} cannot be used: ${reason}`,
  'Run `ledgerhold lightning check` as the user of lightningd, with the arguments of lightningd after `--`.',
]);

/** Runs `task` while a stopped node's database file is self-contained and locked against writes. */
export async function withLockedDatabase<Result>(
  file: string,
  task: (database: DatabaseSync) => Promise<Result>,
): Promise<Result> {
  if (!existsSync(file)) throw new DatabaseUnusable(file, 'it does not exist');
  using database = new DatabaseSync(file);
  try {
    // Checkpoints the WAL, or rolls back a journal, left by a crash.
    database.exec('PRAGMA wal_checkpoint(TRUNCATE); BEGIN IMMEDIATE');
  } catch (error) {
    throw new DatabaseUnusable(file, getErrorMessage(error));
  }
  return await task(database);
}
