import { connectReplica } from '../connect.ts';
import type { NodeReport } from '../ports.ts';
import type { Connection } from './kept-connection.ts';
import { noReplica, readSettings } from './settings.ts';
import { spoolFolder } from './spool.ts';
import type { GreetedReplica, Spooling, SpoolPlace } from './spooling.ts';

/**
 * Connects to the replica named in this folder's settings, and sends it the spooled writes. The settings are read at
 * each call, so that they can be changed while the node runs.
 */
export async function openReplica(folder: string, spooling: Spooling, report: NodeReport): Promise<Connection> {
  const { replica, node, key, lease } = await readSettings(folder);
  if (replica === undefined) throw noReplica(folder);
  return greeted(await connectReplica({ ...replica, node, key, lease }), spooling, report);
}

/** Sends the report and drains the spool. Closes the connection if either fails. */
export async function greeted(replica: GreetedReplica, spooling: Spooling, report: NodeReport): Promise<Connection> {
  try {
    await replica.report(report);
    return await spooling.greet(replica);
  } catch (error) {
    await replica.close();
    throw error;
  }
}

/** Reads where, and within which limits, the node spools writes while its replica is unreachable. */
export async function spoolPlace(folder: string): Promise<SpoolPlace> {
  const { node, replica, spool } = await readSettings(folder);
  const policy = spool && { after: spool.afterSeconds * 1000, most: spool.megabytes * 1e6 };
  return { folder: spoolFolder(folder, node), replica: replica?.pin ?? '', policy };
}
