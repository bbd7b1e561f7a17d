import { closeSync, existsSync, futimesSync, openSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** Less often than this, in milliseconds, the time is not worth a write. */
const PRECISION = 1000;

/** When the node last sent a change, to a second. It is the time of an empty file, so that it outlives the replica. */
export class LastChange {
  readonly #file: string;
  #at: number;

  constructor(folder: string) {
    this.#file = join(folder, 'changed');
    this.#at = existsSync(this.#file) ? statSync(this.#file).mtimeMs : 0;
  }

  /** Undefined if there was none. */
  get at(): Date | undefined {
    return this.#at === 0 ? undefined : new Date(this.#at);
  }

  /** Never throws: the change is stored already. */
  touch(): void {
    const now = Date.now();
    if (Math.abs(now - this.#at) < PRECISION) return;
    this.#at = now;
    try {
      const fd = openSync(this.#file, 'a', 0o600);
      futimesSync(fd, now / 1000, now / 1000);
      closeSync(fd);
    } catch {
      // Such as a full disk: only this process knows the time then.
    }
  }
}
