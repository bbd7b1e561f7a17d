/** The last backup with each kind of proof. A newer backup without that proof does not replace it. */

import type { BackupKind } from '../../kinds/kind.ts';
import type { Backup } from '../facts.ts';
import { type KeepRule, keepEach, keepOne, type View } from '../view.ts';

/** A node always keeps a backup: the newest usable one, or else the newest undamaged one. */
export const keepNewestWhole: KeepRule = ({ usable, undamaged }) =>
  keepOne(usable[0] ?? undamaged[0], { code: 'newest-whole' });

const findNewestOfPresent = ({ usable }: View): Backup | undefined =>
  usable.find(({ isOfUndoneRestore }) => !isOfUndoneRestore);

/** After a restore was undone, the newest backups belong to a history that the node has left. */
export const keepNewestOfPresent: KeepRule = (view) => {
  const present = findNewestOfPresent(view);
  return present === view.usable[0] ? [] : keepOne(present, { code: 'newest-of-present' });
};

/** A restore also skips backups that are cold or have lost a receipt, so it may choose an older one than those two. */
export const keepChosenByRestore: KeepRule = (view) => {
  const chosen = view.backups.find(({ seq }) => seq === view.chosenByRestore);
  const isKeptAlready = chosen === view.usable[0] || chosen === findNewestOfPresent(view);

  return isKeptAlready ? [] : keepOne(chosen, { code: 'chosen-by-restore' });
};

const findNewestOpened = ({ usable }: View): Backup | undefined => usable.find(({ isKeyConfirmed }) => isKeyConfirmed);

/** Newer backups may be encrypted for a key that nobody has. */
export const keepNewestOpened: KeepRule = (view) => keepOne(findNewestOpened(view), { code: 'newest-opened' });

/** Until a key has opened a later backup, the newest one for each earlier set of recipients stays. */
export const keepEarlierRecipients: KeepRule = (view) => {
  const opened = findNewestOpened(view)?.seq ?? 0;
  const unopened = view.usable.filter(({ seq }) => seq > opened);
  if (unopened[0]?.recipients === undefined) return [];

  const [, ...earlier] = Map.groupBy(unopened, ({ recipients }) => recipients).values();
  return earlier.flatMap(([newest]) => keepOne(newest, { code: 'earlier-recipients' }));
};

const isReadBy = (backup: Backup | undefined, reader: BackupKind['readBy']): boolean =>
  backup?.readers?.includes(reader) === true;

function wasDataRead(backup: Backup): boolean | undefined {
  if (isReadBy(backup, 'nobody')) return backup.passedRestoreTest;
  if (isReadBy(backup, 'repository')) return backup.wereFilesRead && backup.wasRepositoryRead;

  return backup.wereFilesRead;
}

/** A listing shows no rotten byte, so the newest backup whose data was read stays. pgBackRest has its own rule. */
export const keepNewestRead: KeepRule = ({ usable }) => {
  const read = usable.find(wasDataRead);
  return isReadBy(read, 'repository') ? [] : keepOne(read, { code: 'newest-read' });
};

/** A backup with snapshots also needs its files in the vault, such as the node's identities. */
export const keepNewestWithFilesRead: KeepRule = ({ usable }) => {
  const read = usable.find(({ wereFilesRead }) => wereFilesRead);
  return isReadBy(read, 'nobody') ? keepOne(read, { code: 'newest-files-read' }) : [];
};

/** No listing shows that a pgBackRest backup has lost files, so each stays until the data of a newer backup was read. */
export const keepUntilNewerIsRead: KeepRule = ({ usable, backups }) => {
  const newestRead = usable.find((backup) => wasDataRead(backup) || backup.wasRepositoryRead)?.seq ?? 0;
  const unreplaced = backups.filter((backup) => isReadBy(backup, 'repository') && backup.seq >= newestRead);

  return keepEach(unreplaced, { code: 'no-newer-read' });
};

/** A restore test is the only proof that a snapshot can be read, so the newest tested backup stays. */
export const keepNewestTested: KeepRule = ({ usable }) => {
  const tested = usable.find(({ passedRestoreTest }) => passedRestoreTest);
  return keepOne(tested, { code: 'newest-restored' });
};

/** The keys of an earlier identity may still own something. Even a damaged backup may have them whole. */
export const keepEarlierIdentities: KeepRule = ({ usable, undamaged, damaged }) => {
  const bestFirst = [...usable, ...undamaged, ...damaged];
  const seen = new Set(bestFirst[0]?.identityIds);
  const lastOfEach: Backup[] = [];

  for (const backup of bestFirst) {
    const { identityIds = [] } = backup;
    if (identityIds.some((id) => !seen.has(id))) lastOfEach.push(backup);
    for (const id of identityIds) seen.add(id);
  }

  return keepEach(lastOfEach, { code: 'earlier-identity' });
};

/** A fact that cannot be read deletes nothing: the record may tell of damage, a pin or a range. */
export const keepAllWhileUnreadable: KeepRule = ({ backups, unreadableEvidence, coldRecord }) => {
  if (unreadableEvidence !== undefined)
    return keepEach(backups, { code: 'evidence-unusable', key: unreadableEvidence });
  if (coldRecord !== undefined) return keepEach(backups, { code: 'record-cold', key: coldRecord });

  return [];
};
