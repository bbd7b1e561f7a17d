import { type Finding, getWorstFindingStatus } from '../../src/core/proof.ts';
import { toSlot } from '../../src/core/schedule.ts';
import { isAbsentIdentitiesArtifact } from '../../src/core/sets/absent-identities.ts';
import type { EndReceipt } from '../../src/core/sets/receipts.ts';
import { findLastCronStart } from '../../src/core/time/cron.ts';
import { readNewestDrillIfTrusted } from '../../src/vault/sets/drills.ts';
import { findNewestAttemptSinceSlot, type NewestAttempt } from '../../src/vault/sets/newest-attempt.ts';
import { readNewestAndNewestVerifiedSet, type SetStatus } from '../../src/vault/sets/status.ts';
import type { Trust } from '../../src/vault/trust.ts';
import type { WatchedNode } from './contract.ts';
import type { WatchdogPorts } from './ports.ts';

/** Values shared by all nodes in one watchdog call. */
export interface WatchContext {
  readonly network: string;
  readonly now: Date;
  readonly trust: Trust;
  readonly isSnapshotAvailable: (id: string) => Promise<boolean>;
}

/** Finding codes that count as capture order violations. Any other violation counts as damage. */
const ORDER_VIOLATION_CODES: readonly string[] = ['ORDER_VIOLATED', 'POSITIONS_VIOLATED'];

/** Limits the log lines per set, because a set may have a finding for each document. */
const MAX_LOGGED_FINDINGS = 20;

const getElapsedSeconds = (startTime: Date, now: Date): number =>
  Math.max(0, (now.getTime() - startTime.getTime()) / 1000);

/** Emits the age of the newest verified set and the findings for the newest set. Returns the newest set. */
export async function emitNewestSetMetrics(watched: WatchedNode, context: WatchContext, ports: WatchdogPorts) {
  const { node, components, identities } = watched;
  const { network, now, trust, isSnapshotAvailable } = context;
  const { vault, gauges, lookupProtocol, heads } = ports;
  const near = heads.get(node) ?? 0;
  const { newest, proven } = await readNewestAndNewestVerifiedSet(vault, node, {
    network,
    trust,
    lookupProtocol,
    isSnapshotAvailable,
    near,
  });
  heads.set(node, newest?.seq ?? 0);
  for (const component of components) {
    // A set's data is at least as new as the start of its capture. Without a start time, no age is emitted.
    const began = proven?.receipts.get(component)?.startedAt;
    if (began === undefined) continue;
    gauges.set('RpoAge', getElapsedSeconds(new Date(began), now), { network, node, component });
  }
  const findings = newest?.findings ?? [];
  logFindings(ports, node, newest, findings);
  const countMatchingFindings = (matches: (finding: Finding) => boolean) => findings.filter(matches).length;
  const isOrderViolation = ({ code }: Finding) => ORDER_VIOLATION_CODES.includes(code);
  gauges.set(
    'Unproven',
    countMatchingFindings(({ level }) => level === 'unknown'),
    { network, node },
  );
  gauges.set(
    'Damages',
    countMatchingFindings((each) => each.level === 'violation' && !isOrderViolation(each)),
    { network, node },
  );
  if (identities !== undefined)
    gauges.set('IdentitiesMissing', areIdentitiesMissing(newest) ? 1 : 0, { network, node });
  return { newest, violations: countMatchingFindings(isOrderViolation) };
}

const areIdentitiesMissing = (newestSet: SetStatus | undefined): boolean =>
  [...(newestSet?.receipts.values() ?? [])].some(
    ({ artifacts, notes }) => artifacts.some(isAbsentIdentitiesArtifact) && notes['absent'] === 'missing',
  );

function logFindings(
  { journal }: WatchdogPorts,
  node: string,
  set: SetStatus | undefined,
  findings: readonly Finding[],
) {
  if (set === undefined) return journal.note('no set', { node });
  for (const { level, code, text } of findings.filter(({ level }) => level !== 'note').slice(0, MAX_LOGGED_FINDINGS)) {
    journal.note('found', { node, set: set.seq, level, code, text });
  }
  journal.note('newest set', { node, set: set.seq, proof: getWorstFindingStatus(findings), expired: set.expired });
}

/**
 * Emits metrics on whether the scheduled run has started and how long it has run, and returns its newest attempt. A
 * chain passes its due time, or null if no run is due; other nodes default to the schedule's last start.
 */
export async function emitScheduleSilenceAndRunDuration(
  { node, everySeconds, timeZone }: WatchedNode,
  { network, now }: WatchContext,
  ports: WatchdogPorts,
  dueSlotTime: Date | null = findLastCronStart(everySeconds, timeZone, now),
): Promise<NewestAttempt> {
  const attempt = await findNewestAttemptSinceSlot(
    ports.vault,
    node,
    toSlot(dueSlotTime ?? findLastCronStart(everySeconds, timeZone, now)),
  );
  const { gauges, journal } = ports;
  for (const { code, text } of attempt.findings) journal.note('found', { node, code, text });
  gauges.set('ScheduleSilence', attempt.claimed || dueSlotTime === null ? 0 : getElapsedSeconds(dueSlotTime, now), {
    network,
    node,
  });
  const { lease } = attempt;
  const runs = lease?.state === 'held' && Date.parse(lease.expiresAt) > now.getTime();
  gauges.set('RunningFor', runs ? getElapsedSeconds(new Date(lease.slot), now) : 0, { network, node });
  return attempt;
}

/** Returns 1 if the newest run failed with `OrderViolated`. Such a run leaves no set, only an error in its lease. */
export const getOrderViolationFlag = ({ lease }: NewestAttempt): number =>
  lease?.state === 'failed' && lease.error?.name === 'OrderViolated' ? 1 : 0;

/** Grace period for promoting the identities secret after a set is sealed. */
const PROMOTION_SECONDS = 900;

/** Counts the secrets that cannot be used or whose current version is not the newest set's. */
export async function emitSecretFaultCount(
  { node, credentials, identities }: WatchedNode,
  newestSet: SetStatus | undefined,
  { network, now }: WatchContext,
  { secretState, gauges, journal }: WatchdogPorts,
): Promise<void> {
  const faults: { secret: string; why: string }[] = [];
  for (const secret of [...credentials, ...(identities === undefined ? [] : [identities])]) {
    const { fault, current } = await secretState(secret);
    if (fault !== undefined) faults.push({ secret, why: fault });
    else if (secret === identities && isSecretOutdated(newestSet, current, now)) {
      faults.push({ secret, why: 'its current version is not the one that the newest set stored' });
    }
  }
  for (const { secret, why } of faults) journal.note('identity fault', { node, secret, why });
  gauges.set('IdentityFaults', faults.length, { network, node });
}

function isSecretOutdated(newestSet: SetStatus | undefined, currentVersionId: string | undefined, now: Date): boolean {
  if (newestSet?.sealedAt === undefined || getElapsedSeconds(newestSet.sealedAt, now) < PROMOTION_SECONDS) return false;
  const stored = [...newestSet.receipts.values()].map(getStoredSecretVersion).find((version) => version !== undefined);
  return stored !== undefined && stored !== currentVersionId;
}

const getStoredSecretVersion = ({ notes }: EndReceipt): string | undefined => notes['secret.versionId'];

/** Emits the age and outcome of the newest drill. Emits nothing for a node without drills. */
export async function emitNewestDrillMetrics(
  { node }: WatchedNode,
  context: WatchContext,
  { vault, gauges }: WatchdogPorts,
): Promise<void> {
  const { network, now, trust } = context;
  const drill = await readNewestDrillIfTrusted(vault, node, trust);
  if (drill === undefined) return;
  gauges.set('DrillAge', getElapsedSeconds(new Date(drill.endedAt), now), { network, node });
  gauges.set('DrillFailed', drill.outcome === 'passed' ? 0 : 1, { network, node });
}
