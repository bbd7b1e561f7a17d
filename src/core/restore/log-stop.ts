import * as z from 'zod';
import { formatIsoSeconds } from '../names.ts';
import { parseLsn } from './lsn.ts';
import type { LoggedServer, ServerRecovery } from './server-steps.ts';

// Compares where a recovery ends with the commits that `pg_waldump` lists in the archived log.

/** `at` is in UTC, such as `2026-11-21T08:00:00.123456Z`. */
const ListedCommit = z.object({ lsn: z.string(), at: z.string() });
export type ListedCommit = z.infer<typeof ListedCommit>;

/** Where a log first passes a time. */
export const LogStop = z.object({
  /** The first commit or abort that is stamped later than the time. */
  firstLater: ListedCommit.optional(),
  /** The last commit or `PREPARE TRANSACTION` before that one, or before the end of what was read. */
  lastWanted: ListedCommit.optional(),
  /** Why the log was read neither to a later commit nor to its end. */
  unread: z.string().optional(),
});
export type LogStop = z.infer<typeof LogStop>;

type Planned = Pick<LoggedServer, 'recovery' | 'at' | 'logEnd'>;

export type PositionStop = Exclude<ServerRecovery['stop'], 'time'>;

/** With a time as its target, PostgreSQL itself finds the stop. */
export const needsStopCheck = ({ stop, unread }: ServerRecovery): boolean => stop !== 'time' || unread !== undefined;

/** The target that the log calls for, if the planned one is wrong. */
export function correctStop({ recovery: { stop } }: Planned, listed: LogStop): PositionStop | undefined {
  const { firstLater, lastWanted, unread } = listed;
  const right = lastWanted === undefined ? 'immediate' : { lsn: lastWanted.lsn };
  if (stop === 'time') return unread === undefined ? right : undefined;

  const planned = stop === 'immediate' ? 0 : parseLsn(stop.lsn);
  const isEarly = lastWanted !== undefined && planned < parseLsn(lastWanted.lsn);
  const isLate = firstLater !== undefined && planned >= parseLsn(firstLater.lsn);
  return isEarly || isLate ? right : undefined;
}

/** Follows the name of the server. Undefined unless the replay stops before a part that nothing has been able to read. */
export function describeUnreadLoss({ recovery, at }: Planned, listed: LogStop): string | undefined {
  if (recovery.unread === undefined || listed.unread === undefined) return undefined;
  return `lacks whatever was committed from about ${formatIsoSeconds(at)} on: its log cannot be read at ${recovery.unread.join(', ')}`;
}

export interface WrongStop {
  /** `outdated`: it is at the planned time, but `latest` would be later. */
  readonly kind: 'early' | 'late' | 'outdated';
  /** Follows the name of the server. */
  readonly text: string;
}

/** `replayedTo`: the end of the last record that the restored server has replayed. */
export function findWrongStop({ at, logEnd }: Planned, listed: LogStop, replayedTo: string): WrongStop | undefined {
  const { firstLater, lastWanted } = listed;
  const isReplayed = ({ lsn }: ListedCommit) => parseLsn(lsn) < parseLsn(replayedTo);
  const time = formatIsoSeconds(at);

  if (lastWanted !== undefined && !isReplayed(lastWanted))
    return { kind: 'early', text: `lacks archived commits from before ${time}, the last of ${lastWanted.at}` };
  if (firstLater === undefined) return undefined;

  if (logEnd !== undefined)
    return isReplayed(firstLater)
      ? undefined
      : { kind: 'outdated', text: `lacks the last archived commits, from ${firstLater.at} on` };
  return isReplayed(firstLater)
    ? { kind: 'late', text: `has a commit of ${firstLater.at}, which is later than ${time}` }
    : undefined;
}
