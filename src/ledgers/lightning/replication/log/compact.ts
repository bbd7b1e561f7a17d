import { renameSync } from 'node:fs';
import { syncFolderSync, UNFINISHED_SUFFIX } from '#io/system/replace-file.ts';
import { getSnapshotPath, type LogFiles, listFilesBeforeNewestSnapshot } from './files.ts';
import { removeGradually } from './in-steps.ts';
import { rebuildDatabase } from './rebuild.ts';

export interface Compaction {
  readonly folder: string;
  /** The files that the new snapshot replaces. */
  readonly files: LogFiles;
  /** The number of the log that follows the new snapshot. */
  readonly next: number;
}

/** Compacts finished logs into a snapshot, and removes them once it is on stable storage. Resolves to its version. */
export async function compactLogsIntoSnapshot({ folder, files, next }: Compaction): Promise<number> {
  const unfinished = `${getSnapshotPath(folder, { number: next, version: 0 })}${UNFINISHED_SUFFIX}`;
  const version = rebuildDatabase({ folder, files, to: unfinished, toCommitted: true });
  renameSync(unfinished, getSnapshotPath(folder, { number: next, version }));
  syncFolderSync(folder);
  for (const file of listFilesBeforeNewestSnapshot(folder)) await removeGradually(file);
  return version;
}
