import { tryParseJson } from '../parsing/json.ts';
import { getReadingIfKnown, Reading } from './positions.ts';
import type { Captured } from './receipts.ts';

export const MEMBERS_NOTE = 'members';

/**
 * For members that release 0.7.0 cannot read from the backup. If they were in the receipt's reading, that release would
 * find a difference, and call the backup damaged.
 */
export function moveMembersToNote(captured: Captured): Captured {
  const known = getReadingIfKnown(captured.reading);
  if (known === undefined) return captured;
  const { members, peers, ...reading } = known;
  if (members === undefined && peers === undefined) return captured;
  return { ...captured, reading, notes: { ...captured.notes, [MEMBERS_NOTE]: JSON.stringify({ members, peers }) } };
}

/** The reading of a receipt as it was captured. */
export function getReadingWithMembers(end: Pick<Captured, 'reading' | 'notes'> | undefined): Reading | undefined {
  const noted = end?.notes[MEMBERS_NOTE];
  if (noted === undefined) return end?.reading;
  return Reading.safeParse(Object.assign({}, tryParseJson(noted), end?.reading)).data ?? end?.reading;
}
