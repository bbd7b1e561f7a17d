import { expect, test } from '@jest/globals';
import fc from 'fast-check';
import { chooseHistoryCover } from '../../../src/core/history/cover.ts';
import type { HistoryBackup } from '../../../src/core/history/stretches.ts';
import type { Manifest } from '../../../src/core/sets/manifest.ts';

const HOUR_MS = 3_600_000;

type Range = readonly [bound: number, end: number];

function buildBackup(seq: number, ranges: Readonly<Record<string, Range>>): HistoryBackup {
  const manifest = {
    node: 'bank',
    seq,
    sealedAt: new Date(seq * 4 * HOUR_MS).toISOString(),
    components: [...Object.keys(ranges), 'mediator'].map((role) => ({ component: role, role })),
    facts: Object.fromEntries(
      Object.entries(ranges).flatMap(([role, [bound, end]]) => [
        [`${role}.prunedUpTo`, bound === 0 ? 'never' : String(bound)],
        [`${role}.historyEnd`, String(end)],
      ]),
    ),
  };
  return { manifest: manifest as unknown as Manifest, state: 'good', isRead: () => true };
}

const listKept = (backups: readonly HistoryBackup[]): number[] =>
  [...chooseHistoryCover({ backups, recoveries: [], period: 'forever' }).kept.keys()].sort((a, b) => a - b);

const listOffsets = (ranges: readonly Range[]): number =>
  new Set(ranges.flatMap(([bound, end]) => Array.from({ length: end - bound }, (_, n) => bound + n))).size;

test('the cover has every offset that the backups have, and no smaller set of them has', () => {
  const steps = fc.array(fc.tuple(fc.nat(6), fc.integer({ min: 1, max: 4 })), { minLength: 1, maxLength: 8 });
  fc.assert(
    fc.property(steps, (moves) => {
      const ranges: Range[] = [];
      for (const [pruned, added] of moves) {
        const [bound, end] = ranges.at(-1) ?? [0, 0];
        ranges.push([Math.min(bound + pruned, end + added - 1), end + added]);
      }
      const kept = listKept(ranges.map((participant, n) => buildBackup(n + 1, { participant })));
      const subsets = Array.from({ length: 2 ** ranges.length }, (_, bits) => ranges.filter((_, n) => (bits >> n) % 2));
      const whole = subsets.filter((each) => listOffsets(each) === listOffsets(ranges));
      expect(listOffsets(ranges.filter((_, n) => kept.includes(n + 1)))).toBe(listOffsets(ranges));
      expect(kept).toHaveLength(Math.min(...whole.map(({ length }) => length)));
    }),
  );
});

test('a node with a participant and a sequencer keeps both covers', () => {
  const backups = [1, 2, 3, 4, 5, 6, 7].map((n) =>
    buildBackup(n, { participant: [Math.max(0, n - 2), n], sequencer: [Math.max(0, n - 3), n] }),
  );
  expect(listKept(backups)).toEqual([2, 3, 4, 6, 7]);
});

test('over seven years of four-hourly backups with 7 days’ pruning, it keeps at most 1.1 times the fewest possible', () => {
  const count = 7 * 365 * 6;
  // One offset in four hours. The node prunes once a day.
  const getBound = (seq: number) => Math.max(0, seq - (seq % 6) - 42);
  let stored: HistoryBackup[] = [];
  for (let seq = 1; seq <= count; seq += 1) {
    stored.push(buildBackup(seq, { participant: [getBound(seq), seq] }));
    if (seq % 17 !== 0 && seq !== count) continue;
    const kept = new Set(listKept(stored));
    stored = stored.filter(({ manifest }) => kept.has(manifest.seq));
  }
  // No backup has more than 47 offsets, and a bound is a multiple of 6, so each adds at most 42.
  const fewest = 1 + Math.ceil((count - 47) / 42);
  expect(stored.length).toBeGreaterThanOrEqual(fewest);
  expect(stored.length).toBeLessThanOrEqual(1.1 * fewest);
});
