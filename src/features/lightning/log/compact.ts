import { renameSync } from 'node:fs';
import { type LogFiles, oldFiles, snapshotFile, syncFolder, UNFINISHED } from './files.ts';
import { removeInSteps } from './in-steps.ts';
import { rebuild } from './rebuild.ts';

export interface Compaction {
  readonly folder: string;
  /** What the new snapshot replaces. */
  readonly files: LogFiles;
  /** The number of the log that follows it. */
  readonly next: number;
}

/** Makes a snapshot of finished logs. They are removed only once it is on stable storage. Resolves to its version. */
export async function compact({ folder, files, next }: Compaction): Promise<number> {
  const unfinished = `${snapshotFile(folder, { number: next, version: 0 })}${UNFINISHED}`;
  const version = rebuild({ folder, files, to: unfinished, toCommitted: true });
  renameSync(unfinished, snapshotFile(folder, { number: next, version }));
  syncFolder(folder);
  for (const file of oldFiles(folder)) await removeInSteps(file);
  return version;
}
