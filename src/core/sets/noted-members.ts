import { tryParseJson } from '../parsing/json.ts';
import { Reading } from './positions.ts';
import type { Captured } from './receipts.ts';

/** Backups up to 0.12.0 have the members of a sequencer of Canton 3.7 in this note, and not in the receipt's reading. */
export const MEMBERS_NOTE = 'members';

/** The reading of a receipt as it was captured. */
export function getReadingWithMembers(end: Pick<Captured, 'reading' | 'notes'> | undefined): Reading | undefined {
  const noted = end?.notes[MEMBERS_NOTE];
  if (noted === undefined) return end?.reading;
  return Reading.safeParse(Object.assign({}, tryParseJson(noted), end?.reading)).data ?? end?.reading;
}
