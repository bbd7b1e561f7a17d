import { type Commit, listCommits } from './records.ts';

/** A WAL segment in an archive. */
export interface StoredSegment {
  /** When it was archived, in milliseconds since 1970. */
  readonly storedAt: number;
  read(): Promise<Buffer>;
}

/** A transaction takes its time before it writes its commit, so the times in the log are not strictly in order. */
const DISORDER_MS = 1000;

/**
 * Finds the commit or abort before the first one that is later than `time`. Undefined if the segments, which are
 * consecutive and oldest first, have none before it.
 */
export async function findLastWantedCommit(
  segments: readonly StoredSegment[],
  time: number,
): Promise<Commit | undefined> {
  const read = createCachedReader(segments);
  const last = await findSegmentAtTime(segments, time, read);

  let commits: Commit[] = [];
  for (let index = last; index >= 0; index -= 1) {
    // The last record of a segment may continue in the next one. That of `last` is not needed, unless it is the only later commit.
    const own = await read(index);
    const hasLater = index === last && listCommits(own).some((commit) => commit.time > time);
    const next = hasLater || index + 1 === segments.length ? undefined : await read(index + 1);

    const found = listCommits(own, next);
    commits = [...found, ...commits];
    if (found[0] !== undefined && found[0].time <= time - DISORDER_MS) break;
  }

  const firstLater = commits.findIndex((commit) => commit.time > time);
  return firstLater === -1 ? commits.at(-1) : commits[firstLater - 1];
}

type ReadSegment = (index: number) => Promise<Buffer>;

/** A segment usually has 16 MiB, and the search returns only to its last ones. */
const CACHED_SEGMENTS = 3;

function createCachedReader(segments: readonly StoredSegment[]): ReadSegment {
  const cache = new Map<number, Buffer>();

  return async (index) => {
    const bytes = cache.get(index) ?? (await segments[index]?.read());
    if (bytes === undefined) throw new RangeError(`no segment ${index}`);

    cache.delete(index);
    cache.set(index, bytes);
    for (const old of [...cache.keys()].slice(0, -CACHED_SEGMENTS)) cache.delete(old);
    return bytes;
  };
}

/**
 * Returns the index of the first segment with a commit after `time`, or else that of the last segment. That is usually
 * the first one that was archived after `time`, so the search starts there. It doubles its steps, because an archiver
 * can lag by hours, and the files of a copied repository all have the time of the copy.
 */
async function findSegmentAtTime(segments: readonly StoredSegment[], time: number, read: ReadSegment): Promise<number> {
  let found = segments.length - 1;
  // The segments from `low` to `high` have not been ruled out.
  let low = 0;
  let high = segments.length - 1;

  const firstStoredLater = segments.findIndex(({ storedAt }) => storedAt >= time);
  let index = firstStoredLater === -1 ? high : firstStoredLater;

  for (let step = 1; low <= high; step *= 2) {
    const { at, commits } = await readNextCommits(index, high, read);
    const hasLater = commits.some((commit) => commit.time > time);
    const hasWanted = commits.some((commit) => commit.time <= time);
    if (hasLater && hasWanted) return at;
    if (hasLater) found = at;

    if (hasWanted) low = at + 1;
    else high = index - 1;

    const middle = Math.floor((low + high) / 2);
    index = hasWanted ? Math.min(middle, at + step) : Math.max(middle, index - step);
  }
  return found;
}

/** Skips segments without a commit, as within a large transaction. */
async function readNextCommits(from: number, to: number, read: ReadSegment) {
  for (let at = from; at <= to; at += 1) {
    const commits = listCommits(await read(at));
    if (commits.length > 0) return { at, commits };
  }
  return { at: to, commits: [] };
}
