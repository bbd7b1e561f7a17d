import { formatSetId, parseSetSeq } from '#core/names.ts';
import { describeDamage } from '#core/restore/objections.ts';
import type { ComparedPeriod } from '#core/restore/reliance.ts';
import type { Backup } from '#vault/sets/catalogue.ts';
import { createBreakFinder } from '#vault/sets/position-breaks.ts';
import type { StoredSets } from '#vault/sets/status.ts';

/** The backups of a node that a plan has read. Each method resolves to whether it has read more. */
export interface BackupWindow {
  /** Oldest first. */
  list(): readonly Backup[];
  /** Reads these backups, even if they expired long ago. */
  include(seqs: readonly number[]): Promise<boolean>;
  /** Reads some of those that a plan would prefer to this backup. Without one, some of the rest. */
  readPreferred(set: string | undefined): Promise<boolean>;
  /** Reads some of those that could show a fall of the node's positions in this period. */
  readPeriod(period: ComparedPeriod): Promise<boolean>;
}

export interface WindowSource {
  readonly node: string;
  readonly sets: StoredSets;
  read(seqs: readonly number[]): Promise<Backup[]>;
}

export interface WindowOptions {
  /** The only backup that the plan may choose. */
  readonly named?: string | undefined;
  /** The plan prefers the newest backup that was sealed until then. */
  readonly until?: Date | undefined;
  /** Also reads the backups around each break in the node's positions, by which plans compare nodes. */
  readonly withBreaks?: boolean;
}

/** Enough for a damaged backup, and for a reader that goes back to before its source's backup, in one round trip. */
const FIRST_BATCH = 4;

/** Reads a node's newest backups, and those around the one that the options ask for. */
export async function openBackupWindow(source: WindowSource, options: WindowOptions): Promise<BackupWindow> {
  const { node, sets } = source;
  const read = new Map<number, Backup | undefined>();
  const listRead = (): Backup[] => [...read.values()].flatMap((each) => each ?? []).sort((a, b) => a.seq - b.seq);
  const listUnread = (): number[] => sets.seqs.filter((seq) => !read.has(seq));
  const findBreaks = createBreakFinder(sets.vault, node);

  const include = async (seqs: readonly number[]): Promise<boolean> => {
    const wanted = [...new Set(seqs)].filter((seq) => !read.has(seq));
    if (wanted.length === 0) return false;

    const backups = await source.read(wanted);
    // An accepted gap has a number, but no backup.
    for (const seq of wanted) read.set(seq, undefined);
    for (const backup of backups) read.set(backup.seq, backup);

    if (options.withBreaks === true) await include(await listBreaks());
    return true;
  };

  const listBreaks = async (): Promise<number[]> => {
    const breaks: number[] = [...(sets.summary?.breaks ?? [])];
    let before = sets.summary?.seq ?? 1;
    for (const { seq } of listRead()) {
      if (seq > before + 1 || (seq > before && !read.has(before))) breaks.push(...(await findBreaks(before, seq)));
      before = Math.max(before, seq);
    }
    return breaks;
  };

  // Doubling bounds the number of choices, and reads at most twice what is needed.
  const includeNewestOf = (seqs: readonly number[]) => include(seqs.slice(-Math.max(FIRST_BATCH, read.size)));

  await includeNewestOf(sets.seqs);
  const last = await findLastEligible(sets, options);
  if (options.named !== undefined) await include([last]);
  else await include(selectNeighbors(sets.seqs, last));

  return {
    include,
    list: () => markSkipped(node, listRead(), listUnread(), last),
    async readPreferred(set) {
      if (options.named !== undefined) return false;

      const chosen = set === undefined ? 0 : parseSetSeq(set);
      // Only a wrong clock, or the lack of any earlier backup, makes a plan choose one after the last.
      if (chosen > last) return includeNewestOf(listUnread());
      return includeNewestOf(listUnread().filter((seq) => seq > chosen && seq <= last));
    },
    async readPeriod(period) {
      // The summary names every break up to its own backup.
      const unknown = listUnread().filter((seq) => seq > (sets.summary?.seq ?? 0));
      const within = selectWithinPeriod(unknown, listRead(), period);

      // A moment long ago needs only the backups on its two sides.
      if (period.from === period.to && within.length > FIRST_BATCH) {
        const before = await sets.findLastSealedUntil(new Date(period.to));
        const after = within.findIndex((seq) => seq > (before ?? Number.POSITIVE_INFINITY));
        if (after >= 0 && (await include(within.slice(Math.max(0, after - 1), after + 1)))) return true;
      }
      return includeNewestOf(within);
    },
  };
}

/** The highest number that a plan may choose, or infinity. */
async function findLastEligible(sets: StoredSets, { named, until }: WindowOptions): Promise<number> {
  if (named !== undefined) return parseSetSeq(named);
  if (until === undefined) return Number.POSITIVE_INFINITY;
  return (await sets.findLastSealedUntil(until)) ?? Number.POSITIVE_INFINITY;
}

/** The backups after `last` show whether its time is the only one at which the log passes the wanted time. */
const selectNeighbors = (seqs: readonly number[], last: number): number[] => [
  ...seqs.filter((seq) => seq <= last).slice(-FIRST_BATCH),
  ...seqs.filter((seq) => seq > last).slice(0, FIRST_BATCH / 2),
];

/** Those of the numbers whose backups may be from this period, judging by the undamaged ones around them. */
function selectWithinPeriod(seqs: readonly number[], read: readonly Backup[], { from, to }: ComparedPeriod): number[] {
  const undamaged = read.filter((backup) => describeDamage(backup) === undefined);
  const lastBefore = undamaged.findLast(({ sealedAt }) => Date.parse(sealedAt) <= from)?.seq ?? 0;
  const firstAfter = undamaged.find(({ seq, takenAt }) => seq > lastBefore && Date.parse(takenAt) >= to)?.seq;

  return seqs.filter((seq) => seq > lastBefore && seq < (firstAfter ?? Number.POSITIVE_INFINITY));
}

/** Lets a plan say that it passes over the unread backups after `last` too. */
function markSkipped(node: string, read: readonly Backup[], unread: readonly number[], last: number): Backup[] {
  const skipped = unread.filter((seq) => seq > last);

  return read.map((backup, index) => {
    const before = read[index - 1]?.seq ?? 0;
    const oldest = skipped.find((seq) => seq > before);
    return oldest === undefined || oldest > backup.seq ? backup : { ...backup, unreadFrom: formatSetId(node, oldest) };
  });
}
