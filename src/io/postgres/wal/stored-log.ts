import { formatLsn } from '../../../core/restore/lsn.ts';
import { type Commit, type SegmentContents, scanSegment } from './segment.ts';

/** A WAL segment in an archive. */
export interface StoredSegment {
  readonly name: string;
  /** When it was archived, in milliseconds since 1970. */
  readonly storedAt: number;
  read(): Promise<Buffer>;
}

/** Consecutive segments, oldest first. */
export interface StoredLog {
  readonly segments: readonly StoredSegment[];
  scan(index: number): Promise<ScannedSegment>;
}

export interface ScannedSegment extends Omit<SegmentContents, 'unreadFrom' | 'needsNext'> {
  /** Names the part that cannot be read, such as `000000010000000000000007 from 0/7000028`. */
  readonly unread: string | undefined;
}

/** A segment usually has 16 MiB, and a search returns only to its last ones. */
const CACHED_SEGMENTS = 3;

export function openStoredLog(segments: readonly StoredSegment[]): StoredLog {
  const files = new Map<number, Buffer>();
  const scans = new Map<number, ScannedSegment>();

  const read = async (index: number): Promise<Buffer | undefined> => {
    const bytes = files.get(index) ?? (await segments[index]?.read());
    return bytes && keepRecent(files, index, bytes);
  };

  const scan = async (index: number): Promise<ScannedSegment> => {
    const segment = segments[index];
    const bytes = await read(index);
    if (segment === undefined || bytes === undefined) throw new RangeError(`no segment ${index}`);

    const first = scanSegment(bytes, files.get(index + 1));
    const next = first.needsNext ? await read(index + 1) : undefined;
    const { unreadFrom, needsNext: _, ...contents } = next === undefined ? first : scanSegment(bytes, next);
    return { ...contents, unread: describeUnread(segment.name, unreadFrom) };
  };

  return { segments, scan: async (index) => keepRecent(scans, index, scans.get(index) ?? (await scan(index))) };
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

  for (let index = log.segments.length - 1; index >= oldest && unread.length < MAX_UNREAD_SEGMENTS; index -= 1) {
    const segment = await log.scan(index);
    if (segment.unread !== undefined) {
      unread.unshift(segment.unread);
      unreadUntil ??= log.segments[index]?.storedAt;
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
