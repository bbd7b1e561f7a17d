import {
  assertCopyMatchesOrder,
  assertCopyProgresses,
  type FoundSnapshot,
  getCopyRequestTime,
  isSnapshotCompleteOrThrow,
  type SnapshotNotCopied,
  type UncopiedSnapshot,
} from '#core/copies/copies.ts';
import { type IntermediateCopy, parseCopyPurpose } from '#core/copies/intermediate.ts';
import { getPollIntervalSeconds, STALL_WARNING_SECONDS } from '#core/snapshots/rds.ts';
import {
  deleteExpiredCopies,
  deleteUnneededCopies,
  keepLastCopies,
  makeRoomForBackups,
} from './intermediate-copies.ts';
import { type PendingCopy, readPendingCopy, writeSnapshotCopyRecord } from './pending-copy.ts';
import { getCopyProgressName, trackStallSeconds } from './seen-progress.ts';
import {
  type CopySnapshotsPorts,
  type CopyStatus,
  findIntermediateCopier,
  SHORT_POLL_SECONDS,
  type SnapshotPass,
  trySnapshotAction,
  withUnshareOnFailure,
} from './snapshot-pass.ts';
import { startMissingCopies } from './start-snapshot-copies.ts';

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

/**
 * Moves each snapshot one step closer to its copy in the second account, in the given order. Copies are found again by
 * their names, so a call may be interrupted, repeated or run twice at once. A problem with one snapshot does not stop
 * the others. Rejects like `SnapshotCopier` if RDS cannot be reached.
 */
export async function copySnapshots(
  snapshots: readonly UncopiedSnapshot[],
  ports: CopySnapshotsPorts,
): Promise<CopySnapshotsResult> {
  const pass: SnapshotPass = { ...ports, faults: [] };
  const listed = await keepLastCopies({ kept: [], unfinished: (await ports.intermediates?.list()) ?? [] }, pass);
  const unexpired = { ...listed, unfinished: await deleteExpiredCopies(listed.unfinished, pass) };
  const { kept, unfinished } = await makeRoomForBackups(unexpired, pass);

  const statuses: CopyStatus[] = [];
  for (const missing of putBegunFirst(snapshots, unfinished)) {
    const status = await trySnapshotAction(missing, pass, () => pollCopy(missing, unfinished, pass));
    if (status !== undefined) statuses.push(status);
  }

  const polled = await keepLastCopies({ kept, unfinished }, pass);
  const remaining = { ...polled, unfinished: await deleteUnneededCopies(polled.unfinished, statuses, pass) };
  const begun = await startMissingCopies(statuses, remaining, pass);

  const all = [...statuses.filter(({ is }) => is !== 'absent'), ...begun];
  const countByStatus = (statusName: CopyStatus['is']) => all.filter((each) => each.is === statusName).length;
  const pauses = all.flatMap((each) => (each.is === 'going' ? [each.lookAgainSeconds] : []));
  return {
    copied: countByStatus('copied'),
    going: countByStatus('going'),
    waiting: countByStatus('waiting'),
    faults: pass.faults,
    lookAgainSeconds: Math.min(...pauses, MAX_POLL_SECONDS),
  };
}

/** An intermediate copy holds up its database's later snapshots, so it is continued even if this run did not list it. */
function putBegunFirst(
  snapshots: readonly UncopiedSnapshot[],
  intermediates: readonly IntermediateCopy[],
): UncopiedSnapshot[] {
  const begun = intermediates.flatMap((each) => parseCopyPurpose(each)?.snapshot ?? []);
  const unique = new Map([...begun, ...snapshots].map((each) => [`${each.node}/${each.seq}/${each.component}`, each]));
  return [...unique.values()];
}

async function pollCopy(
  missing: UncopiedSnapshot,
  intermediates: readonly IntermediateCopy[],
  pass: SnapshotPass,
): Promise<CopyStatus> {
  const wanted = await readPendingCopy(missing, pass);
  if (typeof wanted === 'string') return { is: wanted };

  const copy = await pass.copier.copy(wanted.order);
  if (copy !== undefined) return pollFinalCopy(wanted, copy, pass);

  const order = wanted.stages.intermediate;
  const intermediate = intermediates.find(({ id }) => id === order.id);
  if (intermediate === undefined) return { is: 'absent', wanted };

  // A recovery renames the database, and its snapshots in this account follow.
  assertCopyMatchesOrder(order, { ...intermediate, source: order.source.takenOf });
  const isComplete = isSnapshotCompleteOrThrow(`intermediate copy ${order.id}`, intermediate.status);
  return isComplete ? { is: 'absent', wanted } : trackCopyProgress(wanted, intermediate, pass);
}

async function pollFinalCopy(wanted: PendingCopy, copy: FoundSnapshot, pass: SnapshotPass): Promise<CopyStatus> {
  const { order, stages } = wanted;
  const { copier } = pass;
  const namesIntermediate = copy.copyOf === stages.final.source.arn;

  // A copy that began after a recovery renamed the database has the new name, as its original does.
  const { takenOf } = order.source;
  const isRenamed = copy.source !== takenOf && copy.source === (await copier.source(order))?.source;
  assertCopyMatchesOrder(namesIntermediate ? stages.final : order, isRenamed ? { ...copy, source: takenOf } : copy);

  const unshare = async (): Promise<boolean> => {
    const isDirect = !namesIntermediate && (await findIntermediateCopier(wanted, pass)) === undefined;
    if (isDirect) return copier.unshare(order);

    // The permission depends on a tag, so IAM would deny the call for a deleted snapshot.
    return (await copier.source(stages.final)) === undefined || copier.unshare(stages.final);
  };
  const isComplete = await withUnshareOnFailure(unshare, async () =>
    isSnapshotCompleteOrThrow(`copy ${order.id}`, copy.status),
  );
  if (!isComplete) return trackCopyProgress(wanted, { ...copy, id: order.id }, pass);

  // Unshare before writing the copy's document: once that exists, this snapshot is never polled again.
  if (!(await unshare())) return { is: 'going', wanted, lookAgainSeconds: SHORT_POLL_SECONDS };
  await writeSnapshotCopyRecord(wanted, copy, pass.second);
  return { is: 'copied' };
}

async function trackCopyProgress(
  wanted: PendingCopy,
  copy: FoundSnapshot & { readonly id: string },
  { vault, clock, journal }: CopySnapshotsPorts,
) {
  const { node, seq, component } = wanted.missing;
  const now = clock.now();
  const requested = getCopyRequestTime(copy)?.getTime() ?? now.getTime();
  const elapsed = (now.getTime() - requested) / 1000;
  const { slot, fence } = wanted.reference;
  const attempt = { node, slot, fence, component: getCopyProgressName(component, requested) };
  const stalledSeconds = await trackStallSeconds(vault, attempt, copy.percent, now);
  assertCopyProgresses(copy.id, stalledSeconds);
  if (stalledSeconds >= STALL_WARNING_SECONDS) {
    const about = { node, seq, component, percent: copy.percent, minutes: Math.floor(stalledSeconds / 60) };
    journal.note('a copy makes no progress', about);
  }
  return { is: 'going', wanted, lookAgainSeconds: getPollIntervalSeconds(elapsed) } as const;
}
