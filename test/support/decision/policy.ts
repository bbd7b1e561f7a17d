/** Asks the decision about backups that are all whole. */

import { type BackupCopy, formatBackup } from '#core/copies/copy-retention.ts';
import { decideBackups, type KeptSet } from '#core/decision/decide.ts';
import type { Backup } from '#core/decision/facts.ts';
import { selectCopiesByPolicy } from '#core/decision/periods.ts';
import type { PeriodNames, RetentionPolicy } from '#core/sets/retention-policy.ts';

export type RetainableSet = Omit<Backup, 'condition'>;

/** By the number of a backup. */
export interface RetentionGuards {
  readonly inUse: ReadonlyMap<number, { readonly code: 'in-use'; readonly by: string }>;
  readonly faulty?: ReadonlySet<number>;
  readonly held?: readonly number[];
  readonly maxGapHours?: number | undefined;
}

export function decideRetention<S extends RetainableSet>(
  sets: readonly S[],
  policy: RetentionPolicy & PeriodNames,
  now: Date,
  { inUse, faulty, held = [], maxGapHours }: RetentionGuards,
): KeptSet<S>[] {
  const backups = sets.map((set) => ({
    ...set,
    original: set,
    condition: 'whole' as const,
    neededBy: inUse.get(set.seq)?.by,
    hasFailedTest: faulty?.has(set.seq) === true,
    holds: held.includes(set.seq) ? ['on hold'] : [],
  }));

  const decision = decideBackups({ place: 'first-vault', backups, policy, calendar: policy, now, maxGapHours });
  return decision.sets.map((each) => ({ ...each, set: each.set.original }));
}

/** The copies that the second account deletes, if each backup is whole. */
export function selectExpiredCopies<Copy extends BackupCopy>(
  all: readonly Copy[],
  policy: RetentionPolicy,
  calendar: PeriodNames,
  now: Date,
): Copy[] {
  const reasons = new Map(selectCopiesByPolicy(all, policy, calendar).map(([copy, why]) => [formatBackup(copy), why]));

  const expired = [...Map.groupBy(all, ({ node }) => node)].flatMap(([node, own]) => {
    const backups = [...Map.groupBy(own, ({ seq }) => seq)].map(
      ([seq, copies]): Backup => ({
        seq,
        copies,
        sealedAt: copies[0]!.takenAt.toISOString(),
        reason: 'schedule',
        verdict: 'proven',
        condition: 'whole',
        keptAmongAllCopies: reasons.get(formatBackup({ node, seq })),
      }),
    );

    const { sets } = decideBackups({ place: 'second-account', backups, policy, calendar, now });
    return sets.flatMap(({ set, keep }) => (keep ? [] : set.copies));
  });

  return all.filter((copy) => expired.includes(copy));
}
