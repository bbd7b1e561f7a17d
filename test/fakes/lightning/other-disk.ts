import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { SPOOLS_FOLDER } from '#ledgers/lightning/replication/plugin/spool.ts';

/** For the node whose spool must pass `lightning check`, which refuses one in memory. */
export const MEMORY_FOLDER = '/dev/shm';

/** `check` refuses a spool in memory, and the temporary folder may be in memory. */
export const DISK_FOLDER = '/var/tmp';

/** A folder on another device than the node, as a spool needs it. Removed with its scope. */
export class OtherDisk implements Disposable {
  readonly path: string;

  /** For a node in `MEMORY_FOLDER`, give `DISK_FOLDER`. */
  constructor(parent: string = MEMORY_FOLDER) {
    this.path = mkdtempSync(join(parent, 'ledgerhold-disk-'));
  }

  /** Makes it the spool of the node in this network folder, as the manual does. */
  linkAsSpool(folder: string): void {
    symlinkSync(this.path, join(folder, SPOOLS_FOLDER));
  }

  [Symbol.dispose](): void {
    rmSync(this.path, { recursive: true, force: true });
  }
}
