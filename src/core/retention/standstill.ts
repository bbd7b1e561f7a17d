import { findNewestEventTime } from '../restore/survivors.ts';
import { findStandstill } from '../sets/ledger-time.ts';
import { getReadingIfKnown } from '../sets/positions.ts';
import { getObservedReading, type ObservedCapture } from '../sets/probed.ts';

/** A participant's capture in the backup `seq`. */
interface ParticipantCapture extends ObservedCapture {
  readonly seq: number;
}

/** `unreadable`: its receipt is missing or has changed. Undefined: the backup never had a position. */
export type CaptureRead = ParticipantCapture | 'unreadable' | undefined;

/** Canton's and Splice's age limit for a restore. */
const LEDGER_AGE_HOURS = 30 * 24;

/** A deployment knows only the longest `maxSetAge` of all nodes, which must not shorten the limit of another. */
export const getDeployedAgeLimitHours = (longestSetAgeHours = 0): number =>
  Math.max(LEDGER_AGE_HOURS, longestSetAgeHours);

/** Backups that follow each other more closely may have the same position although the node works. */
const MIN_STANDSTILL_MS = 10 * 60_000;

/** Undefined if the capture has no position. With `byEvents`, only the time of the newest event counts. */
function formatPosition(capture: ObservedCapture, byEvents = false): string | undefined {
  const reading = getReadingIfKnown(getObservedReading(capture));
  if (reading === undefined || reading.counters.length === 0) return undefined;
  const counters = byEvents ? [] : reading.counters.map(({ value }) => value);
  return JSON.stringify([findNewestEventTime(reading), counters]);
}

/**
 * The number of the first backup with the position at which a participant stands still. Undefined if the participant
 * moves, or if no backup can have an earlier position. Searches by halves, because each capture takes a request.
 */
export async function findFirstStuckBackup(
  newestFirst: readonly (() => Promise<CaptureRead>)[],
): Promise<number | undefined> {
  const unreadable: number[] = [];
  const findKnown = async (from: number, to: number) => {
    for (let index = from; index < to; index += 1) {
      const capture = await newestFirst[index]?.();
      if (capture === 'unreadable') unreadable.push(index);
      else if (capture !== undefined && formatPosition(capture) !== undefined) return { ...capture, index };
    }
    return undefined;
  };
  const newest = await findKnown(0, newestFirst.length);
  if (newest === undefined) return undefined;
  // A node that receives no events may still raise its ledger end, as when it rejects commands.
  const hasNoEvents = findStandstill(newest) !== undefined;
  const position = formatPosition(newest, hasNoEvents);
  let first = newest;
  let hasEarlierPosition = false;
  // The backups between `first` and `end` are not read yet. The next older one comes first, because most nodes move.
  let end = newestFirst.length;
  for (let from = first.index + 1; from < end; from = Math.ceil((first.index + end) / 2)) {
    const found = await findKnown(from, end);
    if (found !== undefined && formatPosition(found, hasNoEvents) === position) first = found;
    else {
      end = from;
      hasEarlierPosition ||= found !== undefined;
    }
  }
  const hasLasted = Date.parse(newest.startedAt) - Date.parse(first.startedAt) >= MIN_STANDSTILL_MS;
  const mayHaveMoved = hasEarlierPosition || unreadable.some((index) => index > first.index);
  return mayHaveMoved && (hasLasted || hasNoEvents) ? first.seq : undefined;
}
