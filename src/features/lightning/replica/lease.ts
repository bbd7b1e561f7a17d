import { closeSync, existsSync, fsyncSync, openSync, readFileSync, renameSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { syncFolder, UNFINISHED_SUFFIX } from '../log/files.ts';

/**
 * The fencing number that a plugin needs in order to write. A restore raises it, so that the restored node can write
 * and the old one cannot.
 */
export class Lease {
  readonly #file: string;
  readonly #folder: string;
  #number: number;

  constructor(folder: string) {
    this.#folder = folder;
    this.#file = join(folder, 'lease');
    this.#number = existsSync(this.#file) ? Number(readFileSync(this.#file, 'utf8')) : 1;
  }

  get number(): number {
    return this.#number;
  }

  /** Returns when the number is on stable storage. */
  raise(number: number): void {
    const fd = openSync(this.#file + UNFINISHED_SUFFIX, 'w', 0o600);
    try {
      writeSync(fd, `${number}\n`);
      fsyncSync(fd);
    } finally {
      closeSync(fd);
    }
    renameSync(this.#file + UNFINISHED_SUFFIX, this.#file);
    syncFolder(this.#folder);
    this.#number = number;
  }
}
