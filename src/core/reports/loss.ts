import type { Period } from './period.ts';

/** From `sealedAt` on, a restore would have had all data up to `dataAt`. All times here are in milliseconds. */
export interface RecoveryPoint {
  readonly sealedAt: number;
  readonly dataAt: number;
}

/** The tolerated loss from `since` until the next objective. Null while backups are off. */
export interface Objective {
  readonly since: number;
  readonly maxLoss: number | null;
}

export interface LossGap<Point> extends Period {
  readonly kind: 'exceeded' | 'off' | 'unknown';
  /** The last backup before the gap. */
  readonly after: Point | undefined;
}

export interface Loss<Point> {
  /** The most data that a restore would have lost while backups were on, and the backup that it would have taken. */
  readonly worst: { readonly loss: number; readonly after: Point | undefined };
  readonly gaps: readonly LossGap<Point>[];
}

/**
 * Replays a period: how much would a restore have lost at each moment? `objectives` are sorted, and the first applies
 * since `-Infinity`. As for the alarm, a changed objective starts the count again. Before the first backup, a long wait
 * is `unknown` unless a dated objective shows that backups were due: the node may not have existed.
 */
export function measureLoss<Point extends RecoveryPoint>(
  points: readonly Point[],
  objectives: readonly Objective[],
  { from, to }: Period,
): Loss<Point> {
  const sorted = points.toSorted((a, b) => a.sealedAt - b.sealedAt);
  const changes = [...sorted.map(({ sealedAt }) => sealedAt), ...objectives.map(({ since }) => since)];
  const starts = [...new Set([from, ...changes.filter((at) => at > from && at < to)])].toSorted((a, b) => a - b);
  const gaps: LossGap<Point>[] = [];
  const addGap = (gap: LossGap<Point>): void => {
    const last = gaps.at(-1);
    if (last?.kind === gap.kind && last.to === gap.from) gaps[gaps.length - 1] = { ...last, to: gap.to };
    else gaps.push(gap);
  };
  let worst: Loss<Point>['worst'] = { loss: 0, after: undefined };
  let best: Point | undefined;
  let next = 0;
  for (const [index, start] of starts.entries()) {
    const end = starts[index + 1] ?? to;
    for (let point = sorted[next]; point !== undefined && point.sealedAt <= start; point = sorted[++next])
      if (best === undefined || point.dataAt >= best.dataAt) best = point;
    const { since = -Infinity, maxLoss = null } = objectives.findLast((each) => each.since <= start) ?? {};
    const known = Math.max(best?.dataAt ?? -Infinity, since);
    const countedFrom = known === -Infinity ? from : known;
    const part = { from: start, to: end, after: best };
    if (maxLoss === null) addGap({ ...part, kind: 'off' });
    else if (known === -Infinity && end - from > maxLoss) addGap({ ...part, kind: 'unknown' });
    else {
      if (end - countedFrom > worst.loss) worst = { loss: end - countedFrom, after: best };
      if (end - countedFrom > maxLoss)
        addGap({ ...part, from: Math.max(start, countedFrom + maxLoss), kind: 'exceeded' });
    }
  }
  return { worst, gaps };
}
