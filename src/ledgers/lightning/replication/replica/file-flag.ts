import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { syncFolderSync, writeFileAtomicallySync } from '#io/system/replace-file.ts';
import { readTextIfPresent } from '../log/files.ts';

/** A flag stored as a file, which may hold a text. Each change is on stable storage when its call returns. */
export class FileFlag {
  readonly #folder: string;
  readonly #file: string;
  #text: string | undefined;

  constructor(folder: string, name: string) {
    this.#folder = folder;
    this.#file = join(folder, name);
    this.#text = readTextIfPresent(this.#file);
  }

  get isSet(): boolean {
    return this.#text !== undefined;
  }

  get text(): string | undefined {
    return this.#text;
  }

  set(text = ''): void {
    writeFileAtomicallySync(this.#file, text);
    this.#text = text;
  }

  remove(): void {
    if (!this.isSet) return;
    rmSync(this.#file, { force: true });
    syncFolderSync(this.#folder);
    this.#text = undefined;
  }
}
