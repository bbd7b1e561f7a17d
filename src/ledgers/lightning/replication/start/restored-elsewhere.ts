import type { Replica } from '../connect.ts';
import { getVersionDelta } from '../log/decide.ts';

/** Describes the problem of a node whose lease was taken over by a restore. `spooled`: its spool's newest version. */
export async function diagnoseNodeRestoredElsewhere(
  replica: Replica,
  ownLease: number,
  localDatabaseVersion: number | undefined,
  spooled: number | undefined,
): Promise<string> {
  const problem = 'this node was restored on another machine';
  const { lease, version: stored, restoredVersion } = await replica.status();
  // A restore uploads the spooled writes after it takes the lease, so `restoredVersion` does not include them.
  const isTaken = spooled !== undefined && getVersionDelta(spooled, stored ?? 0) >= 0;
  const restored = isTaken ? spooled : restoredVersion;
  if (
    localDatabaseVersion === undefined ||
    restored === undefined ||
    getVersionDelta(restored, localDatabaseVersion) <= 0
  )
    return problem;
  const ahead = `${problem}, with version ${restored}, and this database has version ${localDatabaseVersion}. Keep it: the restored node has an old state`;
  // If the restored node has already run, the two databases have diverged, and neither has all changes.
  if (stored !== restored || lease !== ownLease + 1) return `${ahead}, and must close no channel itself`;
  await replica.report({ version: localDatabaseVersion });
  return `${ahead}, and has not run yet. Replace the restored database with this one, and run \`ledgerhold lightning snapshot\` there`;
}
