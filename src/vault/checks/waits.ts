import type { AlarmName } from '../../core/alarms/alarms.ts';
import { GRACE_MS } from '../../core/checks/grace.ts';
import { type CheckFinding, type CheckInfo, type CheckResult, getAlarm } from '../../core/checks/results.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { isUnderWay, type Maintenance } from '../../core/maintenance.ts';
import { isLeaseValid } from '../../core/sets/slot.ts';
import { getLossLimitSeconds } from '../../core/time/loss-limit.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import { memoize, memoizeFirstCall } from '../../io/async/memoize.ts';
import type { EvidenceReader } from '../evidence.ts';
import { readMaintenance } from '../maintenance.ts';
import { findFirstAttemptTime } from '../sets/first-attempt.ts';
import type { Trust } from '../trust.ts';
import type { Inspector } from './inspect.ts';
import type { CheckedNode, ConfiguredSchedule } from './ports.ts';
import { findLastRecovery, getStallTime, isOpen, isVerified } from './recoveries.ts';
import { getOldestTime } from './sets.ts';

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

/** `until` is in epoch milliseconds. */
interface Wait {
  readonly until: number;
  readonly for: string;
}

/** What planned work causes: a node is away, or a backup does not come. Damage and forks are not among them. */
const ABSENCE_ALARMS: readonly AlarmName[] = [
  'RUN_FAILED',
  'SCHEDULE_SILENT',
  'IDENTITIES_MISSING',
  'CONSENSUS_STALLED',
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
  const listWaits = async (node: CheckedNode, check: CheckInfo, found: CheckFinding, alarm: AlarmName) => {
    const { endsWithBackup = false, code = '' } = found;
    const isAbsence = endsWithBackup || ABSENCE_ALARMS.includes(alarm) || ABSENCE_CODES.includes(code);
    // Running nodes cannot fit their backups, or each other, while only some are restored.
    const isOfRecovery = isAbsence || (check.needs === 'node' && alarm === 'CHECK_FAILED');
    const recovery = isOfRecovery ? await readRecoveryWait(node) : undefined;
    // A pause that outlasts a recovery has another cause, such as a take-over.
    const endsAfterRecovery = isAbsence && code !== 'RestoreUnfinished';
    return [
      recovery && (recovery.isOpen || endsAfterRecovery) ? recovery : undefined,
      isAbsence ? await findMaintenanceWait(node, ports) : undefined,
      endsWithBackup ? await findBackupWait(node, check, found, ports.inspector) : undefined,
    ].filter((wait) => wait !== undefined);
  };
  const addWait = async ({ check, subject }: CheckResult, found: CheckFinding): Promise<CheckFinding> => {
    const alarm = getAlarm(check, found);
    const node = nodes.find(({ name }) => name === (found.subject ?? subject));
    if (alarm === undefined || node === undefined || found.error !== undefined) return found;
    const waits = await listWaits(node, check, found, alarm).catch((error: unknown): Wait[] => {
      if (error instanceof LedgerholdError) return [];
      throw error;
    });
    const [longest] = waits.sort((a, b) => b.until - a.until);
    if (longest === undefined || longest.until <= ports.inspector.now.getTime()) return found;
    return { ...found, waits: { until: new Date(longest.until).toISOString(), for: longest.for } };
  };
  return mapConcurrent(results, async (result) => ({
    ...result,
    findings: await mapConcurrent(result.findings, (found) => addWait(result, found), 1),
  }));
}

/** Maintenance ends with a backup, which gets its time too. */
async function findMaintenanceWait(node: CheckedNode, ports: WaitPorts): Promise<Wait | undefined> {
  const maintenance = (await ports.readMaintenance()).find((each) => each.node === node.name);
  if (maintenance === undefined) return undefined;
  const { runSeconds = 0 } = (await ports.inspector.readBackups(node)).usable ?? {};
  return {
    until: Date.parse(maintenance.until) + GRACE_MS + Math.round(runSeconds * 1000),
    for: `the ${isUnderWay(maintenance, ports.inspector.now) ? 'end of' : 'backup after'} the maintenance (${maintenance.reason})`,
  };
}

async function findRecoveryWait({ name }: CheckedNode, { inspector: { vault, now }, openReader }: WaitPorts) {
  const last = await findLastRecovery(vault, name);
  if (last === undefined || last.run.state === 'abandoned') return undefined;
  if (!(await isVerified(await openReader(), last, now))) return undefined;
  return isOpen(last)
    ? { isOpen: true, until: getStallTime(last), for: 'the recovery to go on' }
    : { isOpen: false, until: Date.parse(last.at) + GRACE_MS, for: 'the backup after the recovery' };
}

/** `serve` leaves one every minute. */
const MAX_HEARTBEAT_AGE_MS = 5 * 60_000;

/** Whether somebody tries a backup again by itself. `serve --once` does not. */
const isRetried = ({ enabled, isOnAws, heartbeat }: ConfiguredSchedule, now: Date): boolean =>
  enabled &&
  (isOnAws ||
    (heartbeat?.isService === true && Math.abs(now.getTime() - heartbeat.at.getTime()) < MAX_HEARTBEAT_AGE_MS));

/**
 * The wait counts from the first attempt after the last good backup, so neither restarts nor further attempts prolong it.
 * A node that has failed since its slot therefore pages as soon as its loss limit is exceeded.
 */
async function findBackupWait(
  node: CheckedNode,
  check: CheckInfo,
  { lastGoodAt }: CheckFinding,
  inspector: Inspector,
): Promise<Wait | undefined> {
  const { vault, now } = inspector;
  const schedule = await inspector.readSchedule(node);
  if (schedule === undefined || !isRetried(schedule, now)) return undefined;
  // CloudWatch reports a failed run by itself, and nothing on AWS looks at the running node between two runs.
  if (schedule.isOnAws && (check.id === 'last-run' || check.needs === 'node')) return undefined;
  const { usable, newest } = await inspector.readBackups(node);
  const goodAt = lastGoodAt ?? (usable && getOldestTime(usable.capturedAt)) ?? newest?.sealedAt ?? new Date(0);
  if (goodAt > now) return undefined;
  // A chain's run that has finished, but left old blocks behind, is not repeated before the next slot.
  const isHeldBack = node.kind === 'chain' && newest?.sealedAt !== undefined && goodAt < newest.sealedAt;
  if (isHeldBack && check.id === 'restorable') return undefined;
  const limitMs = getLossLimitSeconds(schedule.everySeconds, usable?.runSeconds) * 1000;
  const overdueAt = goodAt.getTime() + limitMs;
  const triedAt = (await findFirstAttemptTime(vault, node.name, goodAt, now))?.getTime();
  if (triedAt === undefined) return { until: overdueAt, for: 'the next backup' };
  const slackMs = limitMs - schedule.everySeconds * 1000;
  const { lease } = (await inspector.readAttempt(node)) ?? {};
  const isRunning = lease?.state === 'held' && isLeaseValid(lease, now);
  const until = Math.max(
    triedAt + Math.min(GRACE_MS, slackMs),
    // A config that was changed since then gets its own attempt.
    Math.min(overdueAt, (schedule.since?.getTime() ?? 0) + GRACE_MS),
    isRunning ? Math.max(overdueAt, triedAt + slackMs) : 0,
  );
  return { until, for: 'the next backup' };
}
