import { memoize } from '../../async/memoize.ts';
import type { Commit } from './segment.ts';
import type { ScannedSegment, StoredLog } from './stored-log.ts';

/** The place at which a log first passes a time. Aborts count as commits, as they do in a recovery. */
export interface StopPoint {
  /** The first commit that is stamped later. */
  readonly firstLater: Commit | undefined;
  /** The commit before that one, or else the last one. */
  readonly lastWanted: Commit | undefined;
  /** The last `PREPARE TRANSACTION` between the two that is not stamped later. */
  readonly lastPrepared?: Commit | undefined;
  /** A change between the two takes effect without its commit. */
  readonly isBeforeIrreversible: boolean;
  /** What cannot be read between the two. */
  readonly unread: readonly string[];
}

export interface StopPointAtTime extends StopPoint {
  /** The last commit found that is stamped clearly before the time. After a clock step, it can follow `firstLater`. */
  readonly lastEarlier?: Commit | undefined;
}

/** A transaction takes its time before it writes its commit, so the times in the log are not strictly in order. */
const DISORDER_MS = 1000;

/** Segments are archived in parallel, and their times are whole seconds. */
const ARCHIVE_DISORDER_MS = 10_000;

/** What one segment says about a time. */
interface Summary extends StopPointAtTime {
  /** Those of its first and last commits. */
  readonly times: readonly [first: number, last: number] | undefined;
  readonly hasClockStep: boolean;
}

type Summarize = (index: number) => Promise<Summary>;

/**
 * Searches from the segment with the index `oldest`. It reads only the segments around the time, unless it sees that a
 * clock has stepped back. So it can miss an earlier commit that is stamped later, which PostgreSQL or `pg_waldump` then finds.
 */
export async function findStopPoint(log: StoredLog, oldest: number, time: number): Promise<StopPointAtTime> {
  const storedAt = log.storedAt.slice(oldest);
  const summarize = memoize(async (index: number) => summarizeSegment(await log.scan(oldest + index), time));

  const firstStoredLater = storedAt.findIndex((each) => each >= time);
  const last = await findSegmentAtTime(storedAt.length, firstStoredLater, summarize);
  const nearby = await readBackToWantedCommit(last, time, summarize);
  const mustReadAll = hasClockStep(nearby) || listArchiveClockSteps(storedAt.slice(0, last + 1), time).length > 0;

  let point: StopPoint = { firstLater: undefined, lastWanted: undefined, isBeforeIrreversible: false, unread: [] };
  for (let index = mustReadAll ? 0 : last + 1 - nearby.length; index <= last; index += 1) {
    point = extendStopPoint(point, await summarize(index));
    if (point.firstLater !== undefined) break;
  }
  return { ...point, lastEarlier: await findLastEarlierCommit(storedAt, time, summarize) };
}

/** The last commit that is stamped clearly before the time. Unlike a search, this reads every segment after that one. */
export async function readLastEarlierCommit(log: StoredLog, oldest: number, time: number): Promise<Commit | undefined> {
  for (let index = log.storedAt.length - 1; index >= oldest; index -= 1) {
    const { lastEarlier } = summarizeSegment(await log.scan(index), time);
    if (lastEarlier !== undefined) return lastEarlier;
  }
  return undefined;
}

/** The place at which a log passes a time after the position `lsn`. */
export function findStopPointAfter(log: StoredLog, oldest: number, time: number, lsn: number): Promise<StopPoint> {
  const scan = async (index: number): Promise<ScannedSegment> => {
    const segment = await log.scan(index);
    return { ...segment, commits: segment.commits.filter((commit) => commit.lsn >= lsn) };
  };
  return findStopPoint({ ...log, scan }, oldest, time);
}

/** A log whose clock has stepped back passes the time again. In any other log, this reads no further segment. */
async function findLastEarlierCommit(storedAt: readonly number[], time: number, summarize: Summarize) {
  const lastStoredEarlier = storedAt.findLastIndex((each) => each < time);
  const last = await findSegmentAtTime(storedAt.length, lastStoredEarlier + 1, summarize);
  const nearby = await readBackToWantedCommit(last, time, summarize);
  return nearby.findLast((each) => each.lastEarlier !== undefined)?.lastEarlier;
}

/** Each costs two segments, and the files of a copied repository can seem to have many. */
const MAX_STEPS_READ = 3;

/**
 * A commit before the position `lsn` that is stamped later than the time. It reads only the segments up to the index
 * `last` at which the files' times step back, so it finds none if the repository has a clock of its own.
 */
export async function findLaterCommitBefore(
  log: StoredLog,
  { last, lsn }: { readonly last: number; readonly lsn: number },
  time: number,
): Promise<Commit | undefined> {
  const steps = listArchiveClockSteps(log.storedAt.slice(0, last + 1), time).slice(-MAX_STEPS_READ);

  for (const index of steps.flatMap((step) => [step - 1, step])) {
    const { commits } = await log.scan(index);
    const later = commits.find((commit) => commit.time > time && commit.lsn < lsn);
    if (later !== undefined) return later;
  }
  return undefined;
}

function extendStopPoint(before: StopPoint, next: StopPoint): StopPoint {
  const { firstLater, lastWanted, lastPrepared, isBeforeIrreversible, unread } = next;
  if (lastWanted !== undefined) return { firstLater, lastWanted, lastPrepared, isBeforeIrreversible, unread };
  return {
    firstLater,
    lastWanted: before.lastWanted,
    lastPrepared: lastPrepared ?? before.lastPrepared,
    isBeforeIrreversible: before.isBeforeIrreversible || isBeforeIrreversible,
    unread: [...before.unread, ...unread],
  };
}

function summarizeSegment({ commits, prepared, irreversible, unread }: ScannedSegment, time: number): Summary {
  const laterIndex = commits.findIndex((commit) => commit.time > time);
  const firstLater = commits[laterIndex];
  const lastWanted = firstLater === undefined ? commits.at(-1) : commits[laterIndex - 1];
  const isBetween = (lsn: number) => lsn > (lastWanted?.lsn ?? 0) && lsn < (firstLater?.lsn ?? Infinity);
  const first = commits[0];
  const last = commits.at(-1);

  return {
    firstLater,
    lastWanted,
    lastPrepared: prepared.findLast((each) => each.time <= time && isBetween(each.lsn)),
    lastEarlier: commits.findLast((commit) => commit.time <= time - DISORDER_MS),
    isBeforeIrreversible: irreversible.some(isBetween),
    unread: firstLater === undefined && unread !== undefined ? [unread] : [],
    times: first && last && [first.time, last.time],
    hasClockStep: stepsBack(commits.map((commit) => commit.time)),
  };
}

const stepsBack = (times: readonly number[]): boolean =>
  times.some((time, index) => time < (times[index - 1] ?? time) - DISORDER_MS);

const hasClockStep = (summaries: readonly Summary[]): boolean =>
  summaries.some((each) => each.hasClockStep) || stepsBack(summaries.flatMap(({ times }) => times ?? []));

/**
 * Returns the index of the first segment after each step. A repository on the server's machine shares its clock. The
 * files of a copied one are all later than `time`.
 */
const listArchiveClockSteps = (times: readonly number[], time: number): number[] =>
  times.flatMap((storedAt, index) => {
    const hasSteppedBack = storedAt < (times[index - 1] ?? 0) - ARCHIVE_DISORDER_MS;
    return hasSteppedBack && storedAt < time ? [index] : [];
  });

/** Returns the segments up to `last`, oldest first, from one whose first commit is clearly before the time. */
async function readBackToWantedCommit(last: number, time: number, summarize: Summarize): Promise<Summary[]> {
  const summaries: Summary[] = [];
  for (let index = last; index >= 0; index -= 1) {
    const summary = await summarize(index);
    summaries.unshift(summary);
    if (summary.times !== undefined && summary.times[0] <= time - DISORDER_MS) break;
  }
  return summaries;
}

/**
 * Returns the index of a segment in which the log passes the time, or else that of the last segment. That is usually
 * one that was archived just after the time, so the search starts there, or at the end if `start` is no segment. It
 * doubles its steps, because an archiver can lag by hours, and the files of a copied repository all have the time of
 * the copy.
 */
async function findSegmentAtTime(count: number, start: number, summarize: Summarize) {
  let found = count - 1;
  // The segments from `low` to `high` have not been ruled out.
  let low = 0;
  let high = count - 1;
  let index = start >= 0 && start < count ? start : high;

  for (let step = 1; low <= high; step *= 2) {
    const { at, firstLater, lastWanted } = await readNextCommits(index, high, summarize);
    const hasWanted = lastWanted !== undefined;
    if (firstLater !== undefined && hasWanted) return at;
    if (firstLater !== undefined) found = at;

    if (hasWanted) low = at + 1;
    else high = index - 1;

    const middle = Math.floor((low + high) / 2);
    index = hasWanted ? Math.min(middle, at + step) : Math.max(middle, index - step);
  }
  return found;
}

/** Skips segments without a commit, as within a large transaction. */
async function readNextCommits(from: number, to: number, summarize: Summarize) {
  for (let at = from; ; at += 1) {
    const summary = await summarize(at);
    if (summary.times !== undefined || at >= to) return { ...summary, at };
  }
}
