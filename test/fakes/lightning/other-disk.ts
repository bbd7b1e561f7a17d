import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { SPOOLS_FOLDER } from '../../../src/features/lightning/plugin/spool.ts';

/** A folder on another device than the temporary folder, as a spool needs it. Removed with its scope. */
export class OtherDisk implements Disposable {
  readonly path: string = mkdtempSync('/dev/shm/ledgerhold-disk-');

  /** Makes it the spool of the node in this network folder, as the manual does. */
  linkAsSpool(folder: string): void {
    symlinkSync(this.path, join(folder, SPOOLS_FOLDER));
  }

  [Symbol.dispose](): void {
    rmSync(this.path, { recursive: true, force: true });
  }
}
