import * as z from 'zod';
import { Sha256 } from '../names.ts';
import { DAY_MS } from '../time/day.ts';
import { isInFuture } from '../time/future.ts';
import { destinationFields } from './delivery.ts';
import type { Member } from './members.ts';

/** Every object is read once in this many days. The digest of its key decides its day. */
export const READ_BACK_DAYS = 7;

/**
 * `proofs/<id>/<seq>.json`: the result of reading delivered objects back from a member. Signed and hash-chained.
 */
export const ReadBack = z.strictObject({
  format: z.literal('ledgerhold/read-back/1'),
  ...destinationFields,
  /** The day whose objects were read, in UTC days since 1970-01-01. */
  day: z.int().min(0),
  /** Number of the newest receipt when this day's reading began. Later deliveries are read in the next week. */
  receipts: z.int().min(0),
  /** Whether all of the day's objects were read. If not, the next reading begins after `after`. */
  whole: z.boolean(),
  /** Key of the last object that was read and matches its receipt; empty if there is none yet. */
  after: z.string(),
  /** Objects and bytes that this reading found unchanged. */
  objects: z.int().min(0),
  bytes: z.int().min(0),
  /** Number of objects skipped because they exceed the size limit of one read-back. */
  unread: z.int().min(0),
  /** What is wrong with the next object after `after`. It is read again first. */
  fault: z.strictObject({ name: z.string(), key: z.string() }).nullable(),
  /** For each day of the weekly cycle: the last receipt number up to which its objects were all read back, or 0. */
  upTo: z.array(z.int().min(0)).length(READ_BACK_DAYS),
  /**
   * Number of objects verified by reading back, among those that existed before delivery (outcome `there`).
   */
  proven: z.int().min(0),
  signer: Sha256,
});
export type ReadBack = z.infer<typeof ReadBack>;

/** Whether the member allows reading back. */
export const allowsReadBack = ({ check }: Member): boolean => check?.reads === true;

export const toEpochDay = (now: Date): number => Math.floor(now.getTime() / DAY_MS);
/** The day of the weekly cycle, 0 to 6, on which an object is read back, derived from the SHA-256 of its key. */
export const getReadBackDayIndex = (objectKeyDigest: Sha256): number =>
  Number.parseInt(objectKeyDigest.slice(0, 8), 16) % READ_BACK_DAYS;

/** Whether a day's objects were still being read when they were due again, so that a cycle takes more than a week. */
export const isReadBackBehind = ({ at, day }: Pick<ReadBack, 'at' | 'day'>): boolean =>
  toEpochDay(new Date(at)) - day >= READ_BACK_DAYS;

/** Where the next read-back begins. If `receipts` is undefined, it covers all receipts up to the newest. */
export interface ReadBackPosition {
  readonly day: number;
  readonly after: string;
  readonly receipts: number | undefined;
}

/**
 * Where reading continues after the newest proof of this destination. Undefined if nothing is due before tomorrow. Days
 * that are more than a week late are skipped, because their objects are due again anyway.
 */
export function findNextReadBackPosition(
  newestReadBack: ReadBack | undefined,
  now: Date,
): ReadBackPosition | undefined {
  const today = toEpochDay(now);
  if (newestReadBack === undefined) return { day: today, after: '', receipts: undefined };
  if (!newestReadBack.whole)
    return { day: newestReadBack.day, after: newestReadBack.after, receipts: newestReadBack.receipts };
  // A wrong clock has recorded a day that is still to come.
  if (isInFuture(new Date(newestReadBack.day * DAY_MS), now)) return { day: today, after: '', receipts: undefined };

  const following = newestReadBack.day + 1;
  const missedDays = Math.max(0, today - READ_BACK_DAYS + 1 - following);
  // A read-back that cannot keep up skips only whole weeks. Otherwise it could skip the same objects every time.
  const skippedDays = isReadBackBehind(newestReadBack) ? missedDays - (missedDays % READ_BACK_DAYS) : missedDays;
  const day = following + skippedDays;
  return day > today ? undefined : { day, after: '', receipts: undefined };
}

/** Minimum pause between read-backs, so that they run hourly like deliveries, even after a limit or a fault. */
const PAUSE_MS = 50 * 60_000;

export const isReadBackDue = (newestReadBack: ReadBack | undefined, now: Date): boolean =>
  findNextReadBackPosition(newestReadBack, now) !== undefined &&
  (newestReadBack === undefined ||
    isInFuture(new Date(newestReadBack.at), now) ||
    now.getTime() - Date.parse(newestReadBack.at) >= PAUSE_MS);
