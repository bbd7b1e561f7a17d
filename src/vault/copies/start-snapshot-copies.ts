import {
  assertCopyQuotaAvailable,
  assertSourceMatchesReference,
  type CopyOrder,
  createNoRoomError,
  explainWhyNotCopyable,
  type FoundSnapshot,
  isSnapshotCompleteOrThrow,
  MAX_CONCURRENT_COPIES,
  type SnapshotCopier,
  SnapshotNotCopied,
} from '#core/copies/copies.ts';
import { UNENCRYPTED_REMEDY } from '#core/copies/database-keys.ts';
import type { IntermediateCopier, IntermediateCopy } from '#core/copies/intermediate.ts';
import { countSpareSnapshots, type SnapshotQuotas } from '#core/snapshots/quota.ts';
import { memoize } from '#io/async/memoize.ts';
import { shouldWaitForBackupWindow } from './backup-window.ts';
import { deleteCopies, hasFailed, type IntermediateCopies } from './intermediate-copies.ts';
import type { PendingCopy } from './pending-copy.ts';
import {
  type CopyStatus,
  findIntermediateCopier,
  reportCopyFault,
  SHORT_POLL_SECONDS,
  type SnapshotPass,
  tryFetchQuotas,
  trySnapshotAction,
  withUnshareOnFailure,
} from './snapshot-pass.ts';

interface Queue extends SnapshotPass {
  /** The unfinished intermediate copies that earlier passes have made. */
  readonly existing: readonly IntermediateCopy[];
  /** The kept intermediate copies. Shrinks when one gives its room to a new copy. */
  kept: readonly IntermediateCopy[];
  /** How many have done so. */
  freed: number;
  readonly begun: Readonly<Record<'intermediate' | 'final', CopyOrder[]>>;
  /** Asks each account once, so the answer does not include `begun`. */
  readonly fetchQuotas: (account: Pick<SnapshotCopier, 'quotas'>) => Promise<SnapshotQuotas>;
}

const filterByKind = <Copy extends Pick<CopyOrder, 'kind'>>(copies: readonly Copy[], { kind }: CopyOrder): Copy[] =>
  copies.filter((each) => each.kind === kind);

/**
 * Starts the missing copies in order, up to the limits of RDS. RDS copies a database's snapshots one after the other, so
 * a second request for a database would only take the place of another database's.
 */
export async function startMissingCopies(
  statuses: readonly CopyStatus[],
  { kept, unfinished: existing }: IntermediateCopies,
  pass: SnapshotPass,
): Promise<CopyStatus[]> {
  const fetchQuotas = memoize((account: Pick<SnapshotCopier, 'quotas'>) => account.quotas());
  const queue: Queue = { ...pass, existing, kept, freed: 0, begun: { intermediate: [], final: [] }, fetchQuotas };
  const going = statuses.flatMap((each) => (each.is === 'going' ? [each.wanted.order] : []));
  const absent = statuses.flatMap((each) => (each.is === 'absent' ? [each.wanted] : []));
  const results: CopyStatus[] = [];

  for (const wanted of absent) {
    const { order, missing } = wanted;
    const running = filterByKind([...going, ...queue.begun.intermediate, ...queue.begun.final], order);
    const isDatabaseBusy = running.some(({ source }) => source.takenOf === order.source.takenOf);
    const mayBegin = !isDatabaseBusy && running.length < MAX_CONCURRENT_COPIES[order.kind];

    const hasBegun = mayBegin && (await trySnapshotAction(missing, pass, () => requestNextCopy(wanted, queue)));
    if (hasBegun === undefined) continue;
    results.push(hasBegun ? { is: 'going', wanted, lookAgainSeconds: SHORT_POLL_SECONDS } : { is: 'waiting', wanted });
  }

  return results;
}

/** Resolves to false if the copy must wait. */
async function requestNextCopy(wanted: PendingCopy, queue: Queue): Promise<boolean> {
  const { order, stages } = wanted;
  const intermediate = queue.existing.find(({ id }) => id === stages.intermediate.id);
  const source = intermediate ?? (await requireCopyableSourceSnapshot(wanted, queue.copier));
  if (!isSnapshotCompleteOrThrow(`snapshot ${order.source.id}`, source.status)) return false;

  // An intermediate copy is of no use either if the final one does not fit.
  const quotas = await tryFetchQuotas(() => queue.fetchQuotas(queue.copier), queue);
  if (quotas !== undefined) assertCopyQuotaAvailable(order.kind, filterByKind(queue.begun.final, order).length, quotas);

  if (intermediate !== undefined) return requestFinalCopy({ ...wanted, order: stages.final }, source, queue);

  const copier = await findIntermediateCopier(wanted, queue);
  if (copier !== undefined) return requestIntermediateCopy(wanted, source, copier, queue);

  const staysInRegion = order.source.arn.split(':')[3] === queue.secondRegion;
  if (staysInRegion && (await shouldWaitForBackupWindow(wanted, source.source, queue))) return false;
  return requestFinalCopy(wanted, source, queue);
}

async function requestFinalCopy(wanted: PendingCopy, source: FoundSnapshot, queue: Queue): Promise<boolean> {
  const { order, missing } = wanted;
  const { copier, begun, clock, journal } = queue;
  if (queue.sharesQuota === true && !(await checkRoomForBackups(wanted, copier, begun.final, queue))) return false;

  const isRequested = await withUnshareOnFailure(
    () => copier.unshare(order),
    async () => (await copier.share(order)) && copier.begin(order, clock.now(), source.tags),
  );
  if (!isRequested) return false;

  begun.final.push(order);
  journal.note('copy begun', { ...missing, copy: order.id });
  return true;
}

async function requestIntermediateCopy(
  wanted: PendingCopy,
  source: FoundSnapshot,
  copier: IntermediateCopier,
  queue: Queue,
): Promise<boolean> {
  const order = wanted.stages.intermediate;
  const { begun, clock, journal } = queue;

  // Idle copies count too, or they would pile up while the second account refuses them.
  const existing = filterByKind(queue.existing, order);
  const hasDatabaseOne = existing.some((each) => each.source === source.source && !hasFailed(each));
  const count = existing.length + filterByKind(begun.intermediate, order).length;
  if (hasDatabaseOne || count >= MAX_CONCURRENT_COPIES[order.kind]) return false;

  if (await shouldWaitForBackupWindow(wanted, source.source, queue)) return false;

  if (order.kind === 'instance') await freeRoomIfLacking(source.source, copier, queue);
  if (!(await checkRoomForBackups(wanted, copier, begun.intermediate, queue))) return false;
  if (!(await copier.begin(order, clock.now(), source.tags))) return false;

  begun.intermediate.push(order);
  journal.note('intermediate copy begun', { ...wanted.missing, copy: order.id });
  return true;
}

/** A full copy is better than a late one, so a kept copy gives its room to a new one: the instance's own, or the oldest. */
async function freeRoomIfLacking(instance: string, copier: IntermediateCopier, queue: Queue): Promise<void> {
  const { kept, begun } = queue;
  if (kept.length === 0) return;

  const quota = (await queue.fetchQuotas(copier)).instance;
  const spare = countSpareSnapshots(quota, queue.reserved?.instance ?? 0) + queue.freed;
  if (spare > begun.intermediate.filter(({ kind }) => kind === 'instance').length) return;

  const ownFirst = kept.toSorted((a, b) => Number(b.source === instance) - Number(a.source === instance));
  queue.kept = await deleteCopies(ownFirst, 1, queue);
  queue.freed += kept.length - queue.kept.length;
}

/**
 * Whether the next backups fit the quota beside one more copy. Reports it if not, unless copies merely take turns.
 * Rejects if the quota is unknown, because a copy must never take the room of a backup.
 */
async function checkRoomForBackups(
  { order, missing }: PendingCopy,
  account: Pick<SnapshotCopier, 'quotas'>,
  begun: readonly CopyOrder[],
  queue: Queue,
): Promise<boolean> {
  const { kind, source } = order;
  const quota = (await queue.fetchQuotas(account))[kind];
  const reserved = queue.reserved?.[kind] ?? 0;
  const spare = countSpareSnapshots(quota, reserved) + (kind === 'instance' ? queue.freed : 0);
  if (spare > filterByKind(begun, order).length) return true;

  const hasRoomInTurn = spare + filterByKind([...queue.existing, ...queue.kept], order).length > 0;
  if (!hasRoomInTurn) reportCopyFault(missing, queue, createNoRoomError({ kind, arn: source.arn }, quota, reserved));
  return false;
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
      UNENCRYPTED_REMEDY,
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
