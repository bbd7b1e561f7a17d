import {
  assertCopyMatchesOrder,
  assertCopyProgresses,
  assertCopyQuotaAvailable,
  assertSourceMatchesReference,
  type CopyOrder,
  explainWhyNotCopyable,
  type FoundSnapshot,
  getCopyRequestTime,
  isSnapshotCompleteOrThrow,
  MAX_CONCURRENT_COPIES,
  type SnapshotCopier,
  SnapshotNotCopied,
  type UncopiedSnapshot,
} from '../../core/copies/copies.ts';
import type { Journal } from '../../core/ports.ts';
import type { SnapshotQuotas } from '../../core/snapshots/quota.ts';
import { getPollIntervalSeconds, STALL_WARNING_SECONDS } from '../../core/snapshots/rds.ts';
import { ColdObject, type Vault, type VaultPorts } from '../../core/vault.ts';
import { NotADocument, UnknownFormat } from '../logs/documents.ts';
import { type PendingCopy, readPendingCopy, writeSnapshotCopyRecord } from './pending-copy.ts';
import { getCopyProgressName, trackStallSeconds } from './seen-progress.ts';

export interface CopySnapshotsPorts extends VaultPorts {
  readonly second: Vault;
  readonly copier: SnapshotCopier;
  readonly journal: Journal;
}

interface CopySnapshotsResult {
  /** Number of snapshots that are copied. One that expired before it was copied counts nowhere. */
  readonly copied: number;
  /** Number of snapshots whose copy is in progress. */
  readonly going: number;
  /** Number of snapshots whose copy has not started yet, because RDS is busy. */
  readonly waiting: number;
  /** Seconds until the running copies should be polled again. */
  readonly lookAgainSeconds: number;
  readonly faults: readonly SnapshotNotCopied[];
}

/** Short, because a finished copy is recorded, and the next one started, only by a poll. */
const MAX_POLL_SECONDS = 120;

/** For RDS requests that take less than a minute. */
const SHORT_POLL_SECONDS = 30;

type CopyStatus =
  | { readonly is: 'copied' | 'expired' }
  | { readonly is: 'absent' | 'waiting'; readonly wanted: PendingCopy }
  | { readonly is: 'going'; readonly wanted: PendingCopy; readonly lookAgainSeconds: number };

/**
 * Moves each snapshot one step closer to its copy in the second account, in the given order. Copies are found again by
 * their names, so a call may be interrupted, repeated or run twice at once. A problem with one snapshot does not stop
 * the others. Rejects like `SnapshotCopier` if RDS cannot be reached.
 */
export async function copySnapshots(
  snapshots: readonly UncopiedSnapshot[],
  ports: CopySnapshotsPorts,
): Promise<CopySnapshotsResult> {
  const errors: SnapshotNotCopied[] = [];
  const statuses: CopyStatus[] = [];
  for (const missing of snapshots) {
    const status = await trySnapshotAction(errors, missing, ports, () => pollCopy(missing, ports));
    if (status !== undefined) statuses.push(status);
  }
  const begun = await startMissingCopiesWithinLimit(statuses, errors, ports);
  const all = [...statuses.filter(({ is }) => is !== 'absent'), ...begun];
  const countByStatus = (statusName: CopyStatus['is']) => all.filter((each) => each.is === statusName).length;
  const pauses = all.flatMap((each) => (each.is === 'going' ? [each.lookAgainSeconds] : []));
  return {
    copied: countByStatus('copied'),
    going: countByStatus('going'),
    waiting: countByStatus('waiting'),
    faults: errors,
    lookAgainSeconds: Math.min(...pauses, MAX_POLL_SECONDS),
  };
}

/** Collects an error that concerns only this snapshot, and resolves to undefined. */
async function trySnapshotAction<T>(
  errors: SnapshotNotCopied[],
  { node, seq, component }: UncopiedSnapshot,
  { journal }: CopySnapshotsPorts,
  action: () => Promise<T>,
): Promise<T | undefined> {
  try {
    return await action();
  } catch (cause) {
    const isOfDocument = cause instanceof NotADocument || cause instanceof UnknownFormat || cause instanceof ColdObject;
    const error = isOfDocument ? new SnapshotNotCopied(cause.message, cause.remedy, { cause }) : cause;
    if (!(error instanceof SnapshotNotCopied)) throw error;

    errors.push(error);
    journal.failure('not copied', { node, seq, component }, error);
    return undefined;
  }
}

async function pollCopy(missing: UncopiedSnapshot, ports: CopySnapshotsPorts): Promise<CopyStatus> {
  const wanted = await readPendingCopy(missing, ports);
  if (typeof wanted === 'string') return { is: wanted };
  const copy = await ports.copier.copy(wanted.order);
  if (copy === undefined) return { is: 'absent', wanted };
  assertCopyMatchesOrder(wanted.order, copy);
  const isComplete = await withUnshareOnFailure(wanted.order, ports, async () =>
    isSnapshotCompleteOrThrow(`copy ${wanted.order.id}`, copy.status),
  );
  if (!isComplete) return trackCopyProgress(wanted, copy, ports);
  // Unshare before writing the copy's document: once that exists, this snapshot is never polled again.
  if (!(await ports.copier.unshare(wanted.order))) return { is: 'going', wanted, lookAgainSeconds: SHORT_POLL_SECONDS };
  await writeSnapshotCopyRecord(wanted, copy, ports.second);
  return { is: 'copied' };
}

/** Runs `action`, and stops sharing the source snapshot if the copy fails. */
async function withUnshareOnFailure<T>(
  order: CopyOrder,
  { copier }: CopySnapshotsPorts,
  action: () => Promise<T>,
): Promise<T> {
  try {
    return await action();
  } catch (error) {
    if (error instanceof SnapshotNotCopied) await copier.unshare(order);
    throw error;
  }
}

async function trackCopyProgress(
  wanted: PendingCopy,
  copy: FoundSnapshot,
  { vault, clock, journal }: CopySnapshotsPorts,
) {
  const { node, seq, component } = wanted.missing;
  const now = clock.now();
  const requested = getCopyRequestTime(copy)?.getTime() ?? now.getTime();
  const elapsed = (now.getTime() - requested) / 1000;
  const { slot, fence } = wanted.reference;
  const attempt = { node, slot, fence, component: getCopyProgressName(component, requested) };
  const stalledSeconds = await trackStallSeconds(vault, attempt, copy.percent, now);
  assertCopyProgresses(wanted.order.id, stalledSeconds);
  if (stalledSeconds >= STALL_WARNING_SECONDS) {
    const about = { node, seq, component, percent: copy.percent, minutes: Math.floor(stalledSeconds / 60) };
    journal.note('a copy makes no progress', about);
  }
  return { is: 'going', wanted, lookAgainSeconds: getPollIntervalSeconds(elapsed) } as const;
}

/**
 * Starts the missing copies in order, up to the limits of RDS. RDS copies a database's snapshots one after the other, so
 * a second request for a database would only take the place of another database's.
 */
async function startMissingCopiesWithinLimit(
  statuses: readonly CopyStatus[],
  errors: SnapshotNotCopied[],
  ports: CopySnapshotsPorts,
): Promise<CopyStatus[]> {
  const begun: CopyStatus[] = [];
  let quotas: SnapshotQuotas | undefined;
  const absent = statuses.flatMap((each) => (each.is === 'absent' ? [each.wanted] : []));
  for (const wanted of absent) {
    const { kind, source } = wanted.order;
    const listRunning = (all: readonly CopyStatus[]) =>
      all.flatMap((each) => (each.is === 'going' && each.wanted.order.kind === kind ? [each.wanted.order] : []));
    const running = listRunning([...statuses, ...begun]);
    const isDatabaseBusy = running.some((order) => order.source.takenOf === source.takenOf);
    if (isDatabaseBusy || running.length >= MAX_CONCURRENT_COPIES[kind]) {
      begun.push({ is: 'waiting', wanted });
      continue;
    }
    quotas ??= await ports.copier.quotas();
    const knownQuotas = quotas;
    const status = await trySnapshotAction(errors, wanted.missing, ports, () =>
      requestCopy(wanted, listRunning(begun).length, knownQuotas, ports),
    );
    if (status !== undefined) begun.push(status);
  }
  return begun;
}

async function requestCopy(
  wanted: PendingCopy,
  startedCopyCount: number,
  quotas: SnapshotQuotas,
  ports: CopySnapshotsPorts,
): Promise<CopyStatus> {
  const { order, reference } = wanted;
  const { copier, clock, journal } = ports;
  const source = await requireCopyableSourceSnapshot(wanted, copier);
  if (!isSnapshotCompleteOrThrow(`snapshot ${order.source.id}`, source.status)) return { is: 'waiting', wanted };
  assertCopyQuotaAvailable(order.kind, startedCopyCount, quotas);
  const requested = await withUnshareOnFailure(
    order,
    ports,
    async () => (await copier.share(order)) && copier.begin(order, clock.now(), source.tags),
  );
  if (!requested) return { is: 'waiting', wanted };
  const { node, component } = reference;
  journal.note('copy begun', { node, seq: wanted.missing.seq, component, copy: order.id });
  return { is: 'going', wanted, lookAgainSeconds: SHORT_POLL_SECONDS };
}

async function requireCopyableSourceSnapshot(
  { order, reference }: PendingCopy,
  copier: SnapshotCopier,
): Promise<FoundSnapshot> {
  const { id } = order.source;
  const refusal = explainWhyNotCopyable(reference);
  if (refusal !== undefined) throw new SnapshotNotCopied(refusal.message, refusal.remedy);
  if (reference.kmsKey === null) {
    throw new SnapshotNotCopied(
      `snapshot ${id} is not encrypted, and the second vault accepts only encrypted ones`,
      'Encrypt its database with your own KMS key. Backups taken after that are copied.',
    );
  }
  const found = await copier.source(order);
  if (found === undefined) {
    throw new SnapshotNotCopied(
      `snapshot ${id} was deleted before it was copied to the second vault`,
      'Find out who deleted it (CloudTrail: DeleteDBSnapshot). The backup has no other copy of it.',
    );
  }
  assertSourceMatchesReference(order, reference, found);
  return found;
}
