/** Backups without which pruned transactions would be in no backup. `../history.ts` explains the cover. */

import type { HistoryCover } from '../../history/cover.ts';
import { getAgeMs } from '../clock.ts';
import type { Backup } from '../facts.ts';
import { isDamaged, type KeepRule, type Kept, keepEach, keepOne, type View } from '../view.ts';

export const listCovering = (backups: readonly Backup[], cover: HistoryCover | undefined): Kept[] =>
  backups.flatMap(({ seq }) => (cover?.kept.get(seq) ?? []).map((reason) => ({ seq, reason })));

export const listWaiting = (backups: readonly Backup[], cover: HistoryCover | undefined): Kept[] =>
  backups.flatMap((backup) => {
    const reason = cover?.waiting.get(backup.seq);
    return reason === undefined ? [] : keepOne(backup, reason);
  });

/** `history`: the backups of the cover, and those on both sides of a recovery, where positions change their meaning. */
export const keepHistory: KeepRule = ({ undamaged, history }) => listCovering(undamaged, history.cover);

/** A backup outside the cover stays until the backups that have its range were read back. */
export const keepUntilReplacementIsRead: KeepRule = ({ undamaged, history }) => listWaiting(undamaged, history.cover);

export interface GapView extends View {
  /** The backups between which gaps are closed. */
  readonly anchors: ReadonlySet<number>;
  /** The anchors, and the backups that the policy adds to them. */
  readonly kept: ReadonlySet<number>;
}

/** Between two anchors, the fewest backups stay that leave no gap longer than the node's pruning window. */
export const keepGapClosers: KeepRule<GapView> = (view) => {
  const { counted, anchors, maxGapHours: hours } = view;
  if (hours === undefined) return [];

  // A restore would take no backup that has failed a test, so the gaps between the others are closed first.
  const good = counted.filter(({ hasFailedTest }) => !hasFailedTest);
  const amongGood = findClosers(good, (backup) => backup === good[0] || anchors.has(backup.seq), hours);
  const amongAll = findClosers(counted, (backup) => anchors.has(backup.seq) || amongGood.has(backup), hours);

  const proven = findProvenBackups(view);
  const needed = [...amongGood, ...amongAll].filter(({ seq }) => !proven.has(seq));

  return keepEach(needed, { code: 'closes-gap', hours });
};

function findClosers(
  newestFirst: readonly Backup[],
  isAnchor: (backup: Backup) => boolean,
  hours: number,
): Set<Backup> {
  const closers = new Set<Backup>();
  const isNear = (newer: Backup, older: Backup): boolean =>
    getAgeMs(older, new Date(newer.sealedAt)) <= hours * 3_600_000;
  const anchors = [...newestFirst.entries()].filter(([, backup]) => isAnchor(backup));

  for (const [index, [olderAt, older]] of anchors.entries()) {
    const [newerAt, newer] = anchors[index - 1] ?? [olderAt, older];
    let from = newer;
    let between = newestFirst.slice(newerAt + 1, olderAt);

    // Step to the oldest backup that is still near enough, or to the next one if none is.
    while (between.length > 0 && !isNear(from, older)) {
      const furthest = between.findLastIndex((backup) => isNear(from, backup));
      const next = Math.max(0, furthest);

      from = between[next] ?? from;
      closers.add(from);
      between = between.slice(next + 1);
    }
  }

  return closers;
}

/**
 * The backups from a kept one up to the next one of the cover, if all their ranges are known. The ranges prove that no
 * transaction is lost there, so no gap needs closing. In a second vault, ranges only add backups.
 */
function findProvenBackups({ place, backups, history: { cover }, kept }: GapView): Set<number> {
  const proven = new Set<number>();
  if (cover === undefined || place !== 'first-vault') return proven;

  // The backups passed since the last one of the cover. Undefined after an unknown range.
  let stretch: number[] | undefined;
  for (const backup of backups) {
    const { seq } = backup;
    if (!cover.proven.has(seq)) {
      stretch = undefined;
      continue;
    }

    stretch?.push(seq);
    if (kept.has(seq)) for (const passed of stretch?.splice(0) ?? []) proven.add(passed);
    if (cover.kept.has(seq) && !isDamaged(backup)) stretch = kept.has(seq) ? [seq] : undefined;
  }

  return proven;
}
