import { closeSync, existsSync, openSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { syncFolderSync } from '../../../io/system/replace-file.ts';

/** A flag stored as an empty file. Each change is on stable storage when its call returns. */
export class FileFlag {
  readonly #folder: string;
  readonly #file: string;
  #isSet: boolean;

  constructor(folder: string, name: string) {
    this.#folder = folder;
    this.#file = join(folder, name);
    this.#isSet = existsSync(this.#file);
  }

  get isSet(): boolean {
    return this.#isSet;
  }

  set(): void {
    closeSync(openSync(this.#file, 'a', 0o600));
    this.#isSet = true;
    syncFolderSync(this.#folder);
  }

  remove(): void {
    if (!this.#isSet) return;
    rmSync(this.#file, { force: true });
    syncFolderSync(this.#folder);
    this.#isSet = false;
  }
}
