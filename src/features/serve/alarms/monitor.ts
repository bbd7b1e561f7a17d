import { ALARMS, isServeAlarm } from '#core/alarms/alarms.ts';
import type { Assessment, HealthFinding } from '#core/checks/findings.ts';
import { isAlarmWaiting, isOutage } from '#core/checks/results.ts';
import { getErrorMessage } from '#core/errors.ts';
import { omitSubject } from '#core/text/subject.ts';
import type { Pause } from '#io/async/time-limit.ts';
import { KEYS_CHECK } from '#vault/checks/keys.ts';
import { MEMBERS_CHECK } from '#vault/checks/members.ts';
import type { ListedCheck } from '../../checks/check.ts';
import { CHECKS } from '../../checks/registry.ts';
import type { FailureRecorder } from '../failures.ts';
import type { AlarmBoard, FoundAlarm, RaisedAlarm } from './alarm-board.ts';
import { type OutageWatch } from './outages.ts';

export interface MonitorPorts {
  readonly alarms: AlarmBoard;
  readonly outages?: OutageWatch;
  readonly pause: Pause;
  readonly log: (line: string) => void;
  readonly recordFailure?: FailureRecorder;
  /** Runs the checks for the nodes that this machine serves. */
  readonly assess: () => Promise<Assessment>;
  /** Puts back the damaged files that the other vault has. Resolves to true if it has tried. */
  readonly repair?: (assessment: Assessment, signal: AbortSignal) => Promise<boolean>;
  /** Tells a stack which alarms are raised here, after each round of checks. */
  readonly report?: (ofRunningNodes: readonly HealthFinding[]) => Promise<void>;
  /** Pings the dead man's switch. */
  readonly ping: (signal: AbortSignal) => Promise<void>;
}

/** Seconds before a problem of a running node is checked again. A standby or replica that only restarts is back by then. */
const CONFIRM_SECONDS = 30;

const LIVE_CHECK_IDS = new Set(CHECKS.filter(({ needs }) => needs === 'node').map(({ id }) => id));

/** Runs the checks, and raises and clears alarms so that they match the findings. */
export async function refreshAlarms(ports: MonitorPorts, signal: AbortSignal): Promise<Assessment> {
  const { alarms, pause } = ports;
  const assess = async () => {
    const found = await ports.assess();
    return (await ports.repair?.(found, signal)) === true ? ports.assess() : found;
  };
  const listUnconfirmed = ({ findings }: Assessment) =>
    findings.filter(
      ({ id, level, alarm = '', subject }) =>
        level !== 'show' && LIVE_CHECK_IDS.has(id) && !alarms.isRaised(alarm, subject),
    );
  let assessment = await assess();
  const seenOnce = listUnconfirmed(assessment);
  if (seenOnce.length > 0) {
    await pause(CONFIRM_SECONDS, signal);
    assessment = await assess();
  }
  const isNew = (finding: HealthFinding) =>
    !seenOnce.some(({ id, subject }) => id === finding.id && subject === finding.subject);
  const unconfirmed = listUnconfirmed(assessment).filter(isNew);
  const selected = (await ports.outages?.selectFindings(assessment)) ?? assessment.findings;
  const findings = selected.filter((finding) => finding.level !== 'show' && !unconfirmed.includes(finding));
  const joined = findings.map((each) => joinCause(each, findings, assessment, alarms));
  const keeps = (raised: RaisedAlarm) =>
    isWaiting(assessment, raised) || couldNotCheck(assessment, raised) || mayBeOfRetiredNode(assessment, raised);
  await alarms.sync(toFoundAlarms(joined), keeps, signal);
  await ports.report?.(findings.filter(({ id }) => LIVE_CHECK_IDS.has(id)));
  return assessment;
}

/** If damage, a fork or a failed test leaves a node without a restorable backup, the alarm of that cause says so too. */
function joinCause(
  finding: HealthFinding,
  all: readonly HealthFinding[],
  { recovery }: Assessment,
  alarms: AlarmBoard,
): HealthFinding {
  const { subject } = finding;
  if (finding.alarm !== 'RPO_EXCEEDED' || alarms.isRaised(finding.alarm, subject)) return finding;
  if (!recovery.some(({ node, restorable }) => node === subject && restorable === 'no')) return finding;
  const { alarm } = all.find((each) => each.subject === subject && isCauseOfLoss(each)) ?? {};
  if (alarm === undefined) return finding;
  return { ...finding, alarm, occurrence: 'NOT_RESTORABLE', message: `${subject} cannot be restored.`, remedy: '' };
}

const isCauseOfLoss = ({ id, alarm }: HealthFinding): boolean =>
  ['SET_DAMAGED', 'ORDER_VIOLATED', 'DRILL_FAILED'].includes(alarm ?? '') ||
  (alarm !== undefined && id === 'positions');

const isUnreadable = ({ severity, alarm }: HealthFinding): boolean =>
  severity === 'unknown' && alarm === 'CHECK_FAILED';

function toFoundAlarms(findings: readonly HealthFinding[]): FoundAlarm[] {
  const groups = Map.groupBy(findings, ({ subject, alarm }) => `${subject}/${alarm}`);
  return [...groups.values()].flatMap((group) => {
    const { subject = '', alarm = '' } = group[0] ?? {};
    if (!isServeAlarm(alarm)) return [];
    const getCause = ({ id, occurrence = '' }: HealthFinding) => (alarm === 'CHECK_FAILED' ? id : occurrence);
    // The notification names the subject by itself.
    const describe = ({ message, remedy }: HealthFinding) =>
      [omitSubject(message, subject), remedy].filter(Boolean).join('. ');
    const what = [...new Set(group.map(describe))].join(' ');
    return [
      { alarm, node: subject, reason: [...new Set(group.map(getCause).filter(Boolean))].sort().join(', '), what },
    ];
  });
}

const ALARM_CHECKS: readonly Omit<ListedCheck, 'run'>[] = [...CHECKS, KEYS_CHECK];

/** An alarm that was raised before its finding began to wait ends only with its cause. */
const isWaiting = ({ findings }: Assessment, { alarm, node }: RaisedAlarm): boolean =>
  isAlarmWaiting(
    findings.filter(({ subject }) => subject === node),
    alarm,
  );

const RETIRED_NODE_ALARMS: readonly string[] = [
  'SET_DAMAGED',
  'SET_UNPROVEN',
  'SECOND_VAULT_BEHIND',
  'READ_BACK_OVERDUE',
];

/** The check for losses finds the retired nodes, so their alarms stay raised while it fails. */
function mayBeOfRetiredNode({ findings, recovery, audits }: Assessment, { alarm, node }: RaisedAlarm): boolean {
  const isUnknown = audits === undefined && findings.some((each) => isOutage(each) || isUnreadable(each));
  return isUnknown && RETIRED_NODE_ALARMS.includes(alarm) && !recovery.some((each) => each.node === node);
}

const MEMBER_ALARMS: readonly string[] = ['MEMBER_SUSPENDED', 'MEMBER_LAGS', 'BACKFILL_STALLED'];

/** An alarm stays raised while the check that could end it cannot run. */
function couldNotCheck(
  { findings, notChecked }: Assessment,
  { alarm, node, reason: occurrences }: RaisedAlarm,
): boolean {
  // The subject of such an alarm is the member, but a failure of its check is reported for the network.
  if (MEMBER_ALARMS.includes(alarm))
    return findings.some((each) => each.id === MEMBERS_CHECK.id && each.alarm === 'CHECK_FAILED');
  if (findings.some((each) => isOutage(each) && (each.subject === node || occurrences === 'vault'))) return true;
  if (alarm !== 'CHECK_FAILED' && findings.some((each) => each.subject === node && isUnreadable(each))) return true;
  return notChecked.some(({ id, subject }) => {
    if (subject === undefined) return false;
    const checks = ALARM_CHECKS.filter((check) => check.id === id);
    const isAboutNode = subject === node || checks.some(({ reportsOnNodes }) => reportsOnNodes);
    const raisesAlarm = checks.some((check) => check.alarm === alarm || check.otherAlarms?.includes(alarm));
    return isAboutNode && (raisesAlarm || occurrences.split(', ').includes(id));
  });
}

/** Pings unless an alarm pages, or has no other receiver. A failed ping is only logged: its absence is the alarm. */
export async function pingIfAllIsWell(
  assessment: Assessment,
  { alarms, ping, log, recordFailure }: MonitorPorts,
  signal: AbortSignal,
): Promise<void> {
  const withholdsPing = ({ alarm }: RaisedAlarm) => ALARMS[alarm].level === 'page' || !alarms.hasChannels;
  // A ping would resolve the switch's page, so a loss that has paged is not excused by later maintenance or a restart.
  const isExcused = (raised: RaisedAlarm) => raised.alarm !== 'RPO_EXCEEDED' && isWaiting(assessment, raised);
  if (alarms.listRaised().some((each) => withholdsPing(each) && !isExcused(each))) return;
  try {
    await ping(signal);
  } catch (error) {
    signal.throwIfAborted();
    log(`the dead man's switch was not pinged: ${getErrorMessage(error)}`);
    recordFailure?.({ step: 'notification', error });
  }
}
