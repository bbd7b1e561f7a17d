import { join } from 'node:path';
import { connectReplica } from '../connect.ts';
import type { NodeReport } from '../ports.ts';
import { type RuneKeys, readRuneKeys } from '../runes.ts';
import type { ReplicaConnection } from './persistent-connection.ts';
import { createNoReplicaError, readSettings } from './settings.ts';
import { findSpoolDiskProblem, getSpoolFolder } from './spool.ts';
import type { SpoolConfig, Spooling, SpoolReplica } from './spooling.ts';

/**
 * Connects to the replica named in this folder's settings, and sends it the spooled writes. The settings are read at
 * each call, so that they can be changed while the node runs.
 */
export async function openConfiguredReplica(
  folder: string,
  spooling: Spooling,
  report: NodeReport,
): Promise<ReplicaConnection> {
  const { replica, node, key, lease } = await readSettings(folder);
  if (replica === undefined) throw createNoReplicaError(folder);
  return synchronizeReplica(await connectReplica({ ...replica, node, key, lease }), spooling, report);
}

/** Sends the report and drains the spool. Closes the connection if either fails. */
export async function synchronizeReplica(
  replica: SpoolReplica,
  spooling: Spooling,
  report: NodeReport,
): Promise<ReplicaConnection> {
  try {
    await replica.report(report);
    return await spooling.drainSpoolAndWrapConnection(replica);
  } catch (error) {
    await replica.close();
    throw error;
  }
}

export const readConfiguredRuneKeys = async (folder: string): Promise<RuneKeys> =>
  readRuneKeys(folder, (await readSettings(folder)).key);

/** Reads where, and within which limits, the node spools writes while its replica is unreachable. */
export async function readSpoolConfig(folder: string): Promise<SpoolConfig> {
  const { node, replica, spool } = await readSettings(folder);
  const policy = spool && { afterMs: spool.afterSeconds * 1000, maxBytes: spool.megabytes * 1e6 };
  // The plugin does not learn where `wallet=` puts the database. `check` does.
  const problem = spool && findSpoolDiskProblem(folder, join(folder, 'lightningd.sqlite3'));
  const place = { folder: getSpoolFolder(folder, node), replica: replica?.pin ?? '' };
  return { ...place, policy: problem === undefined ? policy : undefined, problem };
}
