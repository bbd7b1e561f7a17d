import { connectReplica } from '../connect.ts';
import type { NodeReport } from '../ports.ts';
import type { Connection } from './kept-connection.ts';
import { noReplica, readSettings } from './settings.ts';
import { spoolFolder } from './spool.ts';
import type { GreetedReplica, Spooling, SpoolPlace } from './spooling.ts';

/**
 * The replica that the settings in this folder name, after it has what the spool has. They are read again each time, so that they
 * can be changed.
 */
export async function openReplica(folder: string, spooling: Spooling, report: NodeReport): Promise<Connection> {
  const { replica, node, key, lease } = await readSettings(folder);
  if (replica === undefined) throw noReplica(folder);
  return greeted(await connectReplica({ ...replica, node, key, lease }), spooling, report);
}

/** The connection is closed if this fails. */
export async function greeted(replica: GreetedReplica, spooling: Spooling, report: NodeReport): Promise<Connection> {
  try {
    await replica.report(report);
    return await spooling.greet(replica);
  } catch (error) {
    await replica.close();
    throw error;
  }
}

/** Where the node of these settings keeps changes while its replica is away. */
export async function spoolPlace(folder: string): Promise<SpoolPlace> {
  const { node, replica, spool } = await readSettings(folder);
  const policy = spool && { after: spool.afterSeconds * 1000, most: spool.megabytes * 1e6 };
  return { folder: spoolFolder(folder, node), replica: replica?.pin ?? '', policy };
}
