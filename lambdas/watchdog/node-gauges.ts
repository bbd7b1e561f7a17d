import { type AwsAlarm, RPO_FACTOR } from '#core/alarms/alarms.ts';
import type { GaugeName } from '#core/alarms/gauges.ts';
import type { HealthFinding } from '#core/checks/findings.ts';
import { isAlarmWaiting, isOutage } from '#core/checks/results.ts';
import { checksIdentities, type WatchedNode } from '#core/checks/watched-node.ts';
import type { Gauges } from '#core/ports.ts';
import { isLeaseValid } from '#core/sets/slot.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import { isInFuture } from '#core/time/future.ts';
import { getLossLimitSeconds } from '#core/time/loss-limit.ts';
import { CHAIN_COMPONENT } from '#vault/checks/chain.ts';
import type { Inspector } from '#vault/checks/inspect.ts';
import type { CheckedNode } from '#vault/checks/ports.ts';
import { measureScheduleSilence } from '#vault/checks/schedule.ts';
import { readAdoptionMarks } from '#vault/sets/adoptions.ts';

/** The alarms that CloudWatch has for each node, and the gauge that counts their findings. */
const COUNTED_ALARMS = {
  RUN_FAILED: 'FailedRuns',
  NODE_WENT_BACK: 'Rollbacks',
  ORDER_VIOLATED: 'OrderViolations',
  SET_UNPROVEN: 'Unproven',
  SET_DAMAGED: 'Damages',
  IDENTITIES_MISSING: 'IdentitiesMissing',
  IDENTITY_UNREADABLE: 'IdentityFaults',
  CONSENSUS_STALLED: 'ConsensusStalls',
  BLOCKS_REPLACED: 'Replacements',
  CHAIN_HALTED: 'ChainHalts',
} as const satisfies Partial<Record<AwsAlarm, GaugeName>>;

function listCountedAlarms(watched: WatchedNode): (keyof typeof COUNTED_ALARMS)[] {
  const { chain, credentials, identities } = watched;
  return [
    'RUN_FAILED',
    'ORDER_VIOLATED',
    'SET_UNPROVEN',
    'SET_DAMAGED',
    ...(chain === undefined
      ? (['NODE_WENT_BACK'] as const)
      : (['CONSENSUS_STALLED', 'BLOCKS_REPLACED', 'CHAIN_HALTED'] as const)),
    ...(checksIdentities(watched) ? (['IDENTITIES_MISSING'] as const) : []),
    ...(identities === undefined && credentials.length === 0 ? [] : (['IDENTITY_UNREADABLE'] as const)),
  ];
}

/** Counts a node's findings by alarm. What an outage has left unchecked has no value. */
export function emitFindingCounts(
  watched: WatchedNode,
  findings: readonly HealthFinding[],
  areSecretsChecked: boolean,
  { gauges, network }: GaugePorts,
): void {
  for (const alarm of listCountedAlarms(watched)) {
    const count = findings.filter((finding) => finding.alarm === alarm).length;
    if ((count === 0 && findings.some(isOutage)) || isAlarmWaiting(findings, alarm)) continue;
    // The checks read only recent attempts. Without a recent backup, an older failure is not resolved.
    if (alarm === 'RUN_FAILED' && count === 0 && findings.some((each) => each.alarm === 'RPO_EXCEEDED')) continue;
    const isUnchecked = alarm === 'IDENTITY_UNREADABLE' && !areSecretsChecked;
    gauges.set(COUNTED_ALARMS[alarm], isUnchecked ? 1 : count, { network, node: watched.node });
  }
  if (findings.some(({ alarm }) => alarm === 'OLDER_TEST_FAILED'))
    gauges.set('OlderTestFailed', 1, { network, node: watched.node });
}

/** Makes an age cross its threshold exactly when the checks raise its alarm. Without a value, an alarm keeps its state. */
function alignWithFindings(
  name: GaugeName,
  value: number,
  { everySeconds }: WatchedNode,
  findings: readonly HealthFinding[],
): number | undefined {
  if (name === 'ScheduleSilence' && value > 0 && isAlarmWaiting(findings, 'SCHEDULE_SILENT')) return undefined;
  if (name !== 'RpoAge') return value;
  if (isAlarmWaiting(findings, 'RPO_EXCEEDED')) return undefined;
  const threshold = everySeconds * RPO_FACTOR;
  // Only the first component's alarm notifies, although another component may be the outdated one.
  if (findings.some(({ alarm }) => alarm === 'RPO_EXCEEDED')) return Math.max(value, threshold + 1);
  return value > threshold ? undefined : value;
}

/** Keeps values back until the findings are known. If the checks cannot run, the values are emitted as measured. */
export function holdGauges(
  gauges: Gauges,
  watched: WatchedNode,
): Gauges & { release(findings?: readonly HealthFinding[]): void } {
  const values: Parameters<Gauges['set']>[] = [];
  return {
    set: (...value) => void values.push(value),
    release: (findings) => {
      for (const [name, measured, dimensions] of values) {
        const value = findings === undefined ? measured : alignWithFindings(name, measured, watched, findings);
        if (value !== undefined) gauges.set(name, value, dimensions);
      }
    },
  };
}

interface GaugePorts {
  readonly gauges: Gauges;
  readonly network: string;
}

const getElapsedSeconds = (since: Date | string, now: Date): number => Math.max(0, getAgeSeconds(since, now));

const NO_BACKUP_SECONDS = 365 * 86_400;

/** Emits the age of the backup that a restore would use. If damage has left none, only its own alarm is raised. */
export async function emitBackupAge(watched: WatchedNode, node: CheckedNode, inspector: Inspector, gauges: Gauges) {
  const { network, now } = inspector;
  const { usable, newest, rejections } = await inspector.readBackups(node);
  const { damage } = await inspector.readEvidence(node);
  const isReported = damage.length > 0 || newest?.findings.some(({ level }) => level === 'violation') === true;
  if (usable === undefined && isReported && rejections.every(({ cause }) => cause === 'damaged')) return;
  const { enabled, everySeconds = watched.everySeconds } = (await inspector.readSchedule(node)) ?? {};
  for (const component of watched.components) {
    const capturedAt = usable?.capturedAt.get(node.kind === 'chain' ? CHAIN_COMPONENT : component);
    const elapsed = capturedAt === undefined ? Infinity : getElapsedSeconds(capturedAt, now);
    const age = enabled === false ? 0 : elapsed;
    // The alarm's threshold comes from the config, so the age is scaled to the limit in force.
    const scaled =
      (age * getLossLimitSeconds(watched.everySeconds)) / getLossLimitSeconds(everySeconds, usable?.runSeconds);
    gauges.set('RpoAge', Number.isFinite(scaled) ? scaled : NO_BACKUP_SECONDS, { network, node: node.name, component });
  }
}

/** Emits whether the scheduled run has started, and how long it has run. */
export async function emitRunTimes(node: CheckedNode, inspector: Inspector, gauges: Gauges): Promise<void> {
  const { network, now } = inspector;
  const { lease } = (await inspector.readAttempt(node)) ?? {};
  const isRunning = lease?.state === 'held' && isLeaseValid(lease, now);
  gauges.set('ScheduleSilence', await measureScheduleSilence(node, inspector), { network, node: node.name });
  gauges.set('RunningFor', isRunning ? getElapsedSeconds(lease.slot, now) : 0, { network, node: node.name });
}

/** The first daily test after a take-over may be a day away, and a missing value would raise DRILL_OVERDUE at once. */
export async function emitWaitForFirstDrill(node: CheckedNode, inspector: Inspector, gauges: Gauges): Promise<void> {
  const { vault, network, now } = inspector;
  const marks = [...(await readAdoptionMarks(vault, node.name)).values()];
  const age = Math.min(...marks.map(({ at }) => getElapsedSeconds(at, now)));
  if (age < 86_400 && (await inspector.readDrill(node))?.record === undefined)
    gauges.set('DrillAge', age, { network, node: node.name });
}

/** Emits the age and outcome of the newest drill. Emits nothing for a node without drills. */
export async function emitDrillOutcome(node: CheckedNode, inspector: Inspector, gauges: Gauges): Promise<void> {
  const { network, now } = inspector;
  const drill = (await inspector.readDrill(node))?.record;
  if (drill === undefined) return;
  // A test that could not run condemns no backup. Without an age, DRILL_OVERDUE reports it.
  if (drill.outcome !== 'unknown' && !isInFuture(new Date(drill.endedAt), now))
    gauges.set('DrillAge', getElapsedSeconds(drill.endedAt, now), { network, node: node.name });
  const hasFailed =
    drill.outcome === 'failed' || (await inspector.readNewestTests(node)).restores.at(-1)?.failure !== undefined;
  gauges.set('DrillFailed', Number(hasFailed), { network, node: node.name });
}
