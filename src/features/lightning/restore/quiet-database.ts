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

/** Runs `act` while the file of a stopped node is whole by itself, and nobody can change it. */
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
      // Finishes or undoes what a crash has left beside the file.
      database.exec('PRAGMA wal_checkpoint(TRUNCATE); BEGIN IMMEDIATE');
    } catch (error) {
      throw new DatabaseUnusable(file, messageOf(error));
    }
    return await act();
  } finally {
    database.close();
  }
}
