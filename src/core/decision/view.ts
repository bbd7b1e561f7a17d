/** The terms in which the keep rules are written. */

import { findTimeForHolds, omitFuture, sortNewestFirst } from './clock.ts';
import type { Backup, NodeFacts } from './facts.ts';
import { planHistory, type RetainedHistory } from './history.ts';
import type { KeepReason } from './keep-reasons.ts';

/** Damaged or missing. Such a backup replaces no other. A cold backup is not damaged. */
export const isDamaged = ({ condition }: Backup): boolean => condition === 'damaged' || condition === 'missing';

export const isInOrder = ({ verdict }: Backup): boolean => verdict === 'proven';

export const isScheduled = ({ isExtra }: Backup): boolean => isExtra !== true;

const isKnownToExist = ({ condition }: Backup): boolean => condition === 'whole' || condition === 'cold';

/** All of its data is known to exist, and nothing says that no key opens it. */
export const isReliable = (backup: Backup): boolean => isKnownToExist(backup) && !backup.hasNoKey;

/** In order, and no test counts against it. */
export const isSound = (backup: Backup): boolean => isInOrder(backup) && !backup.hasFailedTest;

/** It can be the last good backup of its node. */
export const isUsable = (backup: Backup): boolean =>
  isKnownToExist(backup) && isInOrder(backup) && !backup.isSuspect && !backup.isPartlyRemoved;

/** A node's facts, and its backups in groups. Every list is newest first. */
export interface View extends NodeFacts {
  readonly damaged: readonly Backup[];
  readonly undamaged: readonly Backup[];
  readonly usable: readonly Backup[];
  /** The backups that the policy counts. Only these can take the place of another. */
  readonly counted: readonly Backup[];
  readonly history: RetainedHistory;
  /** `now`, unless the clock may have jumped. */
  readonly trustedNow: Date;
}

export function createView(facts: NodeFacts): View {
  const backups = sortNewestFirst(facts.backups);
  const damaged = backups.filter(isDamaged);
  const undamaged = backups.filter((backup) => !isDamaged(backup));
  const usable = backups.filter(isUsable);
  const groups = { ...facts, backups, damaged, undamaged, usable, history: planHistory(facts) };

  // The second account has AWS's clock. A flood of useless backups must not age those that can be restored.
  if (facts.place === 'second-account') return { ...groups, counted: usable, trustedNow: facts.now };

  return { ...groups, counted: omitFuture(undamaged, facts.now), trustedNow: findTimeForHolds(undamaged, facts.now) };
}

export interface Kept {
  readonly seq: number;
  readonly reason: KeepReason;
}

/** Names the backups that must stay for one reason. No rule can make a backup go. */
export type KeepRule<Input extends View = View> = (view: Input) => readonly Kept[];

export const keepEach = (backups: readonly Backup[], reason: KeepReason): Kept[] =>
  backups.map(({ seq }) => ({ seq, reason }));

export const keepOne = (backup: Backup | undefined, reason: KeepReason): Kept[] =>
  backup === undefined ? [] : [{ seq: backup.seq, reason }];
