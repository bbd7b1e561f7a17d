import { readNotes } from '../sets/notes.ts';
import { isLongPause, type Recovery } from './facts.ts';
import type { Link } from './links.ts';

export type BoundaryCause = 'recovery' | 'identity' | 'migration' | 'rollback' | 'database' | 'synchronizer';

/** An event after which a position may mean another transaction. */
export interface Boundary {
  readonly cause: BoundaryCause;
  /** Up to here, both sides have the same transactions. 0 if positions start again; undefined if it is not known. */
  readonly sharedUpTo: bigint | undefined;
  /** The backups without which a later pass could not find the boundary, or `sharedUpTo`. */
  readonly witnesses: readonly number[];
}

/** Finds the boundaries among a component's backups, which are oldest first. The key is the first backup after each. */
export function findBoundaries(links: readonly Link[], recoveries: readonly Recovery[]): Map<Link, Boundary> {
  const boundaries = new Map<Link, Boundary>();
  const recoveriesBefore = placeRecoveries(links, recoveries);
  // A backup may lack any mark, or its end. So each is compared with the last one that was stated.
  let statedMarks: Marks = {};
  let lastWithEnd: Link | undefined;
  for (const [index, link] of links.entries()) {
    const previous = links[index - 1];
    const marks = readMarks(link);
    const recovered = recoveriesBefore.get(link);
    const boundary = recovered
      ? toRecoveryBoundary(recovered, links.slice(0, index), link)
      : findUnrecordedBoundary(
          { marks: statedMarks, end: lastWithEnd?.notes.historyEnd },
          { marks, end: link.notes.historyEnd },
        );
    if (previous !== undefined && boundary !== undefined) {
      const sides = [lastWithEnd ?? previous, previous, link].map(({ seq }) => seq);
      boundaries.set(link, { ...boundary, witnesses: [...boundary.witnesses, ...sides] });
      lastWithEnd = undefined;
    }
    statedMarks = { ...statedMarks, ...marks };
    if (link.notes.historyEnd !== undefined) lastWithEnd = link;
  }
  return boundaries;
}

/** By the first backup after them. After a jump of the clock, several backups may seem to be the first. */
function placeRecoveries(links: readonly Link[], recoveries: readonly Recovery[]): Map<Link, Recovery[]> {
  const placed = new Map<Link, Recovery[]>();
  const pairs = links.slice(1).map((after, index) => ({ before: links[index] ?? after, after }));
  for (const recovery of recoveries) {
    const around = pairs.filter(({ before, after }) => before.timeMs <= recovery.at && recovery.at <= after.timeMs);
    const credible = around.filter(({ before, after }) => !isLongPause(before.backup, after.backup));
    for (const { after } of credible.length > 0 ? credible : around)
      placed.set(after, [...(placed.get(after) ?? []), recovery]);
  }
  return placed;
}

/** The node shares with its past what the oldest of the restored states has. */
function toRecoveryBoundary(recoveries: readonly Recovery[], earlier: readonly Link[], first: Link): Boundary {
  const inEffect = recoveries.filter(({ undoneAt = Infinity }) => undoneAt > first.timeMs);
  const restored = inEffect.map(({ from }) => findRestoredLink(from, earlier));
  const ends = restored.flatMap((link) => link?.notes.historyEnd ?? []).sort((a, b) => Number(a - b));
  const areAllKnown = ends.length === restored.length;
  const witnesses = restored.flatMap((link) => link?.seq ?? []);
  return { cause: 'recovery', sharedUpTo: areAllKnown ? ends[0] : undefined, witnesses };
}

/** The newest backup that is not newer than the restored state. */
function findRestoredLink(from: Recovery['from'], links: readonly Link[]): Link | undefined {
  if (from === undefined) return undefined;
  return links.findLast(({ seq, timeMs }) => ('seq' in from ? seq <= from.seq : timeMs <= from.at));
}

/** The notes in which a new value is a boundary. A mark without a value is left out. */
type Marks = Partial<Record<Exclude<BoundaryCause, 'recovery' | 'rollback'>, readonly string[]>>;

function readMarks({ notes, backup: { manifest } }: Link): Marks {
  const split = (list: string | undefined) => list?.split(' ') ?? [];
  const marks: Required<Marks> = {
    identity: split(notes.identity),
    // A validator's app notes the migration of its participant.
    migration: manifest.components.flatMap(({ component }) => readNotes(manifest, component).migrationId ?? []),
    database: split(notes.resourceId),
    synchronizer: [...split(notes.historyScope), ...split(notes.synchronizers)],
  };
  return Object.fromEntries(Object.entries(marks).filter(([, values]) => values.length > 0));
}

interface Side {
  readonly marks: Marks;
  readonly end: bigint | undefined;
}

function findUnrecordedBoundary(before: Side, after: Side): Boundary | undefined {
  const hasNewValue = (mark: keyof Marks) => {
    const known = before.marks[mark];
    return known !== undefined && (after.marks[mark] ?? []).some((value) => !known.includes(value));
  };
  const hasEndFallen = before.end !== undefined && after.end !== undefined && after.end < before.end;
  if (hasNewValue('identity')) return { cause: 'identity', sharedUpTo: 0n, witnesses: [] };
  if (hasNewValue('migration'))
    return { cause: 'migration', sharedUpTo: hasEndFallen ? 0n : before.end, witnesses: [] };
  if (hasEndFallen) return { cause: 'rollback', sharedUpTo: undefined, witnesses: [] };
  if (hasNewValue('database')) return { cause: 'database', sharedUpTo: before.end, witnesses: [] };
  if (hasNewValue('synchronizer')) return { cause: 'synchronizer', sharedUpTo: before.end, witnesses: [] };
  return undefined;
}
