import { expect, test } from '@jest/globals';
import { explainWhyNotCopyable } from '#core/copies/copies.ts';
import type { StoredCopy } from '#core/copies/copy-retention.ts';
import { countMaxSets } from '#core/retention/retention-estimate.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { createCalendar } from '#core/time/calendar.ts';
import { selectExpiredCopies } from '../../support/decision/policy.ts';

const atHour = (hour: number) => new Date(Date.UTC(2026, 0, 5, hour));
const calendar = createCalendar('UTC');

const copy = (seq: number, source: string, hour = 4 * seq, more: Partial<StoredCopy> = {}): StoredCopy => ({
  kind: 'instance',
  id: `${source}${seq}`,
  source,
  capture: undefined,
  createdAt: atHour(hour),
  copiedAt: atHour(hour),
  takenAt: atHour(hour),
  node: 'n',
  seq,
  slot: atHour(hour).toISOString(),
  isPinned: false,
  ...more,
});

function prune(copies: readonly StoredCopy[], keep: RetentionPolicy, hour = 10_000): StoredCopy[] {
  const expired = new Set(selectExpiredCopies(copies, keep, calendar, atHour(hour)));
  return copies.filter((each) => !expired.has(each));
}
const listKept = (...args: Parameters<typeof prune>) => prune(...args).map(({ id }) => id);

test('after a database is replaced, off-site retention ends up keeping only the old one’s last snapshot', () => {
  const keep = { keepLast: 6, daily: 3, weekly: 2 };
  let copies: StoredCopy[] = [];
  for (let seq = 0; seq < 6 * 40; seq++) {
    const sources = seq < 6 * 20 ? ['a', 'b'] : ['new-a', 'new-b'];
    copies = prune([...copies, ...sources.map((source) => copy(seq, source))], keep, 4 * seq);
    if (seq < 6 * 20) expect(copies.length).toBeLessThanOrEqual(2 * countMaxSets({ everySeconds: 4 * 3600, keep }));
  }
  const seqs = [119, 209, 227, 233, 234, 235, 236, 237, 238, 239];
  expect(copies.map(({ seq }) => seq)).toEqual(seqs.flatMap((seq) => [seq, seq]));
});

test('off-site retention keeps the last fully copied backup while a newer one is only partly copied', () => {
  const copies = [copy(1, 'a'), copy(1, 'b'), copy(2, 'a'), copy(2, 'b'), copy(3, 'a')];
  expect(listKept(copies, { keepLast: 1 })).toEqual(['a2', 'b2', 'a3']);
});

/** RDS dates the copy of a cluster snapshot by the time of the copy. */
const aurora = (seq: number, hour: number, copiedHour: number) =>
  copy(seq, 'a', copiedHour, { kind: 'cluster', slot: atHour(hour).toISOString() });

test('the newest backup’s off-site snapshot is kept even if older ones were copied after it', () => {
  expect(listKept([aurora(3, 8, 9), aurora(2, 4, 10), aurora(1, 0, 11)], { keepLast: 1 })).toEqual(['a3']);
});

test('a 14-day retention keeps 14 daily Aurora snapshots, even if all were copied off-site on the same day', () => {
  const copies = Array.from({ length: 14 }, (_, day) => aurora(day, 24 * day, 24 * 14 + 14 - day));
  expect(prune(copies, { keepLast: 6, daily: 14 })).toEqual(copies);
});

test('daily retention dates a snapshot copy by when it was taken, not when it was copied', () => {
  const copies = [aurora(1, 19, 20), aurora(2, 23, 24), aurora(3, 43, 44), aurora(4, 47, 48)];
  expect(listKept(copies, { daily: 2 })).toEqual(['a2', 'a4']);
});

test('off-site retention does not delete a pinned backup, or a snapshot that was only just copied', () => {
  const pinned = [copy(1, 'a', 4, { isPinned: true }), copy(1, 'b')];
  const late = copy(3, 'a', 12, { copiedAt: atHour(99) });
  const copies = [...pinned, copy(2, 'a'), late, copy(4, 'a'), copy(4, 'b')];
  expect(listKept(copies, { keepLast: 1 }, 100)).toEqual(['a1', 'b1', 'a3', 'a4', 'b4']);
});

test('off-site retention keeps earlier days’ snapshots even if they are retagged or 50 new ones arrive', () => {
  const days = [0, 24].flatMap((hour) => [copy(hour, 'a', hour), copy(hour, 'b', hour)]);
  const retagged = days.map((each, index) => ({ ...each, node: 'other', seq: index, slot: atHour(-99).toISOString() }));
  const flood = Array.from({ length: 50 }, (_, n) => copy(100 + n, 'a', 48));
  expect(listKept([...retagged, ...flood], { keepLast: 2, daily: 3 }).slice(0, 4)).toEqual(['a0', 'b0', 'a24', 'b24']);
});

test('RDS instance and Aurora snapshots can be copied off-site, but Multi-AZ cluster snapshots cannot', () => {
  expect(explainWhyNotCopyable({ kind: 'instance', source: 'db', engine: 'postgres' })).toBeUndefined();
  expect(explainWhyNotCopyable({ kind: 'cluster', source: 'db', engine: 'aurora-postgresql' })).toBeUndefined();
  expect(explainWhyNotCopyable({ kind: 'cluster', source: 'db', engine: 'postgres' })?.message).toMatch(/Multi-AZ/);
});
