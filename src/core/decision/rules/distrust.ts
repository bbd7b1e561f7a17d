/** What the second account keeps by its own observations. Elsewhere a backup has no `copies`. */

import { type BackupCopy, MIN_COPY_AGE_SECONDS } from '../../copies/copy-retention.ts';
import { toInstant } from '../../names.ts';
import type { Backup } from '../facts.ts';
import { planHistory } from '../history.ts';
import { type KeepRule, keepEach, keepOne } from '../view.ts';
import { listCovering } from './ledger.ts';

/** The account's owner has tagged a copy, or the copy is older than the owner's choice of a retention. */
export const keepProtectedCopies: KeepRule = ({ undamaged }) => {
  const tagged = undamaged.filter(({ copies }) => copies?.some(({ isPinned }) => isPinned));
  return keepEach(tagged, { code: 'pinned' });
};

/** A copy stays for two hours. The hourly workflow must first record it, or it would make that copy again. */
export const keepJustCopied: KeepRule = ({ undamaged, now }) => {
  const isNew = ({ copiedAt }: BackupCopy): boolean => now.getTime() - copiedAt.getTime() < MIN_COPY_AGE_SECONDS * 1000;
  const arrived = undamaged.filter(({ copies }) => copies?.some(isNew));

  return keepEach(arrived, { code: 'just-copied' });
};

/** Without its manifest, nothing says whether a backup is pinned. */
export const keepWithoutManifest: KeepRule = ({ undamaged }) => {
  const unknown = undamaged.filter(({ hasNoManifest }) => hasNoManifest);
  return keepEach(unknown, { code: 'no-manifest' });
};

/** The first account can change the tags that name a copy's node, so the policy also applies to each database by itself. */
export const keepForEachDatabase: KeepRule = ({ undamaged }) =>
  undamaged.flatMap((backup) => (backup.keptAmongAllCopies ? keepOne(backup, backup.keptAmongAllCopies) : []));

/** The first account and a machine can forge dates, so `history` is also applied by the time of arrival, without recoveries. */
export const keepHistoryByArrival: KeepRule = (view) => {
  if (view.history.cover === undefined) return [];

  const backups = view.backups.flatMap((backup): Backup[] => {
    const { ledger, copies = [], receivedInSlot } = backup;
    // The first account can tag a snapshot with any backup and any arrival, but S3 dates the files.
    const copy = copies.find(({ kind }) => kind === 'files') ?? copies[0];
    const arrival = receivedInSlot ?? copy?.copiedAt;
    if (ledger === undefined || arrival === undefined) return [];

    const manifest = { ...ledger.manifest, sealedAt: toInstant(new Date(arrival)) };
    return [{ ...backup, ledger: { ...ledger, manifest } }];
  });

  return listCovering(view.undamaged, planHistory({ ...view, backups, recoveries: [] }).cover);
};
