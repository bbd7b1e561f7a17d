import { closeSync, existsSync, futimesSync, openSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** The file's time is updated at most this often. */
const PRECISION_MS = 1000;

/** When the node last sent a change, to the second. Stored as an empty file's mtime, so that it survives restarts. */
export class LastChange {
  readonly #file: string;
  #at: number;

  constructor(folder: string) {
    this.#file = join(folder, 'changed');
    this.#at = existsSync(this.#file) ? statSync(this.#file).mtimeMs : 0;
  }

  /** Undefined if the node has never sent a change. */
  get at(): Date | undefined {
    return this.#at === 0 ? undefined : new Date(this.#at);
  }

  /** Records the current time. Never throws, because the change itself is already stored. */
  touch(): void {
    const now = Date.now();
    if (Math.abs(now - this.#at) < PRECISION_MS) return;
    this.#at = now;
    try {
      const fd = openSync(this.#file, 'a', 0o600);
      futimesSync(fd, now / 1000, now / 1000);
      closeSync(fd);
    } catch {
      // On a full disk, for example, the time is kept in memory only.
    }
  }
}
