import { existsSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { defineError, messageOf } from '../../../core/errors.ts';
import { nodeRuns } from '../node-runs.ts';

export const NodeRuns = defineError('NodeRuns', 'refused', (folder: string) => [
  `lightningd runs in ${folder}, and may change its database at any time`,
  'Stop it with `lightning-cli stop`, then run this again.',
]);

export const DatabaseUnusable = defineError('DatabaseUnusable', 'usage', (file: string, why: string) => [
  `the node’s database ${file} cannot be used: ${why}`,
  'Run this as the user of lightningd, and give the arguments of lightningd after `--`.',
]);

/** Runs `task` while a stopped node's database file is self-contained and locked against writes. */
export async function withQuietDatabase<Result>(
  folder: string,
  file: string,
  act: () => Promise<Result>,
): Promise<Result> {
  if (await nodeRuns(folder)) throw new NodeRuns(folder);
  if (!existsSync(file)) throw new DatabaseUnusable(file, 'it does not exist');
  const database = new DatabaseSync(file);
  try {
    try {
      // Checkpoints the WAL, or rolls back a journal, left by a crash.
      database.exec('PRAGMA wal_checkpoint(TRUNCATE); BEGIN IMMEDIATE');
    } catch (error) {
      throw new DatabaseUnusable(file, messageOf(error));
    }
    return await act();
  } finally {
    database.close();
  }
}
