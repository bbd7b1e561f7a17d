import * as z from 'zod';
import { LedgerholdError, queryWithFallback } from '../../../core/errors.ts';
import { tryParseJson } from '../../../core/parsing/json.ts';
import { findNewestEventTime } from '../../../core/restore/survivors.ts';
import { NoSuchDatabase } from '../../../io/postgres/errors.ts';
import { getProtocol } from '../../../protocols/registry.ts';
import { openRdsDatabase } from '../../shared/databases/database-readers.ts';
import { DatabaseUnseen } from '../../shared/logins/database-access.ts';
import type { RunState } from '../contracts/recovery.ts';
import type { ConfiguredPart } from '../survey/parts.ts';

/** Changes with every write to a database in RDS, also by a client that has come and gone between two looks. */
const WriteMark = z.object({
  position: z.string(),
  /** PostgreSQL's count of changed rows. Absent if the probe is of an earlier release. */
  rows: z.number().optional(),
  /** Of the newest ledger event, in milliseconds since 1970. */
  eventAt: z.number().optional(),
});
export type WriteMark = z.infer<typeof WriteMark>;

const NOTE_PREFIX = 'writes ';

export const getWriteMarkNote = ({ id }: ConfiguredPart): string => NOTE_PREFIX + id;

/** For a run that has compared marks: the writes that no mark shows. */
export const describeUncountedWrites = (notes: RunState['notes']): string[] =>
  Object.keys(notes).some((key) => key.startsWith(NOTE_PREFIX))
    ? [
        'Late writes to the old databases were counted by changed rows. DDL, TRUNCATE and databases that are not in the config were not counted.',
      ]
    : [];

export const findNotedMark = ({ notes }: RunState, part: ConfiguredPart): WriteMark | undefined =>
  WriteMark.safeParse(tryParseJson(notes[getWriteMarkNote(part)])).data;

export function noteMark({ notes }: RunState, part: ConfiguredPart, mark: WriteMark): void {
  notes[getWriteMarkNote(part)] = JSON.stringify(mark);
}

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
    const hasCounted = findNotedMark(run, part)?.rows !== undefined;
    const rows = hasCounted ? await countChangedRows() : (await queryWithFallback(countChangedRows, undefined)).answer;
    const position = (reading?.counters ?? []).map(({ value }) => value).toSorted();
    return { position: position.join(), rows, eventAt: reading && findNewestEventTime(reading) };
  } catch (error) {
    const isDropped = error instanceof LedgerholdError && error.cause instanceof NoSuchDatabase;
    if (isDropped || error instanceof DatabaseUnseen) return undefined;
    throw error;
  }
}
