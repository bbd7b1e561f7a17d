import type { Recovery } from '#core/checks/findings.ts';
import { advise, DEPLOY, setting } from '#core/checks/remedy.ts';
import { type CheckFinding, toSkippedFinding, toWarnFinding } from '#core/checks/results.ts';
import { isLeaseValid } from '#core/sets/slot.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import { findLastCronStart } from '#core/time/cron.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { isInFuture } from '#core/time/future.ts';
import { isServiceRunning, isTimerRecurring, MAX_SILENCE_SECONDS, type ServiceBeat } from '#core/time/heartbeat.ts';
import { createSchedule, toSlot } from '#core/time/schedule.ts';
import { describeLongRun, doesRunFit } from '#core/time/schedule-fit.ts';
import type { NewestAttempt } from '../sets/newest-attempt.ts';
import type { CheckedNode, NodeBackups, NodeSchedule } from './ports.ts';

/** The part of an `Inspector` that these functions need. */
interface ScheduleReader {
  readonly now: Date;
  readSchedule(node: CheckedNode): Promise<NodeSchedule | undefined>;
  readAttempt(node: CheckedNode): Promise<NewestAttempt | undefined>;
  readBackups(node: CheckedNode): Promise<NodeBackups>;
  readonly readDeploymentTime?: () => Promise<Date>;
}

/** What is known about whoever starts a node's runs. Undefined if the node has no schedule, or it is off. */
async function inspectScheduler(node: CheckedNode, inspector: ScheduleReader) {
  const { now } = inspector;
  const schedule = await inspector.readSchedule(node);
  if (schedule?.enabled !== true) return undefined;
  const { everySeconds, timeZone, changedAt, chain, isOnAws } = schedule;
  const isTimeOfDayKnown = node.schedule !== undefined || chain !== undefined;
  const at = isTimeOfDayKnown ? schedule.at : inferTimeOfDay(await inspector.readBackups(node));
  const times = createSchedule(everySeconds, timeZone, at);
  const isEventBridge = isOnAws && schedule.hasMachine !== true;
  const due =
    isEventBridge && chain === undefined ? findLastCronStart(everySeconds, timeZone, now, at) : times.last(now);
  const { slot = '', lease, slots = [] } = (await inspector.readAttempt(node)) ?? {};
  // `serve` starts a node's next run only when the last one has ended.
  const isBusy = !isEventBridge && lease?.state === 'held' && isLeaseValid(lease, now);
  const isNew = isOnAws && slot === '' && (await inspector.readBackups(node)).newest === undefined;
  const deployedAt = isNew ? (schedule.since ?? (await inspector.readDeploymentTime?.())) : undefined;
  const isBeforeDeployment = deployedAt !== undefined && due < deployedAt && !isInFuture(deployedAt, now);
  const isDue = slot < toSlot(due) && !isBusy && !isBeforeDeployment && !(changedAt !== undefined && due < changedAt);
  const heartbeat = isOnAws || isInFuture(schedule.heartbeat?.at ?? now, now) ? undefined : schedule.heartbeat;
  const starts = [...(heartbeat ? [heartbeat.at] : []), ...(slot === toSlot(due) ? [due] : [])];
  const dueBefore = times.last(new Date(due.getTime() - 1000));
  const hasConsecutiveAttempts = [dueBefore, due].every((time) => slots.includes(toSlot(time)));

  const service = heartbeat?.service;
  const isRunning = isServiceRunning(service, now);
  // Another machine needs a moment to start a run that is due.
  const isJustDue = getAgeSeconds(due, now) <= Math.min(MAX_SILENCE_SECONDS, everySeconds / 10);
  const isDueRunExpected = isJustDue || slots.includes(toSlot(due));
  const isServedElsewhere =
    service !== undefined && service.at < dueBefore && slots.includes(toSlot(dueBefore)) && isDueRunExpected;
  const isTimer = heartbeat?.isService === false && isTimerRecurring(heartbeat.previousAt, heartbeat.at, everySeconds);

  return {
    schedule,
    silenceSeconds: isDue ? getAgeSeconds(due, now) : 0,
    stoppedService: isRunning || isServedElsewhere ? undefined : service,
    isRecurring: isRunning || isTimer || hasConsecutiveAttempts,
    seenAt: starts.sort((a, b) => b.getTime() - a.getTime())[0],
    due,
    next: times.next(now),
  };
}

/** The vault does not record `at`. A scheduled backup shows it, if it was not due by the count from midnight. */
function inferTimeOfDay({ newest }: NodeBackups): string | undefined {
  const { reason, slot = '', schedule } = newest?.set?.manifest ?? {};
  const due = new Date(slot);
  if (reason !== 'schedule' || schedule === undefined || Number.isNaN(due.getTime())) return undefined;

  const { everySeconds, timeZone } = schedule;
  const isCountedFromMidnight = toSlot(createSchedule(everySeconds, timeZone).last(due)) === slot;
  return isCountedFromMidnight ? undefined : due.toLocaleTimeString('en-GB', { timeZone, timeStyle: 'short' });
}

/** Seconds since a run was due. 0 once it has started, or if none is due. */
export const measureScheduleSilence = async (node: CheckedNode, inspector: ScheduleReader): Promise<number> =>
  (await inspectScheduler(node, inspector))?.silenceSeconds ?? 0;

/** The next run is named only while a scheduler is seen at work. */
export async function readNextRun(
  node: CheckedNode,
  inspector: ScheduleReader,
): Promise<Pick<Recovery, 'nextRunAt' | 'schedulerSeenAt'>> {
  const found = await inspectScheduler(node, inspector);
  if (found === undefined) return {};
  const { schedule, silenceSeconds, stoppedService, isRecurring, seenAt, due, next } = found;
  const isSeen = seenAt !== undefined && getAgeSeconds(seenAt, due) <= MAX_SILENCE_SECONDS;
  // Only the node's own machine has its heartbeat.
  const isElsewhere = schedule.isOnAws || (schedule.hasMachine === true && schedule.heartbeat === undefined);
  const isRunning = isElsewhere || (isSeen && isRecurring && stoppedService === undefined);
  const isAtWork = isRunning && silenceSeconds <= MAX_SILENCE_SECONDS;
  return {
    ...(seenAt && { schedulerSeenAt: seenAt.toISOString() }),
    ...(isAtWork && { nextRunAt: next.toISOString() }),
  };
}

export const scheduleCheck = {
  id: 'schedule',
  title: 'schedule',
  needs: 'vault' as const,
  appliesTo: ({ schedule }: CheckedNode) => schedule !== undefined,
  run: async (node: CheckedNode, inspector: ScheduleReader): Promise<CheckFinding[]> => {
    const found = await inspectScheduler(node, inspector);
    if (found === undefined) return [];
    const { schedule, silenceSeconds, stoppedService } = found;
    const { name } = node;
    const { newest, usable } = await inspector.readBackups(node);
    const missed = `${name}: a run was due ${formatSeconds(silenceSeconds)} ago, and has not started`;
    if (stoppedService !== undefined) return [toStoppedServiceFinding(name, stoppedService, inspector.now)];

    const isLate = silenceSeconds > MAX_SILENCE_SECONDS;
    if (isLate && schedule.isOnAws) {
      const remedy =
        schedule.hasMachine === true
          ? 'Check that `serve` runs on the node’s machine, and read its log.'
          : 'Check that the stack is deployed, and its schedule enabled.';
      return [{ ...toWarnFinding('SCHEDULER_SILENT', missed, remedy), alarm: 'SCHEDULE_SILENT' }];
    }
    // No alarm, because a timer may start backups at other times. RPO_EXCEEDED follows if it does not.
    if (isLate && newest?.sealedAt !== undefined && newest.sealedAt < found.due)
      return [
        toWarnFinding('BACKUP_NOT_STARTED', missed, 'Start `ledgerhold serve`, or check the timer that runs it.'),
      ];
    // A chain's export is long only while it catches up.
    const ofRunTime = node.kind === 'chain' ? [] : checkRunTime(name, schedule.everySeconds, usable?.runSeconds);
    return [...toUnreadHeartbeatFindings(name, schedule), ...ofRunTime];
  },
};

/** The alarm waits, so that a restart raises none. */
function toStoppedServiceFinding(node: string, { at }: ServiceBeat, now: Date): CheckFinding {
  const seconds = getAgeSeconds(at, now);
  const text = `${node}: \`ledgerhold serve\` has not been running for ${formatSeconds(seconds)}`;
  const remedy = 'Start it again, or let a timer run `ledgerhold serve --once`.';

  if (seconds <= MAX_SILENCE_SECONDS) return toWarnFinding('SCHEDULER_STOPPED', text, remedy);
  return { ...toWarnFinding('SCHEDULER_SILENT', text, remedy), alarm: 'SCHEDULE_SILENT' };
}

function toUnreadHeartbeatFindings(node: string, { unreadHeartbeat, isOnAws }: NodeSchedule): CheckFinding[] {
  if (unreadHeartbeat === undefined || isOnAws) return [];

  const text = `${node}: the heartbeat of \`ledgerhold serve\` cannot be read: ${unreadHeartbeat}`;
  const remedy = 'Run this command as the user of `ledgerhold serve`. A running `serve` replaces a damaged heartbeat.';
  return [toSkippedFinding('HEARTBEAT_UNREAD', text, remedy)];
}

function checkRunTime(node: string, everySeconds: number, runSeconds = 0): CheckFinding[] {
  if (doesRunFit({ everySeconds, runSeconds })) return [];
  const text = describeLongRun(node, { everySeconds, runSeconds });
  return [
    toWarnFinding(
      'BACKUP_OUTLASTS_INTERVAL',
      text,
      advise`Raise ${setting('every')} or ${setting('rateLimit')}.${DEPLOY}`,
    ),
  ];
}
