import { getRecipients } from '../sets/recipients.ts';
import { isLongPause, selectBackupsInPeriod } from './facts.ts';
import {
  formatLinkId,
  type Hole,
  isProven,
  isProvenAndGood,
  isWithinWindow,
  type Link,
  listHoles,
  mergeGoodSpans,
  type ProvenLink,
} from './links.ts';
import { subtractSpans } from './range.ts';
import type { HistoryReason } from './reasons.ts';
import { type History, listLinks, type Stretch, type Timeline } from './stretches.ts';

/** What `retention.history` adds to a policy. All numbers are those of backups. */
export interface HistoryCover {
  /** The backups to keep, with the reasons. */
  readonly kept: ReadonlyMap<number, readonly HistoryReason[]>;
  /** Further backups to keep, because one that would replace them was not read back. */
  readonly waiting: ReadonlyMap<number, HistoryReason>;
  /** For each backup that the history does not need: the kept ones that have its range. */
  readonly replacements: ReadonlyMap<number, readonly number[]>;
  /** The backups of the period whose ranges are all known. Ranges decide about these, instead of the gap rule. */
  readonly proven: ReadonlySet<number>;
}

type Keep = (seq: number, reason: HistoryReason) => void;

const isReliable = (link: Link): link is ProvenLink => isProvenAndGood(link) && link.backup.hasDefect !== true;

/** Chooses the fewest good backups that have all transactions of the period, for each participant and sequencer. */
export function chooseHistoryCover(history: History, hasAcceptedGap = false): HistoryCover {
  const { timelines, period } = history;
  const kept = new Map<number, HistoryReason[]>();
  const keep: Keep = (seq, reason) => {
    const others = (kept.get(seq) ?? []).filter((each) => JSON.stringify(each) !== JSON.stringify(reason));
    kept.set(seq, [...others, reason]);
  };
  const waiting = new Map<number, HistoryReason>();
  const replacements = new Map<number, number[]>();
  for (const timeline of timelines) {
    for (const [index, stretch] of timeline.stretches.entries()) {
      const links = stretch.links.filter(({ isInPeriod }) => isInPeriod);
      keepWitnesses(stretch, timeline.stretches[index - 1]?.links.at(-1), keep);
      const chain = keepChain(links, timeline, keep);
      for (const { link, by, unread } of listReplacements(links, chain, timeline.component)) {
        replacements.set(link.seq, [...(replacements.get(link.seq) ?? []), ...by]);
        if (unread) waiting.set(link.seq, { code: 'history-unread', backup: formatLinkId(unread) });
      }
    }
  }
  if (timelines.length > 0 && period !== 'forever') keepLongPauses(history, hasAcceptedGap, keep);
  const linksBySeq = Map.groupBy(timelines.flatMap(listLinks), ({ seq }) => seq);
  const proven = [...linksBySeq].filter(([, links]) => links.every((link) => link.isInPeriod && isProven(link)));
  return { kept, waiting, replacements, proven: new Set(proven.map(([seq]) => seq)) };
}

/** The damaged backups with a whole component that has positions which no intact backup has, and their ranges. */
export function listOnlyCopies(history: History): Map<number, HistoryReason[]> {
  const { kept } = chooseHistoryCover(history);
  const damaged = history.backups.filter(({ hasDefect }) => hasDefect).map(({ manifest }) => manifest.seq);
  const listRanges = (seq: number) => (kept.get(seq) ?? []).filter(({ code }) => code === 'history-range');
  return new Map(damaged.filter((seq) => listRanges(seq).length > 0).map((seq) => [seq, listRanges(seq)]));
}

/** Each pass sees only the backups that the one before has kept, and must reach the same conclusions. */
function keepWitnesses({ boundary, links }: Stretch, previous: Link | undefined, keep: Keep): void {
  if (boundary !== undefined && previous?.isInPeriod === true) {
    for (const seq of boundary.witnesses)
      keep(seq, { code: 'history-boundary', side: seq > previous.seq ? 'after' : 'before', cause: boundary.cause });
  }
  // A bound may have fallen because the node went back, although its end has caught up since.
  for (const [index, { seq, fellBelow, isInPeriod }] of links.entries()) {
    if (fellBelow === undefined || !isInPeriod || links[index - 1]?.fellBelow === fellBelow) continue;
    keep(fellBelow, { code: 'history-bound-fell', side: 'before' });
    keep(seq, { code: 'history-bound-fell', side: 'after' });
  }
}

function keepLongPauses(history: History, hasAcceptedGap: boolean, keep: Keep): void {
  const newestFirst = selectBackupsInPeriod(history);
  for (const [index, newer] of newestFirst.entries()) {
    const older = newestFirst[index + 1];
    if (older === undefined || !isLongPause(older, newer)) continue;
    for (const { manifest } of [older, newer]) keep(manifest.seq, { code: 'history-long-pause' });
  }
  // The newest backup before the period ends it. Without that one, an earlier pause would extend the period again.
  const oldest = newestFirst.at(-1);
  const [end, ...earlier] = selectBackupsInPeriod({ ...history, period: 'forever' }).slice(newestFirst.length);
  if (oldest === undefined || end === undefined) return;

  const mayFollowPause = hasAcceptedGap || earlier.some((each) => isLongPause(each, oldest));
  if (mayFollowPause) keep(end.manifest.seq, { code: 'history-long-pause' });
}

/** Keeps the backups that connect a stretch, and returns the good ones among them, oldest first. */
function keepChain(links: readonly Link[], { component, unit }: Timeline, keep: Keep): Link[] {
  const fewest = pickFewestForEachKey(links.filter(isReliable));
  const covered = mergeGoodSpans(fewest);
  // A doubtful or partly damaged backup replaces none, but may still be the only one with its transactions.
  const undamaged = links.filter(isProven).filter(({ state }) => state !== 'damaged');
  const doubtful = pickFewest(undamaged).filter(({ span }) => subtractSpans(span, covered).length > 0);
  for (const { seq, span } of [...fewest, ...doubtful])
    keep(seq, { code: 'history-range', component, unit, after: String(span.after), to: String(span.to) });
  const bridges = listHoles(links).flatMap(bridgeByTime);
  for (const { seq, windowMs } of bridges)
    keep(seq, { code: 'history-range-unknown', component, hasWindow: windowMs !== undefined });
  return [...fewest, ...bridges].sort((a, b) => a.seq - b.seq);
}

/** A backup that nobody has opened replaces only those with the same recipients. So each set of them gets a cover. */
function pickFewestForEachKey(links: readonly ProvenLink[]): ProvenLink[] {
  const recipients = new Map(links.map((link) => [link, getRecipients(link.backup.manifest)]));
  const covers = [...new Set(recipients.values())].flatMap((own) =>
    pickFewest(links.filter((link) => link.backup.isOpened === true || recipients.get(link) === own)),
  );
  return [...new Set([...pickFewest(links), ...covers])];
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
  const unproven = inside.filter((link) => !isProven(link) && link.state !== 'damaged');
  const good = unproven.filter(({ state }) => state === 'good');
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
  const fewestRead: readonly Link[] = pickFewest(links.filter(isReliable).filter(isRead));
  const read = mergeGoodSpans(fewestRead);
  let passed = 0;
  for (const link of links) {
    const older = chain[passed - 1];
    const newer = chain[passed];
    if (link === newer) passed += 1;
    if (link === newer || link.state === 'damaged') continue;
    const { span } = link;
    const isInNewer = newer?.span !== undefined && newer.span.after <= (span?.after ?? 0n);
    const by = [newer, isInNewer ? undefined : older].flatMap((each) => each ?? []);
    const isSpare = span !== undefined && !fewestRead.includes(link) && subtractSpans(span, read).length === 0;
    yield { link, by: by.map(({ seq }) => seq), unread: isSpare ? undefined : by.find((each) => !isRead(each)) };
  }
}
