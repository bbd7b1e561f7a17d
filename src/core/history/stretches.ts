import { explainUnchecked, getIfChecked } from '../restore/faults.ts';
import { readNotes } from '../sets/notes.ts';
import { findPruningWindowHours } from '../sets/pruning-windows.ts';
import { type Boundary, findBoundaries } from './boundaries.ts';
import { type HistoryBackup, type HistoryFacts, selectBackupsInPeriod } from './facts.ts';
import { isProven, type Link, type ProvenLink } from './links.ts';
import { getHistoryUnit, type HistoryUnit } from './range.ts';

/** Consecutive backups in which a position always means the same transaction. */
export interface Stretch {
  /** What separates it from the stretch before. */
  readonly boundary: Boundary | undefined;
  /** Oldest first. Their ends never fall, and neither do the bounds of their spans. */
  readonly links: readonly Link[];
}

/** The backups of one participant or sequencer. */
export interface Timeline {
  readonly component: string;
  readonly unit: HistoryUnit;
  /** Oldest first. */
  readonly stretches: readonly Stretch[];
}

/** What the cover, the gaps and the losses are computed from. */
export interface History extends HistoryFacts {
  readonly timelines: readonly Timeline[];
}

export const listLinks = ({ stretches }: Timeline): Link[] => stretches.flatMap(({ links }) => links);

/** Splits the backups of each participant and sequencer at the boundaries of its history. */
export function buildHistory(facts: HistoryFacts): History {
  const backups = facts.backups.toSorted((a, b) => a.manifest.seq - b.manifest.seq);
  const inPeriod = new Set(selectBackupsInPeriod(facts));
  const parts = backups.flatMap(({ manifest }) => manifest.components);
  const timelines: Timeline[] = [];
  for (const [component, role] of new Map(parts.map((part) => [part.component, part.role]))) {
    const unit = getHistoryUnit(role);
    if (unit === undefined) continue;
    const links = backups
      .filter(({ manifest }) => manifest.components.some((part) => part.component === component))
      .map((backup) => toLink(facts, backup, component, inPeriod.has(backup)));
    const recoveries = facts.recoveries.filter((each) => (each.component ?? component) === component);
    timelines.push({ component, unit, stretches: splitIntoStretches(links, findBoundaries(links, recoveries)) });
  }
  return { ...facts, timelines };
}

function toLink({ pruningWindows }: HistoryFacts, backup: HistoryBackup, component: string, isInPeriod: boolean): Link {
  const { manifest } = backup;
  const notes = readNotes(manifest, component);
  const { prunedUpTo: after, historyEnd: to } = notes;
  const state = backup.getState(component);
  const windowHours = findPruningWindowHours(pruningWindows, manifest.node, manifest);
  return {
    backup,
    seq: manifest.seq,
    timeMs: Date.parse(manifest.sealedAt),
    notes,
    state: getIfChecked(state) ?? 'doubtful',
    notChecked: explainUnchecked(state),
    span: after === undefined || to === undefined ? undefined : { after, to },
    isInPeriod,
    windowMs: windowHours === undefined ? undefined : windowHours * 3_600_000,
  };
}

function splitIntoStretches(links: readonly Link[], boundaries: ReadonlyMap<Link, Boundary>): Stretch[] {
  const stretches: Stretch[] = [];
  let current: Link[] = [];
  for (const link of links) {
    const boundary = boundaries.get(link);
    if (boundary !== undefined || stretches.length === 0) {
      current = [];
      stretches.push({ boundary, links: current });
    }
    const lastProven = isProven(link) ? current.findLast(isProven) : undefined;
    current.push(lastProven && isProven(link) ? limitFallenBound(link, lastProven) : link);
  }
  return stretches;
}

/**
 * Pruning cannot be undone, so a backup whose bound has fallen proves nothing. The exception is an earlier bound that
 * counted internal pruning. The backup then proves what follows that bound.
 */
function limitFallenBound(link: ProvenLink, earlier: ProvenLink): Link {
  const bound = earlier.span.after;
  if (link.span.after >= bound) return link;
  const { prunedUpTo = 0n, internallyPrunedUpTo: earlierInternal = 0n } = earlier.notes;
  const ignoredInternalPruning = earlierInternal > prunedUpTo;
  const hasGoneBack = ignoredInternalPruning && link.span.after < prunedUpTo;
  const isExplained = !hasGoneBack && (link.notes.internallyPrunedUpTo ?? 0n) >= bound;
  if (!isExplained) return { ...link, span: undefined, fellBelow: earlier.seq };
  return { ...link, span: { after: bound, to: link.span.to }, fellBelow: earlier.fellBelow ?? earlier.seq };
}
