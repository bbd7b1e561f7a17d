/** Backups that a person or a restore needs, whatever the policy says. */

import type { Reason } from '../../sets/manifest.ts';
import { getAgeMs } from '../clock.ts';
import type { Backup } from '../facts.ts';
import { isInOrder, type KeepRule, type Kept, keepEach, keepOne } from '../view.ts';

export const isPinningReason = (reason: Reason): boolean => reason !== 'schedule' && reason !== 'manual';

/** A backup that was taken for a purpose, such as an upgrade, stays until a user releases it. */
export const keepPinned: KeepRule = ({ undamaged }) =>
  undamaged.flatMap((backup) => {
    const isPinnedByReason = isPinningReason(backup.reason) && !backup.isReleased;
    if (isPinnedByReason) return keepOne(backup, { code: 'pinned', takenFor: backup.reason });

    return backup.pinned ? keepOne(backup, { code: 'pinned' }) : [];
  });

export const listHolds = ({ seq, holds = [] }: Backup): Kept[] =>
  holds.map((statement) => ({ seq, reason: { code: 'on-hold', statement } }));

/** A user's hold lasts until its end or its release. */
export const keepHeld: KeepRule = ({ undamaged }) => undamaged.flatMap(listHolds);

export function listUses(backup: Backup): Kept[] {
  if (backup.unlisted !== undefined) return keepOne(backup, backup.unlisted);
  if (backup.neededBy !== undefined) return keepOne(backup, { code: 'in-use', by: backup.neededBy });

  return [];
}

/** A restore or a rollback uses the backup, or it has snapshots that would be forgotten without it. */
export const keepInUse: KeepRule = ({ undamaged }) => undamaged.flatMap(listUses);

/** A date in the future means that a clock is wrong, so the backup's age is unknown. */
export const keepFutureDated: KeepRule = ({ undamaged, now }) => {
  const isPast = (backup: Backup): boolean => getAgeMs(backup, now) >= 0;
  const undated = undamaged.filter((backup) => !isPast(backup));

  return keepEach(undated, { code: 'in-future' });
};

/** A node that is restored from a backup out of order may fork. */
export const keepNewestInOrder: KeepRule = ({ counted }) =>
  keepOne(counted.find(isInOrder), { code: 'newest-in-order' });

/** A backup of unknown order may be the best one, until a newer one is in order. */
export const keepUnknownOrder: KeepRule = ({ counted, undamaged }) => {
  const newestInOrder = counted.find(isInOrder)?.seq ?? 0;
  const newer = undamaged.filter((backup) => !isInOrder(backup) && backup.seq > newestInOrder);

  return keepEach(newer, { code: 'order-unknown' });
};

/** If the newest backup lacks the node's identities, the last one with them stays. In the second account it always does. */
export const keepNewestWithIdentities: KeepRule = ({ place, undamaged, usable }) => {
  const keepFirstOf = (backups: readonly Backup[]): Kept[] => {
    const withIdentities = backups.find(({ identities }) => identities === 'held');
    return keepOne(withIdentities, { code: 'newest-with-identities' });
  };

  if (place === 'second-account') return keepFirstOf(usable);
  return undamaged[0]?.identities === 'missing' ? keepFirstOf(undamaged) : [];
};

export const isYoungerThan = (hours: number, backup: Pick<Backup, 'seq' | 'sealedAt'>, now: Date): boolean =>
  getAgeMs(backup, now) < hours * 3_600_000;

/** A stuck participant is restored from before its standstill. The first stuck backup lets the next pass find it. */
export const keepBeforeStandstill: KeepRule = ({ standstills = [], undamaged, maxAgeHours = 0, trustedNow }) =>
  standstills.flatMap(({ component, seq, since }) => {
    const earlier = undamaged.filter((backup) => backup.seq <= seq && isYoungerThan(maxAgeHours, backup, trustedNow));
    return keepEach(earlier, { code: 'standstill', component, since });
  });

/** The second vault deletes only what has expired in the first, which would otherwise copy it again. */
export const keepWhileFirstVaultDoes: KeepRule = ({ place, backups }) => {
  if (place !== 'second-vault') return [];

  const unexpired = backups.filter(({ hasTombstone }) => !hasTombstone);
  return keepEach(unexpired, { code: 'kept-in-first' });
};
