import { formatSetId } from '../names.ts';
import { formatSpan } from './describe.ts';
import { type HistoryUnit, mergeSpans, type Span, subtractSpans } from './range.ts';
import {
  buildTimelines,
  type HistoryFacts,
  type Hole,
  isProven,
  isProvenAndGood,
  isWithinWindow,
  type Link,
  listHoles,
  type Stretch,
  type Timeline,
} from './stretches.ts';

/** Positions that no good backup is known to have. A limit that is not known is undefined. */
export interface HistoryGap {
  readonly component: string;
  /** `start`: pruned before the oldest backup. `unproven`: a backup may have them, but does not say so. */
  readonly cause: 'start' | 'pruned' | 'damaged' | 'unproven';
  readonly after: bigint | undefined;
  readonly to: bigint | undefined;
  /** Whether it breaks `retention.history`. A gap from before the first backup, or before the period, does not. */
  readonly counts: boolean;
  readonly text: string;
}

export interface AssessedStretch extends Stretch {
  /** What its good backups have, ascending. */
  readonly spans: readonly Span[];
  readonly gaps: readonly HistoryGap[];
}

export interface AssessedTimeline extends Timeline {
  readonly stretches: readonly AssessedStretch[];
}

/** Finds which part of its history the backups of each participant and sequencer have, and which they lack. */
export const assessHistory = (facts: HistoryFacts): AssessedTimeline[] =>
  buildTimelines(facts).map((timeline) => ({
    ...timeline,
    stretches: timeline.stretches.map((stretch, index, all) => {
      const place = { timeline, stretch, previous: all[index - 1]?.links.at(-1), isLast: index === all.length - 1 };
      return {
        ...stretch,
        spans: mergeGoodSpans(stretch.links),
        gaps: listHoles(stretch.links).flatMap((hole) => listGapsOfHole(hole, place)),
      };
    }),
  }));

/** The gaps that count. Without a period, nobody has asked for a proof, so only those that are certain. */
export const listHistoryGaps = (facts: HistoryFacts): HistoryGap[] =>
  assessHistory(facts)
    .flatMap(({ stretches }) => stretches.flatMap(({ gaps }) => gaps))
    .filter(({ counts, cause }) => counts && (cause !== 'unproven' || facts.period !== undefined));

const mergeGoodSpans = (links: readonly Link[]): Span[] =>
  mergeSpans(links.filter(isProvenAndGood).map(({ span }) => span));

interface Place {
  readonly timeline: Timeline;
  readonly stretch: Stretch;
  /** The last backup of the stretch before. */
  readonly previous: Link | undefined;
  readonly isLast: boolean;
}

function listGapsOfHole(hole: Hole, place: Place): HistoryGap[] {
  const { before, after, inside } = hole;
  const { timeline, stretch, previous, isLast } = place;
  const first = inside[0] ?? after;
  const isBeginning = before === undefined && previous === undefined;
  const counts = (before ?? previous ?? first)?.isInPeriod === true;
  const toGap = (cause: HistoryGap['cause'], limits: Pick<HistoryGap, 'after' | 'to'>, isCounted = counts) => {
    const text = `${formatSpan(limits, timeline.unit)} of ${timeline.component} ${explainGap(cause, hole)}`;
    return { component: timeline.component, cause, ...limits, counts: isCounted, text };
  };

  let from = before?.span.to ?? (isBeginning ? 0n : stretch.boundary?.sharedUpTo);
  // Wherever the node went back to, it cannot have pruned anything new within its window.
  if (from === undefined && previous && first && isWithinWindow(previous, first)) from = first.span?.after;
  const last = inside.at(-1);
  if (!inside.every(isProven)) {
    const to = after?.span.after ?? last?.end;
    if (from !== undefined && to !== undefined && to <= from) return [];
    // Backups that state no range, before the first one that does, are as good as none.
    const isBeforeFirst = isBeginning && after !== undefined;
    const isStillOnNode = isLast && !after && before && last && isWithinWindow(before, last);
    return [toGap('unproven', { after: from, to }, !isBeforeFirst && !isStillOnNode && last?.isInPeriod === true)];
  }

  const unusable = mergeSpans(inside.flatMap(({ span }) => span ?? []));
  const lowest = first?.span?.after ?? 0n;
  // The running node still has what follows its newest bound.
  const to = after?.span.after ?? (isLast ? last?.span?.after : last?.span?.to) ?? 0n;
  const missing = { after: from ?? lowest, to };
  const neverHeld = subtractSpans(missing, unusable);
  const isDamageCounted = inside.some(({ isInPeriod }) => isInPeriod);
  const known = [
    ...neverHeld.map((span) =>
      isBeginning && span.after === 0n ? toGap('start', span, false) : toGap('pruned', span),
    ),
    ...subtractSpans(missing, neverHeld).map((span) => toGap('damaged', span, isDamageCounted)),
  ].sort((a, b) => Number((a.after ?? 0n) - (b.after ?? 0n)));
  return from === undefined && lowest > 0n ? [toGap('unproven', { after: undefined, to: lowest }), ...known] : known;
}

function explainGap(cause: HistoryGap['cause'], { inside }: Hole): string {
  const formatIds = (links: readonly Link[]) =>
    [...new Set([links[0], links.at(-1)])]
      .flatMap((link) => (link ? formatSetId(link.backup.manifest.node, link.seq) : []))
      .join(' to ');
  const unproven = inside.filter((link) => !isProven(link));
  switch (cause) {
    case 'start':
      return 'were pruned before the oldest backup';
    case 'pruned':
      return 'were pruned, and are in no backup';
    case 'damaged':
      return `are only in backups that are damaged or have failed a test: ${formatIds(inside)}`;
    case 'unproven':
      return unproven.length > 0
        ? `may be in no backup: the pruning bound of ${formatIds(unproven)} is not known`
        : 'may be in no backup: it is not known to which state the node went back';
  }
}

/** Says which pruned positions will be in no backup once the backups with these numbers have expired. */
export function describeLosses(facts: HistoryFacts, expiring: ReadonlySet<number>): string[] {
  return buildTimelines(facts).flatMap(({ component, unit, stretches }) =>
    groupByNumbering(stretches).flatMap((links) => {
      const pruned = links.reduce((max, { span }) => (span && span.after > max ? span.after : max), 0n);
      const staying = mergeGoodSpans(links.filter(({ seq }) => !expiring.has(seq)));
      const lost = mergeGoodSpans(links).flatMap(({ after, to }) =>
        subtractSpans({ after, to: to < pruned ? to : pruned }, staying),
      );
      return lost.length === 0 ? [] : `${formatSpans(lost, unit)} of ${component}`;
    }),
  );
}

/** Joins the stretches between which positions do not start again. */
function groupByNumbering(stretches: readonly Stretch[]): Link[][] {
  const groups: Link[][] = [];
  for (const { boundary, links } of stretches) {
    if (boundary === undefined || boundary.sharedUpTo === 0n) groups.push([]);
    groups.push([...(groups.pop() ?? []), ...links]);
  }
  return groups;
}

const MAX_SPANS_NAMED = 3;

function formatSpans(spans: readonly Span[], unit: HistoryUnit): string {
  const named = spans.slice(0, MAX_SPANS_NAMED).map((span) => formatSpan(span, unit));
  const more = spans.length - named.length;
  return `${named.join(', ')}${more > 0 ? ` and ${more} more ranges` : ''}`;
}
