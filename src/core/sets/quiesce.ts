import { formatCount } from '../text/format-count.ts';
import { matchesRecordedReading, type Reading } from './positions.ts';
import { defineCaptureFailure } from './receipts.ts';

/** Somebody writes to a database, or may do so, although its writers were stopped. */
export const NotQuiet = defineCaptureFailure('NotQuiet', 'external', (component: string, why: string) => [
  `${component} was not quiet while the writers were stopped: ${why}; no backup was made`,
  'Make sure that `quiesce.stop` stops every program that writes to this database, and that nothing starts them again.',
]);

/** The evidence of write activity in a database at one moment. */
export interface WriteActivity {
  /** Connections that may write, for display. */
  readonly writers: readonly string[];
  /** The server's count of changed rows. Undefined if it does not report one. */
  readonly rowsChanged: number | undefined;
  readonly reading: Reading;
}

/** Throws `NotQuiet` unless nothing can have written to the database between the two observations. */
export function assertNoWrites(component: string, before: WriteActivity, after: WriteActivity): void {
  const writers = [...new Set([...before.writers, ...after.writers])];
  if (writers.length > 0) throw new NotQuiet(component, `connected, and may write: ${writers.join(', ')}`);
  if (before.rowsChanged === undefined || after.rowsChanged === undefined) {
    throw new NotQuiet(component, 'the server does not say how many rows were changed');
  }
  if (before.rowsChanged !== after.rowsChanged) {
    throw new NotQuiet(
      component,
      `${formatCount(Math.abs(after.rowsChanged - before.rowsChanged), 'row was', 'rows were')} changed`,
    );
  }
  if (!matchesRecordedReading(before.reading, after.reading)) throw new NotQuiet(component, 'its position has changed');
}

/** An RDS snapshot took too long while the writers were stopped, so they are started again. */
export const StoppedTooLong = defineCaptureFailure('StoppedTooLong', 'external', (what: string, minutes: number) => [
  `the snapshot of ${what} was not available after ${formatCount(minutes, 'minute')}, and the writers cannot stay stopped any longer; no backup was made`,
  'Run the backup again when RDS has finished it: the next snapshot has only what has changed since, and takes less time.',
]);

/** How long writers may stay stopped for an RDS snapshot. Only a large database's first snapshot takes longer. */
const MAX_STOP_MINUTES = 30;

/** Throws `StoppedTooLong` if `seconds`, the time since the snapshots were requested, exceeds the limit. */
export function assertWritersNotStoppedTooLong(pendingDatabases: readonly string[], seconds: number): void {
  if (seconds > MAX_STOP_MINUTES * 60) throw new StoppedTooLong(pendingDatabases.join(', '), MAX_STOP_MINUTES);
}
