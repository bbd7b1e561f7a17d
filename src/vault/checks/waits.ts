import type { AlarmName } from '#core/alarms/alarms.ts';
import { isUnderWay, type Maintenance } from '#core/alarms/maintenance.ts';
import { isExecutionArn } from '#core/aws/executions.ts';
import { type Delay, findAlarmDeadline, getExpectedEnd } from '#core/checks/deadline.ts';
import { type CheckFinding, type CheckInfo, type CheckResult, getAlarm } from '#core/checks/results.ts';
import { readOrElse } from '#core/errors.ts';
import { isLeaseValid } from '#core/sets/slot.ts';
import { isBeatRecent } from '#core/time/heartbeat.ts';
import { getLossLimitSeconds } from '#core/time/loss-limit.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoize, memoizeFirstCall } from '#io/async/memoize.ts';
import type { EvidenceReader, Trust } from '../logs/trust.ts';
import { readMaintenance } from '../records/maintenance.ts';
import { findFirstAttemptTime } from '../sets/newest-attempt.ts';
import type { Inspector } from './inspect.ts';
import { type LossClock, readLossClock } from './loss-clock.ts';
import type { CheckedNode, ConfiguredSchedule } from './ports.ts';
import { findLastRecovery, getStallTime, isOpen, isVerified } from './recoveries.ts';

export interface WaitPorts {
  readonly inspector: Inspector;
  /** With the caller's keys only. Those that the vault names itself must silence nothing. */
  readonly openReader: () => Promise<EvidenceReader>;
  readonly readMaintenance: () => Promise<readonly Maintenance[]>;
}

/** `readTrust`: the caller's keys. The maintenance is read when it is first needed, and once. */
export function createWaitPorts(inspector: Inspector, readTrust: () => Promise<Trust>): WaitPorts {
  const { vault, network, now } = inspector;
  const openReader = async () => ({ vault, network, trust: await readTrust() });
  const read = memoizeFirstCall(async () => readMaintenance(await openReader(), now));
  return { inspector, openReader, readMaintenance: read };
}

/** What planned work causes: a node is away, or a backup does not come. Damage and forks are not among them. */
const ABSENCE_ALARMS: readonly AlarmName[] = [
  'RUN_FAILED',
  'SCHEDULE_SILENT',
  'IDENTITIES_MISSING',
  'CONSENSUS_STALLED',
  'CHAIN_HALTED',
  'REPLICATION_UNSAFE',
  'DRILL_OVERDUE',
];
const ABSENCE_CODES = ['RestoreUnfinished', 'RECOVERY_OPEN', 'TARGET_AWAY', 'NODE_AWAY'];

/** Lets the alarms wait that need no person yet. Reads nothing unless a finding raises an alarm. */
export function addWaits(
  results: readonly CheckResult[],
  nodes: readonly CheckedNode[],
  ports: WaitPorts,
): Promise<CheckResult[]> {
  const readRecoveryWait = memoize((node: CheckedNode) => findRecoveryWait(node, ports));
  const { inspector } = ports;
  const readClock = memoize((node: CheckedNode) => readLossClock(node, inspector));
  const findDeadline = async (node: CheckedNode, check: CheckInfo, found: CheckFinding, alarm: AlarmName) => {
    const { endsWithBackup = false, occurrence: code = '' } = found;
    const isAbsence = endsWithBackup || ABSENCE_ALARMS.includes(alarm) || ABSENCE_CODES.includes(code);
    // Running nodes cannot fit their backups, or each other, while only some are restored.
    const isOfRecovery = isAbsence || (check.needs === 'node' && alarm === 'CHECK_FAILED');
    if (!isOfRecovery) return undefined;
    const recovery = await readRecoveryWait(node);
    const clock = await readClock(node);
    // A pause that outlasts a recovery has another cause, such as a take-over.
    const endsAfterRecovery = isAbsence && code !== 'RestoreUnfinished';
    const delays = [
      recovery && (recovery.isOpen || endsAfterRecovery) ? recovery : undefined,
      isAbsence ? await findMaintenanceWait(node, ports) : undefined,
      endsWithBackup ? await findBackupWait(node, check, found, clock, inspector) : undefined,
    ].filter((delay) => delay !== undefined);
    // One page for the loss is enough, so the other alarms keep waiting.
    return findAlarmDeadline(alarm === 'RPO_EXCEEDED' ? clock.overdueAt : Infinity, delays, inspector.now.getTime());
  };
  const addWait = async ({ check, subject }: CheckResult, found: CheckFinding): Promise<CheckFinding> => {
    const alarm = getAlarm(check, found);
    const node = nodes.find(({ name }) => name === (found.subject ?? subject));
    if (alarm === undefined || node === undefined || found.error !== undefined) return found;
    const deadline = await readOrElse(
      async () => findDeadline(node, check, found, alarm),
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the alarm is then raised without a wait
      () => undefined,
    );
    if (deadline === undefined) return found;
    return { ...found, waits: { until: new Date(deadline.until).toISOString(), for: deadline.for } };
  };
  return mapConcurrent(results, async (result) => ({
    ...result,
    findings: await mapConcurrent(result.findings, (found) => addWait(result, found), 1),
  }));
}

/**
 * Until when a stack's machine may be silent: during planned work, and before its first run. The loss limit bounds both,
 * so a machine that never starts pages too. Undefined if it must report now.
 */
export async function findMachineDeadline(node: CheckedNode, ports: WaitPorts): Promise<Delay | undefined> {
  const { inspector } = ports;
  const { lease } = (await inspector.readAttempt(node)) ?? {};
  const { newest } = await inspector.readBackups(node);
  const hasStarted = lease === undefined ? newest !== undefined : !isExecutionArn(lease.holder);
  const { overdueAt } = await readLossClock(node, inspector);

  const delays = [
    hasStarted ? undefined : { until: overdueAt, for: 'the machine’s first run' },
    await findMaintenanceWait(node, ports),
    await findRecoveryWait(node, ports),
  ].filter((delay) => delay !== undefined);
  return findAlarmDeadline(overdueAt, delays, inspector.now.getTime());
}

/** Maintenance ends with a backup, which gets its time too. */
async function findMaintenanceWait(node: CheckedNode, ports: WaitPorts): Promise<Delay | undefined> {
  const maintenance = (await ports.readMaintenance()).find((each) => each.node === node.name);
  if (maintenance === undefined) return undefined;
  const { runSeconds = 0 } = (await ports.inspector.readBackups(node)).usable ?? {};
  return {
    until: getExpectedEnd(Date.parse(maintenance.until), runSeconds),
    for: `the ${isUnderWay(maintenance, ports.inspector.now) ? 'end of' : 'backup after'} the maintenance (${maintenance.reason})`,
  };
}

async function findRecoveryWait({ name }: CheckedNode, { inspector: { vault, now }, openReader }: WaitPorts) {
  const last = await findLastRecovery(vault, name);
  if (last === undefined || last.run.state === 'abandoned') return undefined;
  if (!(await isVerified(await openReader(), last, now))) return undefined;
  const wait = isOpen(last)
    ? { until: getStallTime(last), for: 'the recovery to go on' }
    : { until: getExpectedEnd(Date.parse(last.at)), for: 'the backup after the recovery' };
  return { ...wait, isOpen: isOpen(last), progressingSince: Date.parse(last.run.startedAt) };
}

/** Whether an attempt is about to follow. `serve --once` makes only one. */
function isAttemptExpected({ isOnAws, queuedAt, heartbeat }: ConfiguredSchedule, now: Date): boolean {
  if (isOnAws || queuedAt !== undefined) return true;
  // A service that has only just ended may be restarting.
  return isBeatRecent(heartbeat?.service, now);
}

/**
 * Retries count from the first attempt after the last good backup, so neither restarts nor further attempts prolong them.
 * A node that has failed since its slot therefore pages as soon as its loss limit is exceeded.
 */
async function findBackupWait(
  node: CheckedNode,
  check: CheckInfo,
  found: CheckFinding,
  clock: LossClock,
  inspector: Inspector,
): Promise<Delay | undefined> {
  const { vault, now } = inspector;
  const waitUntil = (...times: number[]): Delay => ({ until: Math.max(...times), for: 'the next backup' });
  const schedule = await inspector.readSchedule(node);
  if (schedule?.enabled !== true) return undefined;
  const isExpected = isAttemptExpected(schedule, now);
  const hasScheduler = isExpected || schedule.heartbeat?.isService === false;
  // Nothing on AWS looks at the running node between two runs.
  if (!hasScheduler || (schedule.isOnAws && check.needs === 'node')) return undefined;
  const goodAt = found.lastGoodAt ?? clock.lastGoodAt;
  if (goodAt === undefined) return waitUntil(clock.overdueAt);
  if (goodAt > now) return undefined;

  const { usable, newest, isCatchingUp } = await inspector.readBackups(node);
  const limitMs = getLossLimitSeconds(schedule.everySeconds, usable?.runSeconds) * 1000;
  const overdueAt = goodAt.getTime() + limitMs;
  const isAboutLoss = check.id === 'restorable';
  // A chain's run that has left old blocks behind is repeated before the next slot only if it reached its file limit.
  const goodAtSeal = goodAt.getTime() + Math.round((usable?.runSeconds ?? 0) * 1000);
  if (isAboutLoss && node.kind === 'chain' && newest?.sealedAt !== undefined && goodAtSeal < newest.sealedAt.getTime())
    return isCatchingUp === true ? waitUntil(newest.sealedAt.getTime() + limitMs) : undefined;

  const triedAt = await findFirstAttemptTime(vault, node.name, goodAt, now);
  const { lease } = (await inspector.readAttempt(node)) ?? {};
  // A retry in progress does not excuse the failure before it.
  const isRunning = check.id !== 'last-run' && lease?.state === 'held' && isLeaseValid(lease, now);
  const startAt = (triedAt ?? schedule.queuedAt)?.getTime() ?? 0;
  const slackMs = limitMs - schedule.everySeconds * 1000;
  const retryEnd = Math.min(getExpectedEnd(startAt, isRunning ? usable?.runSeconds : 0), startAt + slackMs);
  const waitsForLimit = isAboutLoss || isRunning || triedAt === undefined;
  return waitUntil(waitsForLimit ? overdueAt : 0, isExpected ? retryEnd : 0);
}
