import { isInRepository } from '../kinds/kinds.ts';
import type { Instant } from '../names.ts';
import { DAY_SECONDS } from '../time/schedule.ts';
import { getBytesReadToday, MAX_READ_RANGES } from './due.ts';
import { listOpenFaults } from './open-faults.ts';
import { type Damage, type Evidence, type KeyTest, NO_EVIDENCE, type ReadRange, type Result } from './record.ts';

/** These limits keep a record small, however long the history is. */
const MAX_DAMAGE_PER_BACKUP = 20;
const MAX_DAMAGE = 2000;
const MAX_TESTS = 16;
const MAX_FAILED_TESTS = 1000;
const MAX_TEXT_LENGTH = 400;
/** Twice the time after which any read is stale. */
const FORGET_READS_MS = 60 * DAY_SECONDS * 1000;

/** The evidence after these results. A later result about the same thing replaces an earlier one, good or bad. */
export function addResults(before: Evidence, results: readonly Result[], at: Instant): Evidence {
  const {
    read,
    repositoryRead = [],
    repositoryDamage = [],
    damage,
    keys,
    restores,
    ...rest
  } = results.reduce((each, result) => add(each, result, at), before);
  const byBackup = Map.groupBy(damage, ({ vault, seq, file }) => `${vault} ${seq ?? file}`);
  const { passed = [], failed = [] } = Object.groupBy(restores, ({ failure }) =>
    failure === undefined ? 'passed' : 'failed',
  );
  // After a failure every backup is tested, and each must keep its mark.
  const marked = failed.slice(-MAX_FAILED_TESTS, -MAX_TESTS).map((test) => ({ ...test, failure: 'it did not load' }));
  return {
    read: { first: compactRanges(read.first, at), second: compactRanges(read.second, at) },
    ...(repositoryRead.length > 0 && { repositoryRead: compactRanges(repositoryRead, at) }),
    ...(repositoryDamage.length > 0 && { repositoryDamage: repositoryDamage.toSorted().slice(-MAX_DAMAGE) }),
    damage: [...byBackup.values()].flatMap((files) => files.slice(0, MAX_DAMAGE_PER_BACKUP)).slice(-MAX_DAMAGE),
    keys: keys.slice(-2 * MAX_TESTS),
    restores: [...passed.slice(-MAX_TESTS), ...marked, ...failed.slice(-MAX_TESTS)].sort((a, b) => a.seq - b.seq),
    ...rest,
  };
}

function add(evidence: Evidence, result: Result, at: Instant): Evidence {
  const { read, repositoryRead = [], damage, keys, restores, failures } = evidence;
  switch (result.kind) {
    case 'read':
    case 'deleted': {
      const { vault = 'first' } = result;
      const [from, to] = 'seq' in result ? [result.seq, result.seq] : result.blocks;
      const files = new Set(result.kind === 'read' ? result.files : []);
      const ranges = [...cutOut(read[vault], from, to), ...(result.kind === 'read' ? [{ from, to, at }] : [])];
      const kind = result.kind === 'read' ? 'read' : 'removed';
      const covers = (each: Damage) =>
        each.vault === vault &&
        !(kind === 'read' && isInRepository(each.file)) &&
        (files.has(each.file) || ('seq' in result && each.seq === result.seq));
      return {
        ...evidence,
        read: { ...read, [vault]: ranges },
        damage: listOpenFaults(damage, 'damaged', { kind, covers }),
      };
    }
    case 'repository-read': {
      const { seq } = result;
      const covers = (each: Damage) => each.seq === seq && isInRepository(each.file);
      return {
        ...evidence,
        repositoryRead: [...cutOut(repositoryRead, seq, seq), { from: seq, to: seq, at }],
        damage: listOpenFaults(damage, 'damaged', { kind: 'read', covers }),
      };
    }
    case 'repository-damage': {
      const { repository, damaged, unread } = result;
      const others = evidence.repositoryDamage?.filter((id) => !id.startsWith(`${repository}/`) || unread.includes(id));
      const verified = evidence.verified?.filter((each) => each.repository !== repository) ?? [];
      verified.push({ repository, unread: unread.length, at });
      return { ...evidence, verified, repositoryDamage: [...new Set([...(others ?? []), ...damaged])] };
    }
    case 'damaged': {
      const { vault = 'first', seq, file, text } = result;
      if (damage.some((each) => each.vault === vault && each.seq === seq && each.file === file)) return evidence;
      return {
        ...evidence,
        ...(seq !== undefined &&
          (isInRepository(file)
            ? { repositoryRead: cutOut(repositoryRead, seq, seq) }
            : { read: { ...read, [vault]: cutOut(read[vault], seq, seq) } })),
        damage: [...damage, { vault, ...(seq !== undefined && { seq }), file, text: shorten(text), at }],
      };
    }
    case 'passed':
      return { ...evidence, damage: damage.filter(({ vault, file }) => vault !== 'first' || file !== result.file) };
    case 'renumbered':
      return {
        ...evidence,
        ...NO_EVIDENCE,
        repositoryRead: [],
        keys: keys.filter(({ recipients }) => recipients !== undefined),
        failures,
      };
    case 'key': {
      const { seq, recipients, opened } = result;
      const isSame = (each: KeyTest) => (each.recipients ?? each.seq) === (recipients ?? seq);
      const test = { seq, ...(recipients && { recipients }), opened, at };
      // One key's failure does not undo that another has opened it. Readers take the first try for the newest.
      const confirmed = opened ? [] : keys.filter((each) => isSame(each) && each.opened);
      return { ...evidence, keys: [...keys.filter((each) => !isSame(each)), test, ...confirmed] };
    }
    case 'restore': {
      const { seq, failure, data } = result;
      const test = { seq, ...(failure !== undefined && { failure: shorten(failure) }), ...(data && { data }), at };
      // A new failure replaces the earlier result too, so the backup keeps its mark.
      const others = listOpenFaults(restores, 'unloadable', { kind: 'loaded', covers: (each) => each.seq === seq });
      return {
        ...evidence,
        // What it builds on may have rotted since it was read.
        ...(data && { repositoryRead: [] }),
        restores: [...others, test].sort((a, b) => a.seq - b.seq),
      };
    }
    case 'bytes-read-back': {
      const bytes = getBytesReadToday(evidence, new Date(at)) + result.bytes;
      return result.bytes === 0 ? evidence : { ...evidence, readBack: { day: at.slice(0, 10), bytes } };
    }
    case 'task': {
      const { task, failure } = result;
      const others = failures.filter((each) => each.task !== task);
      if (failure === undefined) return { ...evidence, failures: others };
      const { name, message, remedy } = failure;
      // The same failure again is no news.
      if (failures.some((each) => each.task === task && each.message === shorten(message))) return evidence;
      const added = { task, name, message: shorten(message), ...(remedy !== undefined && { remedy }), at };
      return { ...evidence, failures: [...others, added] };
    }
  }
}

const shorten = (text: string): string => text.slice(0, MAX_TEXT_LENGTH).toWellFormed();

const cutOut = (ranges: readonly ReadRange[], from: number, to: number): ReadRange[] =>
  ranges.flatMap((range) =>
    [
      { ...range, to: Math.min(range.to, from - 1) },
      { ...range, from: Math.max(range.from, to + 1) },
    ].filter((part) => part.from <= part.to),
  );

/** Joins neighbours that were read on the same day, and forgets the oldest reads. The last range keeps its exact time. */
function compactRanges(ranges: readonly ReadRange[], now: Instant): ReadRange[] {
  const sorted = ranges.toSorted((a, b) => a.from - b.from);
  const last = sorted.at(-1);
  const joined: ReadRange[] = [];
  for (const range of sorted) {
    if (range !== last && Date.parse(now) - Date.parse(range.at) > FORGET_READS_MS) continue;
    const before = joined.at(-1);
    const digits = range === last ? undefined : 'YYYY-MM-DD'.length;
    if (before?.to === range.from - 1 && before.at.slice(0, digits) === range.at.slice(0, digits))
      joined[joined.length - 1] = { from: before.from, to: range.to, at: before.at < range.at ? before.at : range.at };
    else joined.push(range);
  }
  const oldestFirst = joined.slice(0, -1).toSorted((a, b) => a.at.localeCompare(b.at));
  const forgotten = new Set(oldestFirst.slice(0, Math.max(0, joined.length - MAX_READ_RANGES)));
  return joined.filter((range) => !forgotten.has(range));
}
