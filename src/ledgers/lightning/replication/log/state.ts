import type { LogHead } from './decide.ts';
import { getVersionDelta } from './decide.ts';
import { type LogRecord, RECORD } from './record.ts';

/** Tracks what is needed from the records so far to validate the next record and to start a new log file. */
export class LogState {
  #newest: LogHead | undefined;
  /** The records to copy into the next log file (the newest write and all PRAGMAs), keyed by their digest. */
  readonly #carried = new Map<string, LogRecord>();

  /** `version` is that of the snapshot before the first record. */
  constructor(version: number | undefined) {
    this.#newest = version === undefined ? undefined : { version, write: undefined, record: undefined };
  }

  get newest(): LogHead | undefined {
    return this.#newest;
  }

  /**
   * The records to copy to the start of a new file: the newest write, because the node may repeat it, and all PRAGMAs,
   * because they apply to later writes.
   */
  get carried(): readonly LogRecord[] {
    return [...this.#carried.values()];
  }

  /** Returns false if the record cannot follow the earlier ones because versions are missing. */
  tryAddRecord(record: LogRecord): boolean {
    const { kind, version, digest } = record;
    const isWrite = kind === RECORD.write;
    const ahead = getVersionDelta(this.#newest?.version ?? 0, version);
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
