import { getChainIntervalSeconds } from '#core/chain/settings.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import { isInFuture } from '#core/time/future.ts';
import { getLossLimitSeconds } from '#core/time/loss-limit.ts';
import { readSettingsSince } from '../chain/settings.ts';
import { findFirstAttemptTime } from '../sets/newest-attempt.ts';
import type { Inspector } from './inspect.ts';
import type { CheckedNode, ConfiguredSchedule, NodeBackups } from './ports.ts';
import { getOldestTime } from './sets.ts';

/** The times from which every delay of a node's alarms counts. Only a restorable backup moves them forward. */
export interface LossClock {
  /** The time of the newest backup that is, or was, restorable. */
  readonly lastGoodAt: Date | undefined;
  /** When the loss limit is exceeded, in epoch milliseconds. Infinite without a schedule. */
  readonly overdueAt: number;
  /** Whether the limit counts from a change of a chain's settings, which applies from the next scheduled time. */
  readonly isRescheduled: boolean;
}

const EPOCH = new Date(0);

/** Makes no request of its own while the node has a recent restorable backup. */
export async function readLossClock(node: CheckedNode, inspector: Inspector): Promise<LossClock> {
  const { now } = inspector;
  const schedule = await inspector.readSchedule(node);
  const backups = await inspector.readBackups(node);
  const lastGoodAt = findLastGoodTime(backups, schedule);
  if (schedule?.enabled !== true) return { lastGoodAt, overdueAt: Infinity, isRescheduled: false };
  // The first export of a long chain starts with blocks that are years old.
  const isNew = lastGoodAt === undefined || backups.isCatchingUp === true;
  const addedAt = isNew ? await findAddedTime(node, schedule, inspector) : undefined;
  const start = sortTimes([lastGoodAt, addedAt]).findLast((at) => !isInFuture(at, now)) ?? EPOCH;
  const limitSeconds = getLossLimitSeconds(schedule.everySeconds, backups.usable?.runSeconds);
  const mayBeRescheduled = schedule.changedAt !== undefined && getAgeSeconds(start, now) > limitSeconds;
  const changedAt = mayBeRescheduled ? await findRescheduleTime(node, start, inspector) : undefined;
  const overdueAt = (changedAt ?? start).getTime() + limitSeconds * 1000;
  return { lastGoodAt, overdueAt, isRescheduled: changedAt !== undefined };
}

const sortTimes = (times: readonly (Date | undefined)[]): Date[] =>
  times.filter((at) => at !== undefined).sort((a, b) => a.getTime() - b.getTime());

function findLastGoodTime(
  { usable, rejections }: NodeBackups,
  schedule: ConfiguredSchedule | undefined,
): Date | undefined {
  // A backup of other databases counts only if it precedes this config, because another machine may keep taking them.
  const configuredAt = schedule?.queuedAt ?? schedule?.since ?? EPOCH;
  const ofPreviousConfig = rejections.find(
    ({ cause, takenAt }) => cause === 'other-source' && takenAt && takenAt <= configuredAt,
  );
  if (ofPreviousConfig !== undefined) return ofPreviousConfig.takenAt;
  if (usable !== undefined) return getOldestTime(usable.capturedAt) ?? EPOCH;
  return rejections.find(({ cause }) => cause === 'discarded' || cause === 'too-old')?.takenAt;
}

/** The earliest record of the node. Without one, the start of its scheduler. */
async function findAddedTime(
  node: CheckedNode,
  schedule: ConfiguredSchedule,
  inspector: Inspector,
): Promise<Date | undefined> {
  const { rejections } = await inspector.readBackups(node);
  const firstAttemptAt = await findFirstAttemptTime(inspector.vault, node.name, EPOCH, inspector.now);
  const [recordedAt] = sortTimes([firstAttemptAt, rejections.at(-1)?.takenAt]);
  const startedAt = recordedAt ?? schedule.queuedAt ?? schedule.since ?? (await inspector.readDeploymentTime?.());
  return sortTimes([startedAt, schedule.addedAt])[0];
}

/** When a chain was first enabled or rescheduled after `start`, unless it was already overdue or failing then. */
async function findRescheduleTime(node: CheckedNode, start: Date, inspector: Inspector): Promise<Date | undefined> {
  const { vault, now } = inspector;
  const { chain = node.name } = (await inspector.readSchedule(node)) ?? {};
  let previous: Pick<ConfiguredSchedule, 'enabled' | 'everySeconds'> | undefined = node.schedule;
  for (const settings of await readSettingsSince(vault, chain, start)) {
    const at = new Date(settings.at);
    if (settings.enabled && at > start) {
      const wasOverdue =
        previous?.enabled === true && getAgeSeconds(start, at) > getLossLimitSeconds(previous.everySeconds);
      const triedAt = await findFirstAttemptTime(vault, node.name, start, now);
      const wasFailing = triedAt !== undefined && triedAt < at;
      return wasOverdue || wasFailing || isInFuture(at, now) ? undefined : at;
    }
    previous = { enabled: settings.enabled, everySeconds: getChainIntervalSeconds(settings) };
  }
  return undefined;
}
