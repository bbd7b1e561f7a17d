import { type LogRecord, RECORD } from './record.ts';

/**
 * Yields the records that make up the newest state, in order. Of several writes with one version, the last counts:
 * logs of earlier releases have those. `omitNewestWrite` leaves out the newest write, which the next log file repeats.
 */
export function* dropReplacedWrites(records: Iterable<LogRecord>, omitNewestWrite = false): Generator<LogRecord> {
  let write: LogRecord | undefined;
  let after: LogRecord[] = [];
  for (const record of records) {
    if (record.kind === RECORD.pragmas) {
      after.push(record);
      continue;
    }
    if (write !== undefined && write.version !== record.version) yield write;
    yield* after;
    write = record;
    after = [];
  }
  if (write !== undefined && !omitNewestWrite) yield write;
  yield* after;
}
