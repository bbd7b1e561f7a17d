import type { StretchHistory } from '#core/history/json.ts';

/** A null bound is open. */
export interface Bounds {
  readonly after: string | null;
  readonly to: string | null;
}

/** Places a range, in fractions of the axis. */
export type HistoryAxis = (bounds: Bounds) => { readonly left: number; readonly width: number };

/** A gap from before the first backup may be far longer than all the rest. */
const MAX_SHARE_OF_EARLIER_GAP = 0.1;

/** A position may lose its last digits here, which no bar could show. */
const listPositions = (all: readonly Bounds[]): number[] =>
  all.flatMap(({ after, to }) => [after, to].filter((position) => position !== null).map(Number));

/** One axis for all these stretches, so that their bars can be compared. */
export function createHistoryAxis(stretches: readonly Pick<StretchHistory, 'ranges' | 'gaps'>[]): HistoryAxis {
  const gaps = stretches.flatMap((stretch) => stretch.gaps);
  const shown = listPositions([...stretches.flatMap(({ ranges }) => ranges), ...gaps.filter(({ counts }) => counts)]);
  const first = Math.min(...shown);
  const end = Math.max(...shown);

  const earliest = Math.min(first, ...gaps.map(({ after }) => Number(after ?? 0)));
  const start = Math.max(earliest, first - (end - first) * MAX_SHARE_OF_EARLIER_GAP);
  const toFraction = (position: number): number => (end > start ? Math.max(0, (position - start) / (end - start)) : 0);

  return ({ after, to }) => {
    const left = toFraction(Number(after ?? start));
    return { left, width: toFraction(Number(to ?? after ?? start)) - left };
  };
}
