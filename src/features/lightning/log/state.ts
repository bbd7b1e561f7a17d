import type { Newest } from './decide.ts';
import { versionsBetween } from './decide.ts';
import { type LogRecord, RECORD } from './record.ts';

/** What has to be known of the records so far to judge the next one, and to begin a new file. */
export class LogState {
  #newest: Newest | undefined;
  /** By digest. */
  readonly #carried = new Map<string, LogRecord>();

  /** `version` is that of the snapshot before the first record. */
  constructor(version: number | undefined) {
    this.#newest = version === undefined ? undefined : { version, write: undefined, record: undefined };
  }

  get newest(): Newest | undefined {
    return this.#newest;
  }

  /**
   * The records that begin a new file: the newest write, because the node may replace it, and each of the PRAGMAs, because
   * they hold for what follows them.
   */
  get carried(): readonly LogRecord[] {
    return [...this.#carried.values()];
  }

  /** False if the record cannot follow the others: some are missing. */
  add(record: LogRecord): boolean {
    const { kind, version, digest } = record;
    const isWrite = kind === RECORD.write;
    const ahead = versionsBetween(this.#newest?.version ?? 0, version);
    if (isWrite && ahead !== 0 && ahead !== 1) return false;
    for (const [key, carried] of this.#carried)
      if (key === digest || (isWrite && carried.kind === RECORD.write)) this.#carried.delete(key);
    this.#carried.set(digest, record);
    this.#newest = isWrite
      ? { version, write: digest, record: digest }
      : { version: this.#newest?.version ?? version, write: this.#newest?.write, record: digest };
    return true;
  }
}
