import { isDeepStrictEqual } from 'node:util';
import type { ArchivedTimeline } from '#core/restore/live-timeline.ts';
import { parseLsn } from '#core/restore/lsn.ts';
import type { ArchivingServer } from '#core/restore/server-lineage.ts';
import type { ServerRecovery } from '#core/restore/server-steps.ts';
import type { ArchiveListing } from './archive-listing.ts';
import { ArchiveLost, type Backrest, type Info, type LogFolder } from './backrest.ts';
import { isWalSegment } from './records.ts';
import {
  type BackupsWithLog,
  type BaseBackup,
  chooseLastStop,
  chooseRecovery,
  findLaterCommitInBackup,
  hasSteppedBackOver,
  type LaterCommitInBackup,
} from './recovery-target.ts';
import { listLogsOfRepositories } from './stanza-servers.ts';
import { estimateLastCommit, findSegmentIndex, openSegmentSource, readLogTail, type StoredLog } from './stored-log.ts';
import { findContiguousSegmentRuns, parseTimelineHistory, parseTimelineId, type WalTimeline } from './timelines.ts';

/** A range of restorable times: from the end of a base backup, for as long as the WAL has no gap. */
export interface Span {
  /** Milliseconds since 1970. */
  readonly from: number;
  /** The latest time in that WAL, as far as it can be read, rounded up to a second. */
  readonly to: number;
  /** The missing WAL segment that ends the span, if the archive has later ones. */
  readonly missing?: string | undefined;
  /** What cannot be read at the end of that WAL. */
  readonly unread?: readonly string[] | undefined;
  /** When that was archived. It may have commits until then. */
  readonly unreadUntil?: number | undefined;
}

/** A server's pgBackRest archive, along one timeline. */
export interface Archive {
  /** Major version of the server. */
  readonly major: number;
  /** The server of the last span. Undefined if pgBackRest does not name it. */
  readonly server?: ArchivingServer | undefined;
  /** Sorted by end time, oldest first. There is at least one. Spans of different repositories may overlap. */
  readonly spans: readonly Span[];
  /** The end of the last span. */
  readonly to: number;
  /** The latest time that was read there, not rounded up: the archive has every commit until then. */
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
  /** For a time after `to`: whether the log had passed it before the server's clock stepped back. */
  hasSteppedBackOver(time: number): Promise<boolean>;
  /**
   * Chooses the base backup and the recovery target that restore the server to a time within a span.
   * `isLatest`: the time stands for the end of that span.
   */
  planRecovery(targetEpochMs: number, isLatest?: boolean): Promise<ServerRecovery>;
  /** The same for a log that passes the time twice, with the second place as the target. */
  planLastStop(targetEpochMs: number): Promise<ServerRecovery>;
  /** For the recovery that was planned for this time. */
  findLaterCommitInBackup(recovery: ServerRecovery, time: number): Promise<LaterCommitInBackup | undefined>;
}

export interface RivalTimeline {
  readonly timeline: number;
  /** Milliseconds since 1970. */
  readonly lastCommit: number;
}

interface RepositorySpan extends Span, BackupsWithLog, Pick<Archive, 'completeUntil'> {}

/** Follows `chosenTimeline`, or else the newest. Rejects with `ArchiveUnusable`. */
export async function readArchiveRecoverableSpans(backrest: Backrest, chosenTimeline?: number): Promise<Archive> {
  const info = await backrest.readInfo();
  // After a server upgrade a repository has several WAL archives, of which the last is in use.
  const logs = listLogsOfRepositories(info);
  const current = logs.flatMap((ofRepository) => ofRepository.slice(-1));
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

  const findSpan = (time: number) =>
    spans.findLast(({ from, to }) => from <= time && time <= to) ??
    spans.findLast(({ from, unreadUntil = 0 }) => from <= time && time <= unreadUntil) ??
    last;
  return {
    major,
    server: findArchivingServer(info, logs.flat(), last.repo),
    spans: spans.map(({ from, to, missing, unread, unreadUntil }) => ({ from, to, missing, unread, unreadUntil })),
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
    hasSteppedBackOver: (time) => hasSteppedBackOver(last, time),
    planRecovery: (time, isLatest = false) => chooseRecovery(findSpan(time), time, isLatest),
    planLastStop: (time) => chooseLastStop(findSpan(time), time),
    findLaterCommitInBackup: ({ backup }, time) => findLaterCommitInBackup(findSpan(time), backup, time),
  };
}

/** `logs`: the WAL archives that have segments, oldest first. */
function findArchivingServer({ db }: Info, logs: Info['archive'], repo: number): ArchivingServer | undefined {
  const [log, earlier] = logs.filter(({ database }) => database['repo-key'] === repo).toReversed();
  const systemId = db.find((each) => each['repo-key'] === repo && each.id === log?.database.id)?.['system-id'];
  if (log === undefined || systemId === undefined) return undefined;

  const major = Number.parseInt(log.id, 10);
  return { systemId, major, firstSegment: log.min ?? undefined, predecessorSegment: earlier?.max ?? undefined };
}

/** The segments that a recovery can replay, from its base backup to the end of the archive or to a gap. */
export interface ReplayedLog extends Pick<Span, 'missing'> {
  readonly names: readonly string[];
  readonly stored: StoredLog;
  readonly segmentBytes: number;
  /** The end of the base backup. */
  readonly stopLsn: number;
}

/** `from`: the end of the base backup to begin with. Resolves to the reason if the log is not known. Rejects with `ArchiveUnusable`. */
export async function listReplayedLog(
  backrest: Backrest,
  { repo, backup: label, timeline: planned }: ServerRecovery,
  from: 'start' | 'stop' = 'stop',
): Promise<ReplayedLog | string> {
  const info = await backrest.readInfo();
  const backup = info.backup.find((each) => each.label === label && each.database['repo-key'] === repo);
  const id = info.archive.find(({ database }) => isDeepStrictEqual(database, backup?.database))?.id;
  const first = backup?.archive[from] ?? undefined;
  if (id === undefined || first === undefined) return `the archive does not have the base backup ${label}`;

  const files = await backrest.listFiles({ repo, id });
  const timeline = planned ?? parseTimelineId(backup?.archive.stop ?? first);
  const { runs, segmentBytes, openLog } = await openTimeline(backrest, { repo, id }, files, timeline);
  for (const { segments, missing } of runs) {
    const index = findSegmentIndex(openLog(segments), first);
    if (index < 0) continue;

    const replayed = segments.slice(index);
    const stopLsn = parseLsn(backup?.lsn?.stop ?? '0/0');
    return { names: replayed.map(files.getName), stored: openLog(replayed), missing, segmentBytes, stopLsn };
  }
  return `the archive lacks ${first}`;
}

const compareByEnd = (a: Span, b: Span): number => a.to - b.to;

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
  const { segments, timelines, runs, readHistory, openLog } = await openTimeline(backrest, folder, files, timeline);
  const last = segments.at(-1);
  if (last === undefined) return { timeline, newest: '', spans: [], listRivals: async () => [] };

  const spans: RepositorySpan[] = [];
  for (const { segments: run, missing } of runs) {
    const log = openLog(run);
    const backups = selectBackupsWithWal(made, log);
    const [first] = backups;
    if (first === undefined) continue;

    const end = await findLatestRecoverableTime(backups.at(-1) ?? first, log);
    spans.push({ from: first.from, ...end, missing, repo: folder.repo, timeline, backups, log });
  }

  const listTimelines = async (time: number) => {
    if (timeline === 1 || getHistoryTime(files, timeline) + 1000 <= time) return [];
    const found: ArchivedTimeline[] = [];
    for (const id of new Set([...groupByTimeline(files, segments).keys(), timeline])) {
      const own = (await readHistory(id)).at(-1) ?? { id, lsn: 0 };
      found.push(await readTimelineTimes(files, own, timelines, openLog));
    }
    return found;
  };
  const listRivals = (since: number) => listRivalTimelines(files, timelines, since, openLog);
  return { timeline, newest: files.getName(last), spans, listTimelines, listRivals };
}

/** Takes the indexes of segments in the listing, oldest first. */
type OpenLog = (segments: readonly number[]) => StoredLog;

const DEFAULT_SEGMENT_BYTES = 16 * 2 ** 20;

/** How many of the newest segments are tried to find out their size. */
const SIZE_SAMPLES = 3;

/** Finds the segments that lead to a timeline. `segments` has those of all timelines up to it, sorted by name. */
async function openTimeline(backrest: Backrest, folder: LogFolder, files: ArchiveListing, timeline: number) {
  const end = files.segments.findLastIndex((each) => files.getPlace(each).timeline <= timeline) + 1;
  const segments = end === files.segments.length ? files.segments : files.segments.slice(0, end);

  // Without its history file, PostgreSQL cannot get to a timeline from an older one.
  const readHistory = async (id: number) => {
    const path = files.histories.get(id)?.path;
    return parseTimelineHistory(id, path === undefined ? '' : (await backrest.readFile(folder, path)).toString());
  };
  const timelines = await readHistory(timeline);

  const readSegment = (segment: number) => backrest.readSegment(folder, files.getPath(segment));
  const samples = new Map<number, Buffer>();
  for (const segment of segments.slice(-SIZE_SAMPLES).toReversed())
    if (![...samples.values()].some(isWalSegment)) samples.set(segment, await readSegment(segment));
  const sizes = [...samples.values()].map(({ length }) => length);
  const segmentBytes = sizes.findLast((size) => Number.isInteger(Math.log2(size))) ?? DEFAULT_SEGMENT_BYTES;

  const openLog: OpenLog = (chosen) => {
    const getSegment = (index: number) => chosen[index] ?? -1;
    return openSegmentSource({
      storedAt: chosen.map(files.getStoredAt),
      getName: (index) => files.getName(getSegment(index)),
      read: async (index) => samples.get(getSegment(index)) ?? readSegment(getSegment(index)),
    });
  };
  const runs = findContiguousSegmentRuns({ segments, getPlace: files.getPlace }, timelines, segmentBytes);
  return { segments, timelines, runs, segmentBytes, readHistory, openLog };
}

const groupByTimeline = (files: ArchiveListing, segments: readonly number[]): Map<number, number[]> =>
  Map.groupBy(segments, (each) => files.getPlace(each).timeline);

const getHistoryTime = ({ histories }: ArchiveListing, timeline: number): number =>
  histories.get(timeline)?.storedAt ?? Number.POSITIVE_INFINITY;

/** The position at which `followed` leaves a timeline, or 0 if it does not pass through it. */
const findExitLsn = (followed: readonly WalTimeline[], timeline: number): number =>
  followed.find((_, index) => followed[index - 1]?.id === timeline)?.lsn ?? 0;

async function readTimelineTimes(
  files: ArchiveListing,
  { id, lsn }: WalTimeline,
  followed: readonly WalTimeline[],
  openLog: OpenLog,
): Promise<ArchivedTimeline> {
  const log = openLog(files.segments.filter((each) => files.getPlace(each).timeline === id));
  let first = id === 1 ? 0 : undefined;
  for (const index of log.storedAt.keys())
    first ??= (await log.scan(index)).commits.find((each) => each.lsn >= lsn)?.time;
  // The files of a repository that was copied have later times.
  const since = Math.min(first ?? Number.POSITIVE_INFINITY, getHistoryTime(files, id));
  const last = await estimateLastCommit(log);
  const isContinued = (last?.lsn ?? 0) < findExitLsn(followed, id);
  return { timeline: id, since, lastCommit: Math.max(since, last?.time ?? 0), isContinued };
}

/** Finds the timelines whose last commit is from `sinceEpochMs` or later, and is not on the way along `followed`. */
async function listRivalTimelines(
  files: ArchiveListing,
  followed: readonly WalTimeline[],
  sinceEpochMs: number,
  openLog: OpenLog,
): Promise<RivalTimeline[]> {
  const recent = files.segments.filter((each) => files.getStoredAt(each) >= sinceEpochMs);
  const rivals: RivalTimeline[] = [];
  for (const [timeline, segments] of groupByTimeline(files, recent)) {
    if (timeline === followed.at(-1)?.id) continue;
    const commit = await estimateLastCommit(openLog(segments));
    if (commit !== undefined && commit.lsn >= findExitLsn(followed, timeline) && commit.time >= sinceEpochMs)
      rivals.push({ timeline, lastCommit: commit.time });
  }
  return rivals;
}

/**
 * Picks the newest timeline, as PostgreSQL does. But if a base backup was made on an older one after the last file of
 * the newer ones, those were abandoned: the server went back to its old folder, or somebody only tested a restore.
 */
function findNewestActiveTimeline(files: ArchiveListing, backups: Info['backup']): number {
  const { archive, timestamp } = backups.toSorted((a, b) => a.timestamp.stop - b.timestamp.stop).at(-1) ?? {};
  const backupTimeline = parseTimelineId(archive?.stop ?? '1');
  const backupEnd = (timestamp?.stop ?? 0) * 1000;

  const segments = files.segments.filter((each) => files.getPlace(each).timeline > backupTimeline);
  const histories = [...files.histories].filter(([timeline]) => timeline > backupTimeline);
  const isActive =
    segments.some((each) => files.getStoredAt(each) >= backupEnd) ||
    histories.some(([, { storedAt }]) => storedAt >= backupEnd);
  if (!isActive) return backupTimeline;

  return Math.max(...groupByTimeline(files, segments.slice(-1)).keys(), ...histories.map(([timeline]) => timeline));
}

/** Returns the base backups whose first and last WAL segments are in the log, oldest first. */
function selectBackupsWithWal(backups: Info['backup'], log: StoredLog): BaseBackup[] {
  const isInLog = (name: string) => findSegmentIndex(log, name) >= 0;
  return backups
    .flatMap(({ label, archive: { start, stop }, lsn, timestamp }) => {
      if (start === null || stop === null || !isInLog(start) || !isInLog(stop)) return [];
      return [{ label, from: (timestamp.stop + 1) * 1000, start, stop, stopLsn: parseLsn(lsn?.stop ?? '0/0') }];
    })
    .toSorted((a, b) => a.from - b.from);
}

/** Uses the times in the WAL, not the time of archiving, because a lagging archiver stores old segments late. */
async function findLatestRecoverableTime(
  { from, stop }: BaseBackup,
  log: StoredLog,
): Promise<Pick<RepositorySpan, 'to' | 'completeUntil' | 'unread' | 'unreadUntil'>> {
  const oldest = findSegmentIndex(log, stop);
  const { found, unread, unreadUntil } = await readLogTail(log, oldest, ({ latest }) => latest !== undefined);
  const latest = found?.latest ?? 0;
  const end = { to: Math.max(from, Math.ceil(latest / 1000) * 1000), completeUntil: Math.max(from - 1000, latest) };

  // A file's time is rounded down to a second.
  return unreadUntil === undefined ? end : { ...end, unread, unreadUntil: Math.max(end.to, unreadUntil + 1000) };
}
