/** Keeps and deletes intermediate copies. They are found in RDS, so nothing depends on the run that made them. */

import { createNoRoomError, isCopyInProgress, MAX_COPY_LAG_SECONDS, SnapshotNotCopied } from '#core/copies/copies.ts';
import {
  type CopyPurpose,
  getCopyAgeSeconds,
  type IntermediateCopy,
  isKeepable,
  MAX_KEPT_SECONDS,
  parseCopyPurpose,
  selectCopiesToKeep,
} from '#core/copies/intermediate.ts';
import { dropFailure } from '#core/errors.ts';
import { countSpareSnapshots } from '#core/snapshots/quota.ts';
import { FAILED_STATUSES, MAX_STALL_SECONDS } from '#core/snapshots/rds.ts';
import { ColdObject } from '#core/vault.ts';
import { filterConcurrent } from '../access/concurrency.ts';
import { NotADocument, UnknownFormat } from '../logs/documents.ts';
import { readTombstone } from '../logs/manifests.ts';
import { readPendingCopy } from './pending-copy.ts';
import {
  type CopyStatus,
  reportCopyFault,
  type SnapshotPass,
  tryFetchQuotas,
  trySnapshotAction,
} from './snapshot-pass.ts';

const getAgeSeconds = (copy: IntermediateCopy, { clock }: SnapshotPass): number => getCopyAgeSeconds(copy, clock.now());

export const hasFailed = ({ status }: IntermediateCopy): boolean => FAILED_STATUSES.includes(status);

/** The intermediate copies in RDS. */
export interface IntermediateCopies {
  /** Their final copy is recorded. They stay only so that the next copy is incremental. */
  readonly kept: readonly IntermediateCopy[];
  readonly unfinished: readonly IntermediateCopy[];
}

/** Keeps the copies whose final copy is recorded by now, and deletes the kept ones that are replaced or too old. */
export async function keepLastCopies(
  { kept, unfinished }: IntermediateCopies,
  pass: SnapshotPass,
): Promise<IntermediateCopies> {
  const keepable = unfinished.filter((copy) => isKeepable(copy) && !hasFailed(copy));
  const recorded = await filterConcurrent(keepable, (copy) => isFinalCopyRecorded(copy, pass));
  if (recorded.length === 0) return { kept, unfinished };

  const finished = [...kept, ...recorded];
  const staying = selectCopiesToKeep(finished, pass.clock.now());
  const going = finished.filter((copy) => !staying.includes(copy));
  const undeleted = await deleteCopiesIf(going, pass, async () => true);

  return {
    kept: [...undeleted, ...staying],
    unfinished: unfinished.filter((copy) => !recorded.includes(copy)),
  };
}

async function isFinalCopyRecorded(copy: IntermediateCopy, pass: SnapshotPass): Promise<boolean> {
  const purpose = parseCopyPurpose(copy);
  if (purpose === undefined) return false;

  const pending = await readPendingCopy(purpose.snapshot, pass).catch(
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the poll of an unfinished copy reports a damaged document
    dropFailure(SnapshotNotCopied, NotADocument, UnknownFormat, ColdObject),
  );
  return pending === 'copied';
}

/**
 * Deletes copies while the next backups would not fit the quota: the kept ones, and then old unfinished ones. A young one
 * stays, because it left room for those backups when it began. Needs nothing of the second account's RDS.
 */
export async function makeRoomForBackups(copies: IntermediateCopies, pass: SnapshotPass): Promise<IntermediateCopies> {
  const { intermediates, reserved } = pass;
  if (intermediates === undefined || reserved === undefined) return copies;

  const fetchQuotas = () => tryFetchQuotas(() => intermediates.quotas(), pass);
  const quotas = copies.kept.length === 0 ? undefined : await fetchQuotas();
  const spare = quotas === undefined ? 0 : countSpareSnapshots(quotas.instance, reserved.instance);
  const kept = await deleteCopies(copies.kept, Math.max(0, -spare), pass);

  const unfinished = await deleteCopiesIf(copies.unfinished, pass, async (copy, { snapshot }) => {
    if (getAgeSeconds(copy, pass) <= MAX_STALL_SECONDS) return false;

    const quota = (await fetchQuotas())?.[copy.kind];
    if (quota === undefined || countSpareSnapshots(quota, reserved[copy.kind]) >= 0) return false;

    reportCopyFault(snapshot, pass, createNoRoomError(copy, quota, reserved[copy.kind]));
    return true;
  });

  return { kept, unfinished };
}

/** Deletes the first `count` copies, unless RDS is busy, and resolves to the rest. */
export async function deleteCopies(
  copies: readonly IntermediateCopy[],
  count: number,
  pass: SnapshotPass,
): Promise<IntermediateCopy[]> {
  return [...(await deleteCopiesIf(copies.slice(0, count), pass, async () => true)), ...copies.slice(count)];
}

/** Deletes the overdue copies of expired backups, and resolves to the rest. Needs nothing of the second account. */
export const deleteExpiredCopies = (
  copies: readonly IntermediateCopy[],
  pass: SnapshotPass,
): Promise<IntermediateCopy[]> =>
  deleteCopiesIf(copies, pass, async (copy, { snapshot: { node, seq } }) => {
    const isOverdue = getAgeSeconds(copy, pass) > MAX_COPY_LAG_SECONDS;
    return isOverdue && (await readTombstone(pass.vault, node, seq)) !== undefined;
  });

/** Deletes the unfinished copies that no final copy needs any more, and resolves to the rest. */
export const deleteUnneededCopies = (
  copies: readonly IntermediateCopy[],
  statuses: readonly CopyStatus[],
  pass: SnapshotPass,
): Promise<IntermediateCopy[]> =>
  deleteCopiesIf(copies, pass, async (copy, { snapshot, finalId }) => {
    // A final copy that has ended since its poll is recorded by the next, and its source may then be kept.
    if (statuses.some((each) => each.is === 'going' && each.wanted.order.id === finalId)) return false;

    const final = await pass.copier.copy({ kind: copy.kind, id: finalId });
    const hasFinalEnded = final !== undefined && !isCopyInProgress(final.status);
    if (hasFinalEnded) return true;

    const ageSeconds = getAgeSeconds(copy, pass);
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the poll of the copy reports this
    const pending = await readPendingCopy(snapshot, pass).catch(dropFailure(SnapshotNotCopied));
    const isWanted = typeof pending === 'object' && pending.order.id === finalId;
    // If a failed copy were made again at once, it would look like progress, and no run would report it.
    if (isWanted && hasFailed(copy)) return ageSeconds > MAX_STALL_SECONDS;
    // Retention would soon take it for abandoned, and might delete it during its final copy.
    if (isWanted) return isKeepable(copy) && final === undefined && ageSeconds > MAX_KEPT_SECONDS;

    // Deleting the source of a running copy would leave a failed snapshot in the second account.
    return final === undefined || ageSeconds > MAX_COPY_LAG_SECONDS;
  });

async function deleteCopiesIf(
  copies: readonly IntermediateCopy[],
  pass: SnapshotPass,
  shouldDelete: (copy: IntermediateCopy, purpose: CopyPurpose) => Promise<boolean>,
): Promise<IntermediateCopy[]> {
  const remaining = new Set(copies);

  for (const copy of copies) {
    const purpose = parseCopyPurpose(copy);
    if (purpose === undefined) continue;

    await trySnapshotAction(purpose.snapshot, pass, async () => {
      if (!(await shouldDelete(copy, purpose))) return;
      if ((await pass.intermediates?.remove(copy)) !== true) return;

      remaining.delete(copy);
      pass.journal.note('intermediate copy deleted', { ...purpose.snapshot, copy: copy.id });
    });
  }

  return [...remaining];
}
