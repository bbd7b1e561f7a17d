import { getErrorMessage } from '#core/errors.ts';
import type { ExtraCause } from '#core/sets/extra-backup.ts';
import { isInFuture } from '#core/time/future.ts';
import type { Schedule } from '#core/time/schedule.ts';
import type { FailureRecorder } from '../failures.ts';

/** The schedule that currently applies to a node. */
export interface CurrentSchedule {
  /** If false, old sets raise no alarm. */
  readonly enabled: boolean;
  readonly schedule: Schedule;
  /** The newest slot that is due. */
  readonly slot: Date | undefined;
}

/** A backup between two scheduled ones. */
export interface ExtraSlot {
  readonly slot: Date;
  readonly cause: ExtraCause;
}

/** A node and when its runs are due. */
export interface ServedNode {
  readonly name: string;
  readonly schedule: Schedule;
  /** For a chain: reads its current settings from the vault. Without this function, `schedule` applies. */
  readonly readSchedule?: (now: Date) => Promise<CurrentSchedule>;
  /** For a chain: the slot that continues after a run reached its limit, if there is one. */
  readonly findContinuation?: () => Promise<Date | undefined>;
  /** The nodes that read from this one. Their backups of a round come first. */
  readonly readers?: readonly string[];
  /** Finds the extra backup that should start now, if the backup of `due` exists. Never rejects for a failure. */
  readonly findExtraSlot?: (due: Date) => Promise<ExtraSlot | undefined>;
  /** Whether its databases answer. Without this function, only a run can tell. */
  readonly answers?: () => Promise<boolean>;
}

/** The slot to work on: the one that is due, or a later one for an unfinished run or an extra backup. */
export async function chooseWorkSlot(
  { name, findContinuation, findExtraSlot }: ServedNode,
  dueSlot: Date,
  now: Date,
  log: (line: string) => void,
): Promise<{ readonly slot: Date; readonly cause?: ExtraCause }> {
  try {
    const next = (await findExtraSlot?.(dueSlot)) ?? { slot: (await findContinuation?.()) ?? dueSlot };
    return next.slot > dueSlot && !isInFuture(next.slot, now) ? next : { slot: dueSlot };
  } catch (error) {
    log(`${name}: its newest run cannot be read: ${getErrorMessage(error)}`);
    return { slot: dueSlot };
  }
}

/** Reads a node's schedule. If that fails, no slot is due, but the age alarm still uses the config's schedule. */
export async function readCurrentSchedule(
  { name, schedule, readSchedule }: ServedNode,
  now: Date,
  log: (line: string) => void,
  recordFailure?: FailureRecorder,
): Promise<CurrentSchedule> {
  if (readSchedule === undefined) return { enabled: true, schedule, slot: schedule.last(now) };
  try {
    return await readSchedule(now);
  } catch (error) {
    log(`${name}: its settings cannot be read: ${getErrorMessage(error)}`);
    recordFailure?.({ step: 'schedule', subject: name, error });
    return { enabled: true, schedule, slot: undefined };
  }
}
