/** Backups without which pruned transactions would be in no backup. `../history.ts` explains the cover. */

import type { HistoryCover } from '../../history/cover.ts';
import { getAgeMs } from '../clock.ts';
import type { Backup } from '../facts.ts';
import { isDamaged, type KeepRule, type Kept, keepOne, type View } from '../view.ts';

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
  const { maxGapHours = Infinity } = view;
  const windows = findShortestWindows(view);
  const getOwnWindow = ({ seq }: Backup): number => windows.get(seq) ?? maxGapHours;

  const byToday = closeGaps(view, () => maxGapHours);
  const hasPrunedMore = [...windows.values()].some((hours) => hours < maxGapHours);
  const byPast = hasPrunedMore ? closeGaps(view, getOwnWindow) : [];

  const proven = findProvenBackups(view);
  const needed = [...byToday, ...byPast].filter(({ seq }) => !proven.has(seq));

  // The backup before a closer begins the gap.
  const getGapStart = ({ seq }: Backup): Backup | undefined => view.backups.find((each) => each.seq < seq);
  return needed.flatMap((closer) =>
    keepOne(closer, { code: 'closes-gap', hours: getOwnWindow(getGapStart(closer) ?? closer) }),
  );
};

/** What a node has pruned stays pruned. So the gap after a backup has the shortest window of that backup and all later ones. */
function findShortestWindows({ backups, maxGapHours = Infinity }: View): Map<number, number> {
  const windows = new Map<number, number>();
  let shortest = maxGapHours;

  for (const { seq, pruningWindowHours = Infinity } of backups) {
    shortest = Math.min(shortest, pruningWindowHours);
    windows.set(seq, shortest);
  }

  return windows;
}

/** The longest gap after a backup, in hours. */
type WindowGetter = (first: Backup) => number;

function closeGaps({ counted, anchors }: GapView, getWindow: WindowGetter): Backup[] {
  // A restore would take no backup that has failed a test, so the gaps between the others are closed first.
  const good = counted.filter(({ hasFailedTest }) => !hasFailedTest);
  const amongGood = findClosers(good, (backup) => backup === good[0] || anchors.has(backup.seq), getWindow);
  const amongAll = findClosers(counted, (backup) => anchors.has(backup.seq) || amongGood.has(backup), getWindow);

  return [...amongGood, ...amongAll];
}

function findClosers(
  newestFirst: readonly Backup[],
  isAnchor: (backup: Backup) => boolean,
  getWindow: WindowGetter,
): Set<Backup> {
  const closers = new Set<Backup>();
  const isNear = (newer: Backup, older: Backup): boolean =>
    getAgeMs(older, new Date(newer.sealedAt)) <= getWindow(older) * 3_600_000;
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
