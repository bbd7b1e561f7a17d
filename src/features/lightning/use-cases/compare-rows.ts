import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describeFirstDifferingRow } from '../different-row.ts';
import { checkIntegrityAndReadVersion } from '../log/rebuild.ts';
import type { PrecheckResult } from '../plugin/precheck.ts';
import { withLockedDatabase } from '../restore/locked-database.ts';
import type { LocalNode } from './local-node.ts';

/**
 * Compares every row of the stopped node's database with the newest one of the replica, which rebuilds it. Rejects with
 * `NodeRuns` if lightningd is running, because reading its database could crash it.
 */
export async function compareLocalRowsWithReplica({ folder, database, connect }: LocalNode): Promise<PrecheckResult> {
  if (!existsSync(database)) return { problems: [], open: [] };
  return withLockedDatabase(folder, database, async () => {
    // Downloads into the node's own folder: the database may be too large for the system's temporary folder.
    const tempFolder = await mkdtemp(join(folder, 'ledgerhold-check-'));
    const replica = await connect();
    try {
      const newest = join(tempFolder, 'newest');
      const { version } = await replica.download(newest);
      if (checkIntegrityAndReadVersion(database) !== version) {
        const reason = `lightningd was killed before it had version ${version}, so no rows were compared: \`ledgerhold lightning snapshot\` does it`;
        return { problems: [], open: [reason] };
      }
      const row = describeFirstDifferingRow(database, newest);
      if (row === undefined) return { problems: [], open: [] };
      const problem = `the database has version ${version}, but differs from the replica's in ${row}. It may be an old file with the journal of a newer one: move it away, and run \`ledgerhold lightning restore\``;
      return { problems: [problem], open: [] };
    } finally {
      await replica.close();
      await rm(tempFolder, { recursive: true });
    }
  });
}
