import { findInsertedNodeId, tryReadDatabaseVars } from '../database-vars.ts';
import { WriteRefused } from '../errors.ts';
import { getLogPath, getSnapshotPath, listLogFiles } from '../log/files.ts';
import { readLogFile } from '../log/read.ts';
import { RECORD_HEADER_BYTES } from '../log/record.ts';

/** How many log records are searched for the node id. lightningd writes the id within its first ten changes. */
const MAX_RECORDS_TO_SEARCH = 1000;

/** Reads the id of the node whose database is stored in this folder. Undefined if the database has no id yet. */
export function readStoredNodeId(folder: string): string | undefined {
  const { snapshot, logs } = listLogFiles(folder);
  const stored = snapshot === undefined ? undefined : tryReadDatabaseVars(getSnapshotPath(folder, snapshot))?.nodeId;
  const [first] = logs;
  if (stored !== undefined || first === undefined) return stored;
  let owner: string | undefined;
  let count = 0;
  for (const { bytes } of readLogFile(getLogPath(folder, first))) {
    owner = findInsertedNodeId(bytes.subarray(RECORD_HEADER_BYTES)) ?? owner;
    count += 1;
    if (count === MAX_RECORDS_TO_SEARCH) break;
  }
  return owner;
}

/** Throws `WriteRefused` if the replica already stores a database with another node id under this node name. */
export function assertSameNode(
  nodeName: string,
  storedNodeId: string | undefined,
  offeredNodeId: string | undefined,
): void {
  if (storedNodeId === undefined || storedNodeId === offeredNodeId) return;
  throw new WriteRefused(
    `the replica stores the node ${storedNodeId} as ${nodeName}, and this database belongs to ${offeredNodeId ?? 'no node yet'}`,
    'Give this node a name of its own with `ledgerhold lightning setup --node NAME`, and start the replica with that name, too.',
  );
}
