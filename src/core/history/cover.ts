import { formatSetId } from '../names.ts';
import { BOUNDARY_WORDS, formatSpan } from './describe.ts';
import { mergeSpans, subtractSpans } from './range.ts';
import {
  buildTimelines,
  type HistoryFacts,
  type Hole,
  isLongPause,
  isProven,
  isProvenAndGood,
  isWithinWindow,
  type Link,
  listHoles,
  type ProvenLink,
  type Stretch,
  selectBackupsInPeriod,
  type Timeline,
} from './stretches.ts';

/** What `retention.history` adds to a policy. All numbers are those of backups. */
export interface HistoryCover {
  /** The backups to keep, with the reasons. */
  readonly kept: ReadonlyMap<number, readonly string[]>;
  /** Further backups to keep, because one that would replace them was not read back. */
  readonly waiting: ReadonlyMap<number, string>;
  /** For each backup that the history does not need: the kept ones that have its range. */
  readonly replacements: ReadonlyMap<number, readonly number[]>;
  /** The backups of the period whose ranges are all known. Ranges decide about these, instead of the gap rule. */
  readonly proven: ReadonlySet<number>;
}

/** Begins the reason of a backup that is waiting. */
export const WAITING_FOR = 'history: until the read-back of';

type Keep = (seq: number, reason: string) => void;

/** Chooses the fewest good backups that have all transactions of the period, for each participant and sequencer. */
export function chooseHistoryCover(facts: HistoryFacts): HistoryCover {
  const kept = new Map<number, string[]>();
  const keep: Keep = (seq, reason) => kept.set(seq, [...new Set(kept.get(seq)).add(`history: ${reason}`)]);
  const waiting = new Map<number, string>();
  const replacements = new Map<number, number[]>();
  const timelines = buildTimelines(facts);
  for (const timeline of timelines) {
    for (const [index, stretch] of timeline.stretches.entries()) {
      const links = stretch.links.filter(({ isInPeriod }) => isInPeriod);
      keepWitnesses(stretch, timeline.stretches[index - 1]?.links.at(-1), keep);
      const chain = keepChain(links, timeline, keep);
      for (const { link, by, unread } of listReplacements(links, chain, timeline.component)) {
        replacements.set(link.seq, [...(replacements.get(link.seq) ?? []), ...by]);
        const id = unread && formatSetId(link.backup.manifest.node, unread.seq);
        if (id !== undefined) waiting.set(link.seq, `${WAITING_FOR} ${id}`);
      }
    }
  }
  if (timelines.length > 0 && facts.period !== 'forever') keepLongPauses(facts, keep);
  const links = timelines.flatMap(({ stretches }) => stretches.flatMap((stretch) => stretch.links));
  const proven = [...Map.groupBy(links, ({ seq }) => seq)].flatMap(([seq, own]) =>
    own.every((link) => link.isInPeriod && isProven(link)) ? seq : [],
  );
  return { kept, waiting, replacements, proven: new Set(proven) };
}

/** Each pass sees only the backups that the one before has kept, and must reach the same conclusions. */
function keepWitnesses({ boundary, links }: Stretch, previous: Link | undefined, keep: Keep): void {
  if (boundary !== undefined && previous?.isInPeriod === true) {
    const event = BOUNDARY_WORDS[boundary.cause];
    for (const seq of boundary.witnesses)
      keep(seq, `${seq > previous.seq ? 'the first after' : 'from before'} ${event}`);
  }
  // A bound may have fallen because the node went back, although its end has caught up since.
  for (const [index, { seq, refutedBy, isInPeriod }] of links.entries()) {
    if (refutedBy === undefined || !isInPeriod || links[index - 1]?.refutedBy === refutedBy) continue;
    keep(refutedBy, 'the last before the pruning bound fell');
    keep(seq, 'its pruning bound is below an earlier one');
  }
}

function keepLongPauses(facts: HistoryFacts, keep: Keep): void {
  const newestFirst = selectBackupsInPeriod(facts);
  for (const [index, newer] of newestFirst.entries()) {
    const older = newestFirst[index + 1];
    if (older === undefined || !isLongPause(older, newer)) continue;
    for (const { manifest } of [older, newer]) keep(manifest.seq, 'marks a long pause, in case a clock was wrong');
  }
}

/** Keeps the backups that connect a stretch, and returns the good ones among them, oldest first. */
function keepChain(links: readonly Link[], { component, unit }: Timeline, keep: Keep): Link[] {
  const fewest = pickFewest(links.filter(isProvenAndGood));
  const covered = mergeSpans(fewest.map(({ span }) => span));
  // A backup that has failed a test connects nothing, but may still be the only one with its transactions.
  const doubtful = pickFewest(links.filter(isProven).filter(({ backup }) => backup.state !== 'damaged')).filter(
    ({ span }) => subtractSpans(span, covered).length > 0,
  );
  for (const { seq, span } of [...fewest, ...doubtful]) keep(seq, `${formatSpan(span, unit)} of ${component}`);
  const bridges = listHoles(links).flatMap(bridgeByTime);
  for (const { seq, windowMs } of bridges)
    keep(seq, `the range of ${component} is not known${windowMs === undefined ? ', nor is `pruningWindow`' : ''}`);
  return [...fewest, ...bridges].sort((a, b) => a.seq - b.seq);
}

/** From each chosen backup, jumps to the newest one that still connects. No smaller set has the same positions. */
function pickFewest(links: readonly ProvenLink[]): ProvenLink[] {
  const picked: ProvenLink[] = [];
  // The highest bound with which a backup can take the place of the last chosen one.
  let limit = -1n;
  for (const link of links) {
    const last = picked.at(-1);
    if (link.span.after <= limit) picked.pop();
    else limit = last !== undefined && last.span.to > link.span.after ? last.span.to : link.span.after;
    picked.push(link);
  }
  return picked;
}

/** Where ranges are not known, leaves at most the pruning window between two backups. Without a window, keeps all. */
function bridgeByTime({ before, after, inside }: Hole): Link[] {
  const unproven = inside.filter((link) => !isProven(link) && link.backup.state !== 'damaged');
  const good = unproven.filter(({ backup }) => backup.state === 'good');
  const pick = (links: readonly Link[]) => {
    let last: Link | undefined = before;
    return links.filter((link, index) => {
      const next = links[index + 1] ?? after;
      if (last !== undefined && next !== undefined && isWithinWindow(last, next)) return false;
      last = link;
      return true;
    });
  };
  return [...new Set([...pick(good), ...pick(unproven)])];
}

/**
 * For each backup outside the chain: its neighbours in the chain, which have its range. `unread` is one of them that
 * was not read back, unless other backups that were read back have the range too.
 */
function* listReplacements(links: readonly Link[], chain: readonly Link[], component: string) {
  const isRead = ({ backup }: Link) => backup.isRead(component);
  const fewestRead: readonly Link[] = pickFewest(links.filter(isProvenAndGood).filter(isRead));
  const read = mergeSpans(fewestRead.flatMap(({ span }) => span ?? []));
  let passed = 0;
  for (const link of links) {
    const older = chain[passed - 1];
    const newer = chain[passed];
    if (link === newer) passed += 1;
    if (link === newer || link.backup.state === 'damaged') continue;
    const { span } = link;
    const isInNewer = newer?.span !== undefined && newer.span.after <= (span?.after ?? 0n);
    const by = [newer, isInNewer ? undefined : older].flatMap((each) => each ?? []);
    const isSpare = span !== undefined && !fewestRead.includes(link) && subtractSpans(span, read).length === 0;
    yield { link, by: by.map(({ seq }) => seq), unread: isSpare ? undefined : by.find((each) => !isRead(each)) };
  }
}
