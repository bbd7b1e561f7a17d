import { statfsSync } from 'node:fs';
import { tryOrUndefined } from '#core/errors.ts';

/** Magic numbers of Linux (`statfs(2)`): tmpfs and ramfs. */
const MEMORY_FILE_SYSTEMS = new Set([0x01021994, 0x858458f6]);

/** False if the folder cannot be inspected, for example because it is missing: it is then not known to be in memory. */
export function isOnMemoryFileSystem(folder: string): boolean {
  const stats = tryOrUndefined(() => statfsSync(folder));
  return stats !== undefined && MEMORY_FILE_SYSTEMS.has(stats.type);
}
