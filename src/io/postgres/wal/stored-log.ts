import { formatLsn } from '#core/restore/lsn.ts';
import { type Commit, type SegmentContents, scanSegment } from './segment.ts';

/** A WAL segment in an archive. */
export interface StoredSegment {
  readonly name: string;
  /** When it was archived, in milliseconds since 1970. */
  readonly storedAt: number;
  read(): Promise<Buffer>;
}

/** Consecutive segments, oldest first, by index. A year of them is too many for an object each. */
export interface SegmentSource {
  /** When each was archived, in milliseconds since 1970. */
  readonly storedAt: readonly number[];
  getName(index: number): string;
  read(index: number): Promise<Buffer>;
}

export interface StoredLog extends Pick<SegmentSource, 'storedAt' | 'getName'> {
  scan(index: number): Promise<ScannedSegment>;
}

export interface ScannedSegment extends Omit<SegmentContents, 'unreadFrom' | 'needsNext'> {
  /** Names the part that cannot be read, such as `000000010000000000000007 from 0/7000028`. */
  readonly unread: string | undefined;
}

/** A segment usually has 16 MiB, and a search returns only to its last ones. */
const CACHED_SEGMENTS = 3;

export const openStoredLog = (segments: readonly StoredSegment[]): StoredLog =>
  openSegmentSource({
    storedAt: segments.map(({ storedAt }) => storedAt),
    getName: (index) => segments[index]?.name ?? '',
    read: async (index) => segments[index]?.read() ?? Buffer.alloc(0),
  });

export function openSegmentSource(source: SegmentSource): StoredLog {
  const { storedAt, getName } = source;
  const files = new Map<number, Buffer>();
  const scans = new Map<number, ScannedSegment>();

  const read = async (index: number): Promise<Buffer | undefined> => {
    if (storedAt[index] === undefined) return undefined;
    return keepRecent(files, index, files.get(index) ?? (await source.read(index)));
  };

  const scan = async (index: number): Promise<ScannedSegment> => {
    const bytes = await read(index);
    if (bytes === undefined) throw new RangeError(`no segment ${index}`);

    const first = scanSegment(bytes, files.get(index + 1));
    const next = first.needsNext ? await read(index + 1) : undefined;
    const { unreadFrom, needsNext: _, ...contents } = next === undefined ? first : scanSegment(bytes, next);
    return { ...contents, unread: describeUnread(getName(index), unreadFrom) };
  };

  return {
    storedAt,
    getName,
    scan: async (index) => keepRecent(scans, index, scans.get(index) ?? (await scan(index))),
  };
}

/** The index of the segment with this name, or -1. Names ascend along a log. */
export function findSegmentIndex({ storedAt, getName }: StoredLog, name: string): number {
  let low = 0;
  for (let high = storedAt.length; low < high;) {
    const middle = Math.floor((low + high) / 2);
    if (getName(middle) < name) low = middle + 1;
    else high = middle;
  }
  return low < storedAt.length && getName(low) === name ? low : -1;
}

function keepRecent<Value>(cache: Map<number, Value>, index: number, value: Value): Value {
  cache.delete(index);
  cache.set(index, value);
  for (const old of [...cache.keys()].slice(0, -CACHED_SEGMENTS)) cache.delete(old);
  return value;
}

function describeUnread(name: string, from: number | undefined): string | undefined {
  if (from === undefined) return undefined;
  return from === 0 ? name : `${name} from ${formatLsn(from)}`;
}

/** The part of a log from its last segment that has what was searched for. */
export interface LogTail {
  /** Undefined if no segment has it. */
  readonly found: ScannedSegment | undefined;
  /** What cannot be read of that part, oldest first. */
  readonly unread: readonly string[];
  /** When the newest of those segments was archived, which is after its commits. */
  readonly unreadUntil: number | undefined;
}

/** A log with more unreadable segments at its end is of an unknown kind, and reading all of it would not help. */
const MAX_UNREAD_SEGMENTS = 8;

/** Reads backwards, at most to the segment with the index `oldest`. */
export async function readLogTail(
  log: StoredLog,
  oldest: number,
  isFound: (segment: ScannedSegment) => boolean,
): Promise<LogTail> {
  const unread: string[] = [];
  let unreadUntil: number | undefined;

  for (let index = log.storedAt.length - 1; index >= oldest && unread.length < MAX_UNREAD_SEGMENTS; index -= 1) {
    const segment = await log.scan(index);
    if (segment.unread !== undefined) {
      unread.unshift(segment.unread);
      unreadUntil ??= log.storedAt[index];
    }
    if (isFound(segment)) return { found: segment, unread, unreadUntil };
  }
  return { found: undefined, unread, unreadUntil };
}

export const hasCommits = ({ commits }: ScannedSegment): boolean => commits.length > 0;

/** The position of the last commit, and the latest time of one. An unreadable end may have commits until it was archived. */
export async function estimateLastCommit(log: StoredLog): Promise<Commit | undefined> {
  const { found, unreadUntil } = await readLogTail(log, 0, hasCommits);
  const commits = found?.commits ?? [];
  const time = commits.reduce((latest, commit) => Math.max(latest, commit.time), unreadUntil ?? 0);
  if (unreadUntil !== undefined) return { lsn: Number.POSITIVE_INFINITY, time };

  const last = commits.at(-1);
  return last && { lsn: last.lsn, time };
}
