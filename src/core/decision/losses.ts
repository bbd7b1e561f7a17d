/** The two facts that tell a loss from an expiry, for a copy that has left a second vault without a record. */

import { mergeGoodSpans } from '../history/links.ts';
import { subtractSpans } from '../history/range.ts';
import { PERIODS } from '../sets/retention-policy.ts';
import { assumeWhole, listWanted } from './decide.ts';
import type { NodeFacts } from './facts.ts';
import { createView, type Kept, type View } from './view.ts';

/** Of the copies that are `gone`, those that the policy wants for a reason that no remaining backup serves. */
export function findWantedCopies(facts: NodeFacts, gone: ReadonlySet<number>): Set<number> {
  const remaining = createView(facts);
  const complete = assumeWhole(remaining, gone);

  const served = listWanted(remaining).flat();

  const isUnserved = ({ seq, reason }: Kept): boolean => {
    switch (reason.code) {
      case 'no-policy':
      case 'last':
      case 'within':
      case 'pinned':
      case 'on-hold':
        return true;
      case 'period':
        return !isPeriodServed(facts, served, seq, reason.period);
      case 'history-range':
        return hasOnlyCopyOfRange(complete, seq, gone);
      case 'history-range-unknown':
      case 'history-boundary':
        // No range shows whether another backup serves. But every release ends a copy's recorded read before it deletes.
        return facts.backups.some((backup) => backup.seq === seq && backup.wereFilesRead);
      default:
        // The other reasons, such as "the newest in order", pass to the next best backup.
        return false;
    }
  };

  const wanted = listWanted(complete).flat();
  return new Set(wanted.filter((kept) => gone.has(kept.seq) && isUnserved(kept)).map(({ seq }) => seq));
}

/** An imported dump also stands for the month of its manifest, but it replaces no backup with that month's data. */
function isPeriodServed(facts: NodeFacts, served: readonly Kept[], goneSeq: number, period: string): boolean {
  const hasDataOfPeriod = (seq: number): boolean => {
    const dataTime = facts.backups.find((backup) => backup.seq === seq)?.dataTime;
    return dataTime === undefined || PERIODS.some(({ format }) => format(facts.calendar, dataTime) === period);
  };

  const standing = served.filter(({ reason }) => reason.code === 'period' && reason.period === period);
  return standing.some(({ seq }) => hasDataOfPeriod(seq) || !hasDataOfPeriod(goneSeq));
}

/** Positions that a backup from before the period had are older than the period, and do not count. */
function hasOnlyCopyOfRange({ history }: View, seq: number, gone: ReadonlySet<number>): boolean {
  const stretches = history.facts.timelines.flatMap((timeline) => timeline.stretches);

  return stretches.some(({ links }) => {
    const span = links.find((link) => link.seq === seq)?.span;
    const others = links.filter((link) => !gone.has(link.seq) || !link.isInPeriod);

    return span !== undefined && subtractSpans(span, mergeGoodSpans(others)).length > 0;
  });
}

/** A backup that the last audit saw. A part has vanished if it is absent now, or has had a delete marker since. */
export interface AuditedCopy {
  readonly hasTombstone: boolean;
  readonly hasManifestVanished: boolean;
  readonly haveFilesVanished: boolean;
}

/**
 * A lifecycle rule removes only the files of expired backups. If more has vanished, the vault was emptied.
 * `isRewritten`: all manifests have a new date. That proves nothing, because a mirrored vault has new dates too. But a
 * mirror has the expired backups, whereas a refill from the first vault has none of them.
 */
export function wasEmptied(copies: readonly AuditedCopy[], isRewritten: boolean): boolean {
  if (copies.some(({ hasManifestVanished }) => hasManifestVanished)) return true;
  if (copies.some(({ hasTombstone, haveFilesVanished }) => !hasTombstone && haveFilesVanished)) return true;

  const expired = copies.filter(({ hasTombstone }) => hasTombstone);
  return isRewritten && expired.length > 0 && expired.every(({ haveFilesVanished }) => haveFilesVanished);
}
