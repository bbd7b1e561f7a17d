import { LedgerholdError, readOrElse } from '#core/errors.ts';
import { WRITE_MARK, type WriteMark } from '#core/restore/notes/databases.ts';
import type { RunNotes } from '#core/restore/notes/notes.ts';
import { findNewestEventTime } from '#core/restore/survivors.ts';
import { NoSuchDatabase } from '#io/postgres/errors.ts';
import { getProtocol } from '#protocols/registry.ts';
import { openRdsDatabase } from '../../shared/databases/database-readers.ts';
import { DatabaseUnseen } from '../../shared/logins/database-access.ts';
import type { RunState } from '../contracts/recovery.ts';
import type { ConfiguredPart } from '../survey/parts.ts';

/** For a run that has compared marks: the writes that no mark shows. */
export const describeUncountedWrites = (notes: RunNotes): string[] =>
  notes.listSubjects(WRITE_MARK).length > 0
    ? [
        'Late writes to the old databases were counted by changed rows. DDL, TRUNCATE and databases that are not in the config were not counted.',
      ]
    : [];

export const isWrittenSince = (before: WriteMark, now: WriteMark): boolean =>
  now.position !== before.position || (before.rows !== undefined && now.rows !== before.rows);

/**
 * Undefined if the database was dropped, or this runner has never read it. Rejects with `DatabaseSilent` if it has
 * stopped answering. `identifier`: default: the config's.
 */
export async function readWriteMark(
  run: RunState,
  part: ConfiguredPart,
  identifier?: string,
): Promise<WriteMark | undefined> {
  const { readPositions, countChangedRows } = openRdsDatabase(run.ctx, part, { identifier });
  try {
    const { read } = getProtocol(part.config.protocol).positions;
    const found = read(part.role, await readPositions());
    const reading = found.status === 'known' ? found : undefined;
    const hasCounted = run.notes.get(WRITE_MARK, part.id)?.rows !== undefined;
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the outcome lists a database whose first mark has no rows as unchecked
    const rows = hasCounted ? await countChangedRows() : await readOrElse(countChangedRows, () => undefined);
    const position = (reading?.counters ?? []).map(({ value }) => value).toSorted();
    return { position: position.join(), rows, eventAt: reading && findNewestEventTime(reading) };
  } catch (error) {
    const isDropped = error instanceof LedgerholdError && error.cause instanceof NoSuchDatabase;
    if (isDropped || error instanceof DatabaseUnseen) return undefined;
    throw error;
  }
}
