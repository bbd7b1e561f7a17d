import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { UNFINISHED } from '../log/files.ts';

const fileIn = (folder: string): string => join(folder, 'in-vault');

/** Who ships the node's log, in `folder`, tells the replica which version the vault has. It is read from the vault again at each start. */
export function noteInVault(folder: string, version: number): void {
  if (versionInVault(folder) === version) return;
  writeFileSync(fileIn(folder) + UNFINISHED, String(version), { mode: 0o600 });
  renameSync(fileIn(folder) + UNFINISHED, fileIn(folder));
}

/** Undefined if there is no vault, or it has nothing yet. */
export const versionInVault = (folder: string): number | undefined =>
  existsSync(fileIn(folder)) ? Number(readFileSync(fileIn(folder), 'utf8')) : undefined;
