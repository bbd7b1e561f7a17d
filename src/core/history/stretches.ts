import { RESOURCE_ID_FACT } from '../restore/source-ids.ts';
import type { Manifest } from '../sets/manifest.ts';
import { findPruningWindowHours, type PruningWindows } from '../sets/pruning-windows.ts';
import { getHistoryUnit, getNotedRange, type HistoryUnit, RANGE_NOTE, type Span } from './range.ts';

/** A backup that a vault has not deleted. */
export interface HistoryBackup {
  readonly manifest: Pick<Manifest, 'node' | 'seq' | 'sealedAt' | 'components' | 'facts'>;
  /** `doubtful`: its files are whole, but it has failed a restore test. */
  readonly state: 'good' | 'doubtful' | 'damaged';
  /** Whether every byte of a component was read back lately. */
  readonly isRead: (component: string) => boolean;
}

/** A recovery, failover or undo. Times are in milliseconds since 1970. */
export interface Recovery {
  readonly at: number;
  /** Undefined if it may concern all. */
  readonly component: string | undefined;
  /** The state that the node continued from: a backup, or a time. Undefined if that is not known. */
  readonly from: { readonly seq: number } | { readonly at: number } | undefined;
  readonly undoneAt?: number | undefined;
}

export interface HistoryFacts {
  /** Of one node, in any order. */
  readonly backups: readonly HistoryBackup[];
  readonly recoveries: readonly Recovery[];
  /** `retention.history`, in seconds. Default: all of the history counts. */
  readonly period?: number | 'forever' | undefined;
  readonly pruningWindows?: PruningWindows | undefined;
}

/** One component of one backup. */
export interface Link {
  readonly backup: HistoryBackup;
  readonly seq: number;
  readonly timeMs: number;
  readonly end: bigint | undefined;
  /** Undefined if the backup proves nothing: its bound is missing, or below an earlier one. */
  readonly span: Span | undefined;
  /** For a bound that has fallen: the last backup with a higher one. */
  readonly refutedBy?: number;
  /** Whether the backup is young enough to have transactions of the period. */
  readonly isInPeriod: boolean;
  /** How much history the node kept at the time. */
  readonly windowMs: number | undefined;
}

export type BoundaryCause = 'recovery' | 'identity' | 'migration' | 'rollback' | 'database' | 'synchronizer';

export interface Boundary {
  readonly cause: BoundaryCause;
  /** Up to here, both sides have the same transactions. 0 if positions start again; undefined if it is not known. */
  readonly sharedUpTo: bigint | undefined;
  /** The backups without which a later pass could not find the boundary, or `sharedUpTo`. */
  readonly witnesses: readonly number[];
}

/** Consecutive backups in which a position always means the same transaction. */
export interface Stretch {
  /** What separates it from the stretch before. */
  readonly boundary: Boundary | undefined;
  /** Oldest first. Their ends never fall, and neither do the bounds of their spans. */
  readonly links: readonly Link[];
}

export interface Timeline {
  readonly component: string;
  readonly unit: HistoryUnit;
  /** Oldest first. */
  readonly stretches: readonly Stretch[];
}

/** Splits the backups of each participant and sequencer at the boundaries of its history. */
export function buildTimelines(facts: HistoryFacts): Timeline[] {
  const backups = facts.backups.toSorted((a, b) => a.manifest.seq - b.manifest.seq);
  const inPeriod = new Set(selectBackupsInPeriod(facts));
  const roles = new Map(
    backups.flatMap(({ manifest }) => manifest.components.map(({ component, role }) => [component, role] as const)),
  );
  return [...roles].flatMap(([component, role]) => {
    const unit = getHistoryUnit(role);
    if (unit === undefined) return [];
    const links = backups
      .filter(({ manifest }) => manifest.components.some((each) => each.component === component))
      .map((backup): Link => {
        const { manifest } = backup;
        const { after, to } = getNotedRange(manifest, component);
        const hours = findPruningWindowHours(facts.pruningWindows, manifest.node, manifest);
        return {
          backup,
          seq: manifest.seq,
          timeMs: Date.parse(manifest.sealedAt),
          end: to,
          span: after === undefined || to === undefined ? undefined : { after, to },
          isInPeriod: inPeriod.has(backup),
          windowMs: hours === undefined ? undefined : hours * 3_600_000,
        };
      });
    const recoveries = facts.recoveries.filter((each) => (each.component ?? component) === component);
    return { component, unit, stretches: splitAtBoundaries(component, links, recoveries) };
  });
}

/** Longer than the longest schedule. So much time between two consecutive backups may be a jump of the clock. */
const LONG_PAUSE_MS = 8 * 86_400_000;

const getElapsedMs = (older: HistoryBackup, newer: HistoryBackup): number =>
  Date.parse(newer.manifest.sealedAt) - Date.parse(older.manifest.sealedAt);

export const isLongPause = (older: HistoryBackup, newer: HistoryBackup): boolean =>
  Math.abs(getElapsedMs(older, newer)) > (newer.manifest.seq - older.manifest.seq) * LONG_PAUSE_MS;

/**
 * Newest first. Age is counted back from the newest backup, and without long pauses, so that neither failing backups
 * nor a clock that has jumped end the period.
 */
export function selectBackupsInPeriod({ backups, period = 'forever' }: HistoryFacts): HistoryBackup[] {
  const newestFirst = backups.toSorted((a, b) => b.manifest.seq - a.manifest.seq);
  if (period === 'forever') return newestFirst;
  let ageMs = 0;
  const firstTooOld = newestFirst.findIndex((backup, index) => {
    const newer = newestFirst[index - 1];
    if (newer !== undefined && !isLongPause(backup, newer)) ageMs += getElapsedMs(backup, newer);
    return ageMs > period * 1000;
  });
  return firstTooOld === -1 ? newestFirst : newestFirst.slice(0, firstTooOld);
}

function splitAtBoundaries(component: string, links: readonly Link[], recoveries: readonly Recovery[]): Stretch[] {
  const recoveriesBefore = placeRecoveries(links, recoveries);
  const stretches: { boundary: Boundary | undefined; links: Link[] }[] = [];
  // A backup may lack any of these, so each is compared with the last one that was stated.
  let marks: Marks = {};
  let lastWithEnd: Link | undefined;
  let lastProven: Link | undefined;
  for (const [index, link] of links.entries()) {
    const previous = links[index - 1];
    const own = readMarks(link.backup.manifest, component);
    const recovered = recoveriesBefore.get(link);
    const boundary =
      previous &&
      (recovered === undefined
        ? findUnrecordedBoundary({ marks, link: lastWithEnd ?? previous }, { marks: own, link })
        : toRecoveryBoundary(recovered, links.slice(0, index), link));
    if (previous === undefined || boundary !== undefined) {
      const sides = [lastWithEnd, previous, link].flatMap((each) => each?.seq ?? []);
      stretches.push({
        boundary: boundary && { ...boundary, witnesses: [...boundary.witnesses, ...sides] },
        links: [],
      });
      [lastWithEnd, lastProven] = [undefined, undefined];
    }
    const higher = link.span && lastProven?.span && link.span.after < lastProven.span.after ? lastProven : undefined;
    stretches.at(-1)?.links.push(higher ? { ...link, span: undefined, refutedBy: higher.seq } : link);
    marks = { ...marks, ...own };
    if (link.end !== undefined) lastWithEnd = link;
    if (link.span !== undefined && higher === undefined) lastProven = link;
  }
  return stretches;
}

/** By the first backup after them. After a jump of the clock, several backups may seem to be the first. */
function placeRecoveries(links: readonly Link[], recoveries: readonly Recovery[]): Map<Link, Recovery[]> {
  const placed = new Map<Link, Recovery[]>();
  const pairs = links.slice(1).map((after, index) => ({ before: links[index] ?? after, after }));
  for (const recovery of recoveries) {
    const { at } = recovery;
    const around = pairs.filter(({ before, after }) => before.timeMs <= at && at <= after.timeMs);
    const credible = around.filter(({ before, after }) => !isLongPause(before.backup, after.backup));
    for (const { after } of credible.length > 0 ? credible : around)
      placed.set(after, [...(placed.get(after) ?? []), recovery]);
  }
  return placed;
}

/** The node shares with its past what the oldest of the restored states has. */
function toRecoveryBoundary(recoveries: readonly Recovery[], earlier: readonly Link[], first: Link): Boundary {
  const bases = recoveries
    .filter(({ undoneAt = Infinity }) => undoneAt > first.timeMs)
    .map(({ from }) =>
      earlier.findLast(({ seq, timeMs }) => from && ('seq' in from ? seq <= from.seq : timeMs <= from.at)),
    );
  const ends = bases.flatMap((base) => base?.end ?? []).sort((a, b) => Number(a - b));
  const sharedUpTo = ends.length < bases.length ? undefined : ends[0];
  return { cause: 'recovery', sharedUpTo, witnesses: bases.flatMap((base) => base?.seq ?? []) };
}

type Marks = Partial<Record<Exclude<BoundaryCause, 'recovery' | 'rollback'>, readonly string[]>>;

/** The facts in which a new value is a boundary. */
function readMarks({ facts }: HistoryBackup['manifest'], component: string): Marks {
  const readList = (note: string) => facts[`${component}.${note}`]?.split(' ') ?? [];
  const migrations = Object.keys(facts).filter((name) => name.endsWith('.migrationId'));
  const marks: Required<Marks> = {
    identity: readList('identity'),
    migration: migrations.flatMap((name) => /^\d+$/.exec(facts[name] ?? '')?.[0] ?? []),
    database: readList(RESOURCE_ID_FACT),
    synchronizer: [...readList(RANGE_NOTE.scope), ...readList('synchronizers')],
  };
  return Object.fromEntries(Object.entries(marks).filter(([, values]) => values.length > 0));
}

interface Side {
  readonly marks: Marks;
  readonly link: Link;
}

function findUnrecordedBoundary(before: Side, after: Side): Boundary | undefined {
  const isNew = (cause: keyof Marks) =>
    after.marks[cause]?.some((value) => before.marks[cause]?.includes(value) === false) === true;
  const { end } = before.link;
  const hasFallen = end !== undefined && after.link.end !== undefined && after.link.end < end;
  if (isNew('identity')) return { cause: 'identity', sharedUpTo: 0n, witnesses: [] };
  if (isNew('migration')) return { cause: 'migration', sharedUpTo: hasFallen ? 0n : end, witnesses: [] };
  if (hasFallen) return { cause: 'rollback', sharedUpTo: undefined, witnesses: [] };
  const cause = (['database', 'synchronizer'] as const).find(isNew);
  return cause && { cause, sharedUpTo: end, witnesses: [] };
}

export type ProvenLink = Link & { readonly span: Span };

export const isProven = (link: Link): link is ProvenLink => link.span !== undefined;
export const isProvenAndGood = (link: Link): link is ProvenLink => isProven(link) && link.backup.state === 'good';

/** Where the good backups of a stretch do not connect. `before` and `after` are absent at the stretch's ends. */
export interface Hole {
  readonly before: ProvenLink | undefined;
  readonly after: ProvenLink | undefined;
  /** The backups between them. None of these is both proven and good. */
  readonly inside: readonly Link[];
}

/** The first hole reaches back to position 0, and the last one exists only if backups are inside. */
export function listHoles(links: readonly Link[]): Hole[] {
  const holes: Hole[] = [];
  let before: ProvenLink | undefined;
  let inside: Link[] = [];
  for (const link of links) {
    if (!isProvenAndGood(link)) {
      inside.push(link);
      continue;
    }
    if (link.span.after > (before?.span.to ?? 0n)) holes.push({ before, after: link, inside });
    [before, inside] = [link, []];
  }
  return inside.length === 0 ? holes : [...holes, { before, after: undefined, inside }];
}

/** Whether the node, by its pruning window, still had at the second backup all that followed the first. */
export const isWithinWindow = (older: Link, newer: Link): boolean =>
  newer.timeMs >= older.timeMs && newer.timeMs - older.timeMs <= (newer.windowMs ?? -1);
