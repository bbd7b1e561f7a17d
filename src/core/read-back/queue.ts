import * as z from 'zod';
import type { VaultRole } from '../evidence/record.ts';
import { DAY_MS } from '../time/day.ts';

/** The lanes share the budget. Of lanes that have read equally much, the earlier one goes first. */
const Lane = z.enum(['needed', 'new-first', 'new-second', 'old-first', 'old-second']);
export type Lane = z.infer<typeof Lane>;

/** Carried from pass to pass, so that the lanes also take turns if one backup uses a day's budget. */
export const Turns = z.strictObject({
  /** The bytes by which each lane is ahead. */
  ahead: z.partialRecord(Lane, z.int().min(0)),
  /** The bytes read today of backups that only the second vault keeps. */
  copyBytes: z.int().min(0),
});
export type Turns = z.infer<typeof Turns>;

export const NO_TURNS: Turns = { ahead: {}, copyBytes: 0 };

/** A backup, or a file of a chain, that is due in one vault. */
export interface DueRead {
  readonly role: VaultRole;
  readonly seq: number;
  readonly createdMs: number;
  readonly readMs: number | undefined;
  /** When retention is expected to delete it. May be infinite. */
  readonly expiresMs: number;
  readonly isNewest: boolean;
  /** Retention waits for this read. */
  readonly isNeeded: boolean;
  readonly isDamaged: boolean;
  /** It has expired in the first vault. */
  readonly isOnlyCopy: boolean;
}

/** An unread backup counts as new for this long, so that the last one of yesterday is included. */
const NEW_DAYS = 2;
/** A backup that will be kept for longer than this is preferred. */
export const LONG_KEPT_DAYS = 7;
/** A backup that has been unread for this long stops yielding to the reads that retention waits for. */
export const PATIENT_DAYS = 14;
/** A week before a backup is overdue, its expected expiry stops counting against it. */
export const URGENT_DAYS = 28;
/** A damaged backup is read this many times as often, to notice its repair. */
const DAMAGE_WEIGHT = 7;

export interface ReadQueue<Read extends DueRead> {
  /** Removes the next read. Undefined if none may start with this much left of the day's budget. */
  take(bytesLeft: number): Read | undefined;
  /** Counts bytes against the lane of a read. */
  charge(read: Read, bytes: number): void;
  getTurns(): Turns;
}

/** Orders the due reads of one node: the lane that has read the fewest bytes goes next. */
export function createReadQueue<Read extends DueRead>(due: readonly Read[], turns: Turns, now: Date): ReadQueue<Read> {
  const lanes = Map.groupBy(due, (read) => chooseLane(read, now));
  for (const [lane, reads] of lanes) reads.sort((a, b) => compareInLane(lane, a, b, now));

  const ahead = { ...turns.ahead };
  const getAhead = (lane: Lane): number => ahead[lane] ?? 0;
  let { copyBytes } = turns;

  function take(bytesLeft: number): Read | undefined {
    if (bytesLeft <= 0) return undefined;

    // A bucket without a lifecycle rule has every backup ever taken. These get half of what the others leave.
    const mayStart = (read: Read) => !read.isOnlyCopy || read.isNeeded || copyBytes < bytesLeft;
    const heads = Lane.options.flatMap((lane) => {
      const read = lanes.get(lane)?.find(mayStart);
      return read === undefined ? [] : [{ lane, read }];
    });
    const isRetentionWaiting = heads.some(({ read }) => read.isNeeded);
    const [next] = heads
      .filter(({ read }) => !isRetentionWaiting || read.isNeeded || countUnreadDays(read, now) >= PATIENT_DAYS)
      .sort((a, b) => getAhead(a.lane) - getAhead(b.lane));
    if (next === undefined) return undefined;

    // A lane with nothing to read saves up no turns.
    const level = getAhead(next.lane);
    for (const lane of Lane.options) ahead[lane] = Math.max(0, getAhead(lane) - level);

    const reads = lanes.get(next.lane) ?? [];
    return reads.splice(reads.indexOf(next.read), 1)[0];
  }

  function charge(read: Read, bytes: number): void {
    const lane = chooseLane(read, now);
    // The needed reads of both vaults are in one lane, which therefore has two shares.
    ahead[lane] = getAhead(lane) + Math.ceil(read.isNeeded ? bytes / 2 : bytes);
    if (read.isOnlyCopy) copyBytes += bytes;
  }

  return { take, charge, getTurns: () => ({ ahead: { ...ahead }, copyBytes }) };
}

const countUnreadDays = ({ createdMs, readMs = createdMs }: DueRead, now: Date): number =>
  (now.getTime() - readMs) / DAY_MS;

export function chooseLane(read: DueRead, now: Date): Lane {
  if (read.isNeeded) return 'needed';

  const isNew = read.readMs === undefined && (read.isNewest || countUnreadDays(read, now) < NEW_DAYS);
  return isNew ? `new-${read.role}` : `old-${read.role}`;
}

function compareInLane(lane: Lane, a: DueRead, b: DueRead, now: Date): number {
  // The first vault's newest backup comes last, because it is read daily while retention waits.
  if (lane === 'needed') return a.seq - b.seq || b.role.localeCompare(a.role);

  const byLifetime = rateLifetime(b, now) - rateLifetime(a, now);
  if (byLifetime !== 0) return byLifetime;
  if (lane.startsWith('new')) return b.seq - a.seq;

  const weighWait = (read: DueRead) => countUnreadDays(read, now) * (read.isDamaged ? DAMAGE_WEIGHT : 1);
  return weighWait(b) - weighWait(a) || a.seq - b.seq;
}

/** The days for which a backup will still be kept. All that are kept long are rated equally. */
function rateLifetime(read: DueRead, now: Date): number {
  // A damaged backup does not expire.
  const isUrgent = read.isDamaged || countUnreadDays(read, now) >= URGENT_DAYS;
  const days = isUrgent ? Infinity : Math.ceil((read.expiresMs - now.getTime()) / DAY_MS);
  return Math.min(days, LONG_KEPT_DAYS + 1);
}
