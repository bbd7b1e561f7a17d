import { formatLsn } from '#core/restore/lsn.ts';
import type { ServerRecovery } from '#core/restore/server-steps.ts';
import {
  findLaterCommitBefore,
  findStopPoint,
  findStopPointAfter,
  readLastEarlierCommit,
  type StopPoint,
  type StopPointAtTime,
} from './stop-point.ts';
import { findSegmentIndex, hasCommits, readLogTail, type StoredLog } from './stored-log.ts';
import { parseTimelineId } from './timelines.ts';

export interface BaseBackup {
  readonly label: string;
  /** The first full second after the backup ended. */
  readonly from: number;
  /** The first and last WAL segments that the backup needs. */
  readonly start: string;
  readonly stop: string;
  /** 0 if pgBackRest is too old to report it. */
  readonly stopLsn: number;
}

/** Base backups, oldest first, and the log that follows them without a gap. */
export interface BackupsWithLog {
  readonly repo: number;
  readonly timeline: number;
  readonly backups: readonly BaseBackup[];
  readonly log: StoredLog;
}

/** `isLatest`: every commit is wanted, whatever its time. */
export async function chooseRecovery(span: BackupsWithLog, time: number, isLatest: boolean): Promise<ServerRecovery> {
  const { repo, timeline, log } = span;
  const backups = span.backups.filter(({ from }) => from <= time);
  const backup = backups.at(-1);
  if (backup === undefined) throw new RangeError(`${time} is before the first base backup`);

  const oldest = findFirstSegment(log, backup);
  const point = isLatest ? await findLogEnd(log, oldest) : await findStopPoint(log, oldest, time);

  // The server's clock can differ from that of pgBackRest, and no recovery can stop within its base backup.
  const isWithinBackup = point.firstLater !== undefined && point.firstLater.lsn < backup.stopLsn;
  if (isWithinBackup && backups.length > 1)
    return chooseRecovery({ ...span, backups: backups.slice(0, -1) }, time, isLatest);

  const stop = isWithinBackup ? 'immediate' : chooseStop(point, backup, isLatest ? 'latest' : time);
  const namesTimeline = stop === 'immediate' || parseTimelineId(backup.stop) !== timeline;
  return {
    repo,
    backup: backup.label,
    ...(namesTimeline && { timeline }),
    stop,
    ...(point.unread.length > 0 && { unread: [...point.unread] }),
    ...(leavesEarlierCommits(point) && { clockStepAt: Math.floor(point.lastWanted?.time ?? backup.from - 1000) }),
  };
}

/** Stops where the log passes the time for the last time, and so keeps every commit that is stamped earlier. */
export async function chooseLastStop(span: BackupsWithLog, time: number): Promise<ServerRecovery> {
  const { clockStepAt: _, ...first } = await chooseRecovery(span, time, false);
  const backup = span.backups.find(({ label }) => label === first.backup);
  if (backup === undefined) return first;

  const oldest = findFirstSegment(span.log, backup);
  const lastEarlier = await readLastEarlierCommit(span.log, oldest, time);
  if (lastEarlier === undefined || lastEarlier.lsn < backup.stopLsn) return first;

  const { lastWanted = lastEarlier, lastPrepared } = await findStopPointAfter(span.log, oldest, time, lastEarlier.lsn);
  const lsn = Math.max(lastWanted.lsn, lastPrepared?.lsn ?? 0);
  return { ...first, stop: { lsn: formatLsn(lsn) }, keepsLaterCommits: true };
}

/** Whether a commit since the newest base backup is stamped later than a time that the end of the log has not reached. */
export async function hasSteppedBackOver({ backups, log }: BackupsWithLog, time: number): Promise<boolean> {
  const backup = backups.at(-1);
  if (backup === undefined) return false;

  const { firstLater } = await findStopPoint(log, findFirstSegment(log, backup), time);
  return firstLater !== undefined && firstLater.lsn >= backup.stopLsn;
}

export interface LaterCommitInBackup {
  /** Milliseconds since 1970. */
  readonly committedAt: number;
  /** The latest time that is restored from an earlier base backup. */
  readonly safeUntil: number;
}

/** A base backup that was made after the clock stepped back can be older than a time, and have later commits. */
export async function findLaterCommitInBackup(
  { backups, log }: BackupsWithLog,
  label: string,
  time: number,
): Promise<LaterCommitInBackup | undefined> {
  const backup = backups.find((each) => each.label === label);
  if (backup === undefined) return undefined;

  const later = await findLaterCommitBefore(log, { last: findFirstSegment(log, backup), lsn: backup.stopLsn }, time);
  if (later === undefined) return undefined;

  const firstAfter = backups.find(({ stopLsn }) => stopLsn > later.lsn) ?? backup;
  return { committedAt: later.time, safeUntil: firstAfter.from - 1000 };
}

const findFirstSegment = (log: StoredLog, { start }: BaseBackup): number => findSegmentIndex(log, start);

const leavesEarlierCommits = ({ firstLater, lastEarlier }: StopPointAtTime): boolean =>
  firstLater !== undefined && lastEarlier !== undefined && lastEarlier.lsn > firstLater.lsn;

async function findLogEnd(log: StoredLog, oldest: number): Promise<StopPoint> {
  const { found, unread } = await readLogTail(log, oldest, (each) => hasCommits(each) || each.prepared.length > 0);
  const last = { lastWanted: found?.commits.at(-1), lastPrepared: found?.prepared.at(-1) };
  return { firstLater: undefined, ...last, isBeforeIrreversible: false, unread };
}

/**
 * With a time as its target, PostgreSQL replays everything up to the first later commit, and fails if it reads none.
 * `DROP DATABASE` removes its files before it commits. In these two cases, the target is the last wanted record.
 */
function chooseStop(point: StopPoint, { stopLsn }: BaseBackup, time: number | 'latest'): ServerRecovery['stop'] {
  const { firstLater, lastWanted, lastPrepared, isBeforeIrreversible, unread } = point;
  const last = [lastWanted, lastPrepared]
    .flatMap((each) => each ?? [])
    .toSorted((a, b) => a.lsn - b.lsn)
    .at(-1);

  // Times are whole seconds, so the one that follows the last readable record is the only way to ask for that record.
  const asksForReadablePart = time === 'latest' || (last !== undefined && time - last.time < 1000);
  if (unread.length > 0 && !asksForReadablePart) return 'time';

  // Without the backup's stop LSN, a commit's LSN could be before the first consistent state.
  const needsPosition = unread.length > 0 || (isBeforeIrreversible && stopLsn !== 0);
  if (firstLater !== undefined && !needsPosition) return 'time';

  return last !== undefined && last.lsn >= stopLsn ? { lsn: formatLsn(last.lsn) } : 'immediate';
}
