import { existsSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { defineError, getErrorMessage } from '../../../core/errors.ts';
import { isNodeRunning } from '../node-running.ts';

export const NodeRuns = defineError('NodeRuns', 'refused', (folder: string) => [
  `lightningd is running in ${folder}, and may change its database at any time`,
  'Stop it with `lightning-cli stop`, then run this again.',
]);

export const DatabaseUnusable = defineError('DatabaseUnusable', 'usage', (file: string, reason: string) => [
  `the node’s database ${file} cannot be used: ${reason}`,
  'Run `ledgerhold lightning check` as the user of lightningd, with the arguments of lightningd after `--`.',
]);

/** Runs `task` while a stopped node's database file is self-contained and locked against writes. */
export async function withLockedDatabase<Result>(
  folder: string,
  file: string,
  task: (database: DatabaseSync) => Promise<Result>,
): Promise<Result> {
  if (await isNodeRunning(folder)) throw new NodeRuns(folder);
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
