/** Damage is never a reason to delete. These rules are about the backups that are damaged or missing. */

import { listOnlyCopies } from '../../history/cover.ts';
import { selectBackupsInPeriod } from '../../history/facts.ts';
import type { Backup } from '../facts.ts';
import type { KeepReason } from '../keep-reasons.ts';
import { type KeepRule, type Kept, keepEach, keepOne, type View } from '../view.ts';
import { listCovering, listWaiting } from './ledger.ts';
import { listHolds, listUses } from './needed.ts';

export interface DamageView extends View {
  /** The damaged backups that would stay if they were whole, or of which the history needs a whole component. */
  readonly wanted: ReadonlySet<number>;
}

export const toDamageReason = ({ damagedPart = 'a part' }: Backup): KeepReason => ({
  code: 'damaged',
  about: damagedPart,
});

const keepAsDamaged = (backups: readonly Backup[]): Kept[] =>
  backups.flatMap((backup) => keepOne(backup, toDamageReason(backup)));

/** A tombstone would hide the damage, so only a person can expire a damaged backup. The second account writes none. */
export const keepUntilGivenUp: KeepRule = ({ place, damaged }) => {
  if (place === 'second-account') return [];

  return keepAsDamaged(damaged.filter(({ hasTombstone, isGivenUp }) => !hasTombstone && !isGivenUp));
};

/** A damaged backup that would stay if it were whole stays, until a person gives it up. */
export const keepIfWantedWhole: KeepRule<DamageView> = ({ damaged, wanted }) =>
  keepAsDamaged(damaged.filter(({ seq, isGivenUp }) => wanted.has(seq) && !isGivenUp));

/** A backup that is in use cannot be given up. */
export const keepDamagedInUse: KeepRule = ({ damaged }) =>
  keepAsDamaged(damaged.filter((backup) => listUses(backup).length > 0));

/** Its whole parts are the newest that exist. */
export const keepUntilNewerIsWhole: KeepRule = ({ damaged, usable }) => {
  const newestUsable = usable[0]?.seq ?? 0;
  const newer = damaged.filter(({ seq }) => seq > newestUsable);

  return keepEach(newer, { code: 'no-newer-whole' });
};

/** The other vault can repair it, or cannot be asked. */
export const keepRepairable: KeepRule = ({ damaged }) =>
  damaged.flatMap((backup) => {
    if (backup.isWholeElsewhere === undefined) return [];

    return keepOne(backup, { code: backup.isWholeElsewhere === true ? 'whole-elsewhere' : 'maybe-whole-elsewhere' });
  });

/** Giving a backup up ends its alarm, but not a hold on it. */
export const keepHeldRemains: KeepRule = ({ damaged }) => damaged.flatMap(listHolds);

/** A whole component of a given-up backup may be the only copy of its range. */
export const keepRemainsWithHistory: KeepRule<DamageView> = ({ damaged, wanted, history: { facts, cover } }) => {
  const remains = damaged.filter(({ seq }) => wanted.has(seq));
  if (remains.length === 0) return [];

  if (cover === undefined) {
    const onlyCopies = listOnlyCopies(facts);
    return remains.flatMap(({ seq }) => (onlyCopies.get(seq) ?? []).map((reason) => ({ seq, reason })));
  }

  // The date of the newest backup before the period ends that period. Other markers need not outlast their data.
  const inPeriod = new Set<number>(selectBackupsInPeriod(facts).map(({ manifest }) => manifest.seq));
  const isNeeded = ({ seq, reason: { code } }: Kept): boolean => {
    if (code === 'history-long-pause') return !inPeriod.has(seq);
    return code === 'history-range' || code === 'history-range-unknown';
  };

  return [...listCovering(remains, cover).filter(isNeeded), ...listWaiting(remains, cover)];
};
