import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeFileAtomicallySync } from '../../../io/system/replace-file.ts';

/**
 * The fencing number that a plugin needs in order to write. A restore raises it, so that the restored node can write
 * and the old one cannot.
 */
export class WriterLease {
  readonly #file: string;
  #number: number;

  constructor(folder: string) {
    this.#file = join(folder, 'lease');
    this.#number = existsSync(this.#file) ? Number(readFileSync(this.#file, 'utf8')) : 1;
  }

  get number(): number {
    return this.#number;
  }

  /** Returns when the number is on stable storage. */
  raise(newLeaseNumber: number): void {
    writeFileAtomicallySync(this.#file, `${newLeaseNumber}\n`);
    this.#number = newLeaseNumber;
  }
}
