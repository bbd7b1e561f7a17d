import type { ArchivedTimeline } from '../../../core/restore/live-timeline.ts';
import type { ServerRecovery } from '../../../core/restore/server-steps.ts';
import { ArchiveLost, type Backrest, type Info, type LogFolder } from './backrest.ts';
import { findFirstCommitTime, type SegmentTimes, scanTimestamps } from './records.ts';
import { findLastWantedCommit, type StoredSegment } from './stop-point.ts';
import {
  findContiguousSegmentRuns,
  formatLsn,
  parseLsn,
  parseTimelineHistory,
  parseTimelineId,
  type WalTimeline,
} from './timelines.ts';

/** A range of restorable times: from the end of a base backup, for as long as the WAL has no gap. */
export interface Span {
  /** Milliseconds since 1970. */
  readonly from: number;
  /** The latest time in that WAL, rounded up to a second. */
  readonly to: number;
  /** The missing WAL segment that ends the span, if the archive has later ones. */
  readonly missing?: string | undefined;
}

/** A server's pgBackRest archive, along one timeline. */
export interface Archive {
  /** Major version of the server. */
  readonly major: number;
  /** Sorted by end time, oldest first. There is at least one. Spans of different repositories may overlap. */
  readonly spans: readonly Span[];
  /** The end of the last span. */
  readonly to: number;
  /** The same, not rounded up: the archive has every commit until then. */
  readonly completeUntil: number;
  readonly timeline: number;
  /** The name of the newest WAL segment. */
  readonly newest: string;
  /** Each repository that pgBackRest cannot use, with its reason. */
  readonly unusable: readonly string[];
  /**
   * The other timelines with commits that this one lacks. Leaves out those that ended before this one's newest base
   * backup, which shows that the server has left them.
   */
  listRivals(): Promise<RivalTimeline[]>;
  /** The timelines up to this one, oldest first. None if this one had certainly begun at `time`. */
  listTimelines(time: number): Promise<ArchivedTimeline[]>;
  /** Chooses the base backup and the recovery target that restore the server to a time within a span. */
  planRecovery(targetEpochMs: number): Promise<ServerRecovery>;
}

export interface RivalTimeline {
  readonly timeline: number;
  /** Milliseconds since 1970. */
  readonly lastCommit: number;
}

interface BaseBackup {
  readonly label: string;
  /** The first full second after the backup ended. */
  readonly from: number;
  /** The last WAL segment that the backup needs, and its stop LSN (0 if pgBackRest is too old to report it). */
  readonly stop: string;
  readonly stopLsn: number;
}

interface RepositorySpan extends Span, Pick<Archive, 'completeUntil'> {
  readonly repo: number;
  readonly timeline: number;
  /** Oldest first. */
  readonly backups: readonly BaseBackup[];
  /** Yields the commit times of each WAL segment in the span, from the newest back to the named segment. */
  readBackwards(oldestSegmentName: string): AsyncGenerator<SegmentTimes, void>;
  /** The span's segments from the named one on, oldest first. */
  listSegments(oldestSegmentName: string): StoredSegment[];
}

/** Follows `chosenTimeline`, or else the newest. Rejects with `ArchiveUnusable`. */
export async function readArchiveRecoverableSpans(backrest: Backrest, chosenTimeline?: number): Promise<Archive> {
  const info = await backrest.readInfo();
  // After a server upgrade a repository has several WAL archives, of which the last is in use.
  const logs = info.archive.filter(({ max }) => max !== null).toSorted((a, b) => a.database.id - b.database.id);
  const current = [...new Map(logs.map((log) => [log.database['repo-key'], log])).values()];
  if (current.length === 0) throw new ArchiveLost(backrest.stanza, 'it has no logs');
  const major = Math.max(...current.map(({ id }) => Number.parseInt(id, 10)));
  const inUse = current.filter(({ id }) => Number.parseInt(id, 10) === major);
  const repositories = await Promise.all(
    inUse.map((log) => readRepositoryRecoverableSpans(backrest, info, log, chosenTimeline)),
  );
  const timeline = Math.max(...repositories.map((each) => each.timeline));
  const spans = repositories.flatMap((each) => (each.timeline === timeline ? each.spans : [])).toSorted(compareByEnd);
  const last = spans.at(-1);
  if (last === undefined) {
    const which = timeline === 1 ? 'of this server' : `that leads to timeline ${timeline}`;
    const other =
      timeline === 1
        ? ''
        : '. If the node ran on another timeline, give `restore plan --at` the option `--timeline NODE/COMPONENT=NUMBER`';
    throw new ArchiveLost(backrest.stanza, `it has no base backup ${which} with all the log that it needs${other}`);
  }
  return {
    major,
    spans: spans.map(({ from, to, missing }) => ({ from, to, missing })),
    to: last.to,
    completeUntil: last.completeUntil,
    timeline,
    newest: repositories.reduce((all, { newest }) => (newest > all ? newest : all), ''),
    unusable: info.repo.flatMap(({ key, status }) => (status.code === 0 ? [] : `repo${key} (${status.message})`)),
    listRivals: async () => {
      // `from` is the second after the one in which the backup ended.
      const since = Math.max(...spans.flatMap(({ backups }) => backups.map(({ from }) => from))) - 1000;
      const own = repositories.filter((each) => each.timeline === timeline);
      return (await Promise.all(own.map((each) => each.listRivals(since)))).flat();
    },
    listTimelines: async (time) => repositories.find((each) => each.spans.includes(last))?.listTimelines?.(time) ?? [],
    planRecovery: (targetEpochMs) =>
      planRecovery(
        spans.findLast(({ from, to }) => from <= targetEpochMs && targetEpochMs <= to) ?? last,
        targetEpochMs,
      ),
  };
}

const compareByEnd = (a: Span, b: Span): number => a.to - b.to;

/** Matches a segment's path with its checksum and compression suffix. One still being pushed has a longer name. */
const SEGMENT = /^[\dA-F]{16}\/([\dA-F]{24})-[\da-f]+(?:\.\w+)?$/;
const HISTORY = /^[\dA-F]{8}\.history$/;

interface Repository extends Partial<Pick<Archive, 'listTimelines'>> {
  readonly timeline: number;
  readonly newest: string;
  readonly spans: readonly RepositorySpan[];
  listRivals(sinceEpochMs: number): Promise<RivalTimeline[]>;
}

async function readRepositoryRecoverableSpans(
  backrest: Backrest,
  info: Info,
  walArchiveInfo: Info['archive'][number],
  chosenTimeline: number | undefined,
): Promise<Repository> {
  const folder: LogFolder = { repo: walArchiveInfo.database['repo-key'], id: walArchiveInfo.id };
  const files = await backrest.listFiles(folder);
  const made = info.backup.filter(
    ({ error, database }) =>
      error !== true && database.id === walArchiveInfo.database.id && database['repo-key'] === folder.repo,
  );
  const timeline = chosenTimeline ?? findNewestActiveTimeline(files, made);
  const paths = new Map<string, string>();
  for (const path of files.keys()) {
    const name = SEGMENT.exec(path)?.[1];
    if (name !== undefined && parseTimelineId(name) <= timeline) paths.set(name, path);
  }
  const newest = [...paths.keys()].toSorted().at(-1);
  if (newest === undefined) return { timeline, newest: '', spans: [], listRivals: async () => [] };
  // Without its history file, PostgreSQL cannot get to a timeline from an older one.
  const readHistory = async (id: number) => {
    const path = findHistory(files, id);
    return parseTimelineHistory(id, path === undefined ? '' : (await backrest.readFile(folder, path)).toString());
  };
  const timelines = await readHistory(timeline);
  const newestBytes = await backrest.readSegment(folder, paths.get(newest) ?? '');
  const readSegmentByName = async (name: string): Promise<Buffer> =>
    name === newest ? newestBytes : backrest.readSegment(folder, paths.get(name) ?? '');
  const spans: RepositorySpan[] = [];
  for (const { names, missing } of findContiguousSegmentRuns(paths.keys(), timelines, newestBytes.length)) {
    const backups = selectBackupsWithWal(made, new Set(names));
    const [first] = backups;
    if (first === undefined) continue;
    const readBackwards = (oldestSegmentName: string) =>
      readSegmentTimesNewestFirst(names.slice(names.indexOf(oldestSegmentName)).toReversed(), readSegmentByName);
    const listSegments = (oldestSegmentName: string) =>
      names.slice(names.indexOf(oldestSegmentName)).map((name) => ({
        storedAt: (files.get(paths.get(name) ?? '') ?? 0) * 1000,
        read: () => readSegmentByName(name),
      }));
    const end = await findLatestRecoverableTime(backups.at(-1) ?? first, readBackwards);
    spans.push({
      from: first.from,
      ...end,
      missing,
      repo: folder.repo,
      timeline,
      backups,
      readBackwards,
      listSegments,
    });
  }
  const readSegment = (path: string) => backrest.readSegment(folder, path);
  const listTimelines = async (time: number) => {
    if (timeline === 1 || getHistoryTime(files, timeline) + 1000 <= time) return [];
    const found: ArchivedTimeline[] = [];
    for (const id of new Set([...[...paths.keys()].toSorted().map(parseTimelineId), timeline])) {
      const own = (await readHistory(id)).at(-1) ?? { id, lsn: 0 };
      found.push(await readTimelineTimes(files, own, timelines, readSegment));
    }
    return found;
  };
  const listRivals = (since: number) => listRivalTimelines(files, timelines, since, readSegment);
  return { timeline, newest, spans, listTimelines, listRivals };
}

const findHistory = (files: ReadonlyMap<string, number>, timeline: number): string | undefined =>
  [...files.keys()].find((path) => HISTORY.test(path) && parseTimelineId(path) === timeline);

const getHistoryTime = (files: ReadonlyMap<string, number>, timeline: number): number =>
  (files.get(findHistory(files, timeline) ?? '') ?? Number.POSITIVE_INFINITY) * 1000;

/** The position at which `followed` leaves a timeline, or 0 if it does not pass through it. */
const findExitLsn = (followed: readonly WalTimeline[], timeline: number): number =>
  followed.find((_, index) => followed[index - 1]?.id === timeline)?.lsn ?? 0;

async function readTimelineTimes(
  files: ReadonlyMap<string, number>,
  { id, lsn }: WalTimeline,
  followed: readonly WalTimeline[],
  readSegment: (path: string) => Promise<Buffer>,
): Promise<ArchivedTimeline> {
  const paths = [...files.keys()].filter((path) => SEGMENT.test(path) && parseTimelineId(path) === id).toSorted();
  let first = id === 1 ? 0 : undefined;
  for (const path of paths) first ??= findFirstCommitTime(await readSegment(path), lsn);
  // The files of a repository that was copied have later times.
  const since = Math.min(first ?? Number.POSITIVE_INFINITY, getHistoryTime(files, id));
  const last = await findLastCommit(paths.toReversed(), readSegment);
  const isContinued = (last?.lsn ?? 0) < findExitLsn(followed, id);
  return { timeline: id, since, lastCommit: Math.max(since, last?.time ?? 0), isContinued };
}

const findLastCommit = (
  pathsNewestFirst: readonly string[],
  readSegment: (path: string) => Promise<Buffer>,
): Promise<SegmentTimes['commit']> => findNewestCommit(readSegmentTimesNewestFirst(pathsNewestFirst, readSegment));

async function findNewestCommit(timesNewestFirst: AsyncIterable<SegmentTimes>): Promise<SegmentTimes['commit']> {
  for await (const { commit } of timesNewestFirst) if (commit !== undefined) return commit;
  return undefined;
}

/** Finds the timelines whose last commit is from `sinceEpochMs` or later, and is not on the way along `followed`. */
async function listRivalTimelines(
  storedEpochSecondsByPath: ReadonlyMap<string, number>,
  followed: readonly WalTimeline[],
  sinceEpochMs: number,
  readSegment: (path: string) => Promise<Buffer>,
): Promise<RivalTimeline[]> {
  const recent = [...storedEpochSecondsByPath].flatMap(([path, stored]) =>
    SEGMENT.test(path) && stored * 1000 >= sinceEpochMs ? path : [],
  );
  const rivals: RivalTimeline[] = [];
  for (const [timeline, paths] of Map.groupBy(recent.toSorted().toReversed(), parseTimelineId)) {
    if (timeline === followed.at(-1)?.id) continue;
    const commit = await findLastCommit(paths, readSegment);
    if (commit !== undefined && commit.lsn >= findExitLsn(followed, timeline) && commit.time >= sinceEpochMs)
      rivals.push({ timeline, lastCommit: commit.time });
  }
  return rivals;
}

/**
 * Picks the newest timeline, as PostgreSQL does. But if a base backup was made on an older one after the last file of
 * the newer ones, those were abandoned: the server went back to its old folder, or somebody only tested a restore.
 */
function findNewestActiveTimeline(
  storedEpochSecondsByPath: ReadonlyMap<string, number>,
  backups: Info['backup'],
): number {
  const { archive, timestamp } = backups.toSorted((a, b) => a.timestamp.stop - b.timestamp.stop).at(-1) ?? {};
  const backupTimeline = parseTimelineId(archive?.stop ?? '1');
  const newer = [...storedEpochSecondsByPath].filter(
    ([path]) => (SEGMENT.test(path) || HISTORY.test(path)) && parseTimelineId(path) > backupTimeline,
  );
  if (newer.every(([, time]) => time < (timestamp?.stop ?? 0))) return backupTimeline;
  return newer.reduce((newest, [path]) => Math.max(newest, parseTimelineId(path)), backupTimeline);
}

/** Returns the base backups whose first and last WAL segments are in `walSegmentNames`, oldest first. */
function selectBackupsWithWal(backups: Info['backup'], walSegmentNames: ReadonlySet<string>): BaseBackup[] {
  return backups
    .flatMap(({ label, archive: { start, stop }, lsn, timestamp }) => {
      if (start === null || stop === null || !walSegmentNames.has(start) || !walSegmentNames.has(stop)) return [];
      return [{ label, from: (timestamp.stop + 1) * 1000, stop, stopLsn: parseLsn(lsn?.stop ?? '0/0') }];
    })
    .toSorted((a, b) => a.from - b.from);
}

async function* readSegmentTimesNewestFirst(
  segmentNamesNewestFirst: readonly string[],
  readSegmentByName: (name: string) => Promise<Buffer>,
): AsyncGenerator<SegmentTimes, void> {
  let next: Buffer | undefined;
  for (const name of segmentNamesNewestFirst) {
    const segment = await readSegmentByName(name);
    yield scanTimestamps(segment, next);
    next = segment;
  }
}

/** Uses the times in the WAL, not the time of archiving, because a lagging archiver stores old segments late. */
async function findLatestRecoverableTime(
  { from, stop }: BaseBackup,
  readBackwards: RepositorySpan['readBackwards'],
): Promise<Pick<Archive, 'to' | 'completeUntil'>> {
  for await (const { latest } of readBackwards(stop)) {
    if (latest !== undefined)
      return { to: Math.max(from, Math.ceil(latest / 1000) * 1000), completeUntil: Math.max(from - 1000, latest) };
  }
  return { to: from, completeUntil: from - 1000 };
}

/**
 * The target is the LSN of the last wanted commit. With a target time, PostgreSQL would replay everything up to the next
 * commit, and `DROP DATABASE` removes its files before it commits.
 */
async function planRecovery(span: RepositorySpan, targetEpochMs: number): Promise<ServerRecovery> {
  const backup = span.backups.findLast(({ from }) => from <= targetEpochMs);
  if (backup === undefined) throw new RangeError(`${targetEpochMs} is before the first base backup`);
  const start = {
    repo: span.repo,
    backup: backup.label,
    ...(parseTimelineId(backup.stop) !== span.timeline && { timeline: span.timeline }),
  };

  const newest = await findNewestCommit(span.readBackwards(backup.stop));
  const hasLaterCommit = newest !== undefined && newest.time > targetEpochMs;
  // Without the backup's stop LSN, a commit's LSN could be before the first consistent state.
  if (hasLaterCommit && backup.stopLsn === 0) return { ...start, stop: 'time' };

  const last = hasLaterCommit ? await findLastWantedCommit(span.listSegments(backup.stop), targetEpochMs) : newest;
  if (last !== undefined && last.lsn >= backup.stopLsn) return { ...start, stop: { lsn: formatLsn(last.lsn) } };
  return { repo: span.repo, backup: backup.label, stop: 'immediate' };
}
