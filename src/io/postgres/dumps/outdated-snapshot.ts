import { dropFailure, type LedgerholdError, tryRead } from '#core/errors.ts';
import { StandbyConflict } from '#core/replication/dump-standby.ts';
import { CaptureFailed } from '#core/sets/receipts.ts';
import { escapeInvisible } from '#core/text/printable.ts';
import { DatabaseUnavailable, DumpGaveWay, TableChanged, TableLocked } from '../errors.ts';
import type { Snapshot } from '../sessions/snapshot.ts';
import { getSqlState, isUndefinedNameState } from '../sql-state.ts';

/** After these errors, the snapshot's session may not answer, or an immediate restart would meet the same lock. */
const FINAL_ERRORS: readonly string[] = [
  TableChanged.name,
  TableLocked.name,
  DumpGaveWay.name,
  DatabaseUnavailable.name,
  StandbyConflict.name,
];

/** Rejects with `TableChanged`. Call it after `pg_dump` has taken its locks, which prevent later changes. */
export async function assertTablesUnchanged(snapshot: Snapshot): Promise<void> {
  const change = await snapshot.findChange('tables');
  if (change !== undefined) throw createTableChangedError(snapshot, change);
}

/**
 * Rejects with `TableChanged`. Call it after the dump, because no table lock protects a schema's name or an enum. A dump
 * of many hours is not discarded because the snapshot's own connection was lost: this then resolves to that failure.
 */
export async function checkSchemasUnchanged(snapshot: Snapshot): Promise<LedgerholdError | undefined> {
  const read = await tryRead(() => snapshot.findChange('schemas'));
  if (read.failure !== undefined) return read.failure;

  if (read.value !== undefined) throw createTableChangedError(snapshot, read.value);
  return undefined;
}

/**
 * Returns `TableChanged` if a change since the snapshot can explain a dump's error, and otherwise that error. For
 * example, `pg_dump` fails on a dropped table, and a rewritten table of positions looks like an empty database.
 */
export async function explainDumpFailure(snapshot: Snapshot, error: unknown): Promise<unknown> {
  if (!(error instanceof CaptureFailed) || FINAL_ERRORS.includes(error.name)) return error;

  // A failed query has ended the session, but it used only names that the snapshot has.
  const change = isUndefinedNameState(getSqlState(error))
    ? 'a table or column was dropped or renamed'
    : // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the dump's own error is returned instead
      await snapshot.findChange('tables').catch(dropFailure(CaptureFailed));

  return change === undefined ? error : createTableChangedError(snapshot, change, { cause: error });
}

function createTableChangedError({ connection }: Snapshot, change: string, options?: ErrorOptions): CaptureFailed {
  return new TableChanged(
    escapeInvisible(`database ${connection.database}: ${change} after the dump’s snapshot was taken`),
    'The dump was not stored, because it could lack rows. Run the backup again when the migration has ended; the scheduler does so by itself. If this repeats, reschedule the job that changes the table, or use snapshots or pgBackRest.',
    options,
  );
}
