import { getDatabasePath } from '#protocols/lightning/lightningd-config.ts';
import { readNodeOptions } from '#protocols/lightning/socket.ts';
import type { Replica } from '../connect.ts';
import { type DatabaseVars, tryReadDatabaseVars } from '../database-vars.ts';
import { getVersionDelta } from '../log/decide.ts';
import type { PluginSettings } from '../plugin/settings.ts';
import { getSpoolFolder, readSpoolSummary } from '../plugin/spool.ts';
import type { ReplicaStatus } from '../ports.ts';

/** Reads the version of the database of the node in this network folder. Undefined if it cannot be read now. */
export async function readLocalVersion(folder: string): Promise<DatabaseVars | undefined> {
  const options = (await readNodeOptions(folder)) ?? [];
  return tryReadDatabaseVars(getDatabasePath({ folder, options }));
}

/**
 * Reads the replica's status, and closes the connection. If the node's database is ahead, as after a run without the
 * plugin, tells the replica first, which then restores nothing. Read `local` before this, because the node goes on.
 */
export async function reportVersionAndReadStatus(
  connection: Replica,
  { folder, settings }: { readonly folder: string; readonly settings: PluginSettings },
  local: DatabaseVars | undefined,
): Promise<ReplicaStatus> {
  await using replica = connection;
  const status = await replica.status();
  if (local === undefined || status.version === undefined) return status;
  if (getVersionDelta(status.newerVersion ?? status.version, local.version) <= 0) return status;

  // The report would stop the node that the replica serves now. `check` says what to do with this database.
  const isOtherNode = status.nodeId !== undefined && status.nodeId !== local.nodeId;
  if (isOtherNode || status.lease > settings.lease) return status;

  // The plugin sends these changes by itself, and a restore asks for the spool.
  const spooled = readSpoolSummary(getSpoolFolder(folder, settings.node))?.versions;
  if (spooled !== undefined && getVersionDelta(spooled.newest, local.version) <= 0) return status;

  await replica.report({ version: local.version });
  return await replica.status();
}
