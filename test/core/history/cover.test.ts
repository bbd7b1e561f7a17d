import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { chooseHistoryCover, listOnlyCopies } from '#core/history/cover.ts';
import type { HistoryBackup } from '#core/history/facts.ts';
import { assessHistory } from '#core/history/gaps.ts';
import { buildHistory } from '#core/history/stretches.ts';
import type { Manifest } from '#core/sets/manifest.ts';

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
  return { manifest: manifest as unknown as Manifest, getState: () => 'good', isRead: () => true };
}

const toHistory = (backups: readonly HistoryBackup[]) => buildHistory({ backups, recoveries: [], period: 'forever' });

const listKept = (backups: readonly HistoryBackup[]): number[] =>
  [...chooseHistoryCover(toHistory(backups)).kept.keys()].sort((a, b) => a - b);

const listOffsets = (ranges: readonly Range[]): number =>
  new Set(ranges.flatMap(([bound, end]) => Array.from({ length: end - bound }, (_, n) => bound + n))).size;

test('the cover has every offset that the backups have, and no smaller set of them has', async () => {
  const steps = fc.array(fc.tuple(fc.nat(6), fc.integer({ min: 1, max: 4 })), { minLength: 1, maxLength: 8 });
  await fc.assert(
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

const buildParticipant = (seq: number, range: Range, notes: Record<string, string> = {}): HistoryBackup => {
  const { manifest, ...backup } = buildBackup(seq, { participant: range });
  const facts = Object.fromEntries(Object.entries(notes).map(([name, value]) => [`participant.${name}`, value]));
  return { ...backup, manifest: { ...manifest, facts: { ...manifest.facts, ...facts } } };
};

test.each([
  [false, [2, 4]],
  [true, [4]],
])('after a change of recipients whose key has opened a backup (%s), it keeps %j', (isOpened, kept) => {
  const backups = [1, 2, 3, 4].map((seq) => ({
    ...buildParticipant(seq, [0, 10 * seq], { recipients: seq > 2 ? 'new' : 'old' }),
    isOpened: seq > 2 && isOpened,
  }));
  expect(listKept(backups)).toEqual(kept);
});

test('a bound that falls because it had counted internal pruning makes no gap, and frees no earlier backup', () => {
  const internal = { internallyPrunedUpTo: '25' };
  let backups = [buildParticipant(1, [0, 20]), buildParticipant(2, [15, 30])];
  for (const seq of [3, 4, 5, 6]) {
    backups.push(buildParticipant(seq, [0, 10 * seq + 10], internal));
    const kept = listKept(backups);
    backups = backups.filter(({ manifest }) => kept.includes(manifest.seq));
  }
  expect([listKept(backups), assessHistory(toHistory(backups)).status]).toEqual([[1, 2, 3, 6], 'connected']);
  const unexplained = [...backups.slice(0, 2), buildParticipant(3, [0, 40])];
  expect(assessHistory(toHistory(unexplained)).status).toBe('unknown');
});

test('a note of an unknown form proves no range, and an unknown note is ignored', () => {
  const judge = (notes: Record<string, string>) =>
    assessHistory(toHistory([buildParticipant(1, [0, 9], notes)])).status;
  expect([judge({ prunedUpTo: '0x1' }), judge({ later: 'release' })]).toEqual(['unknown', 'connected']);
});

test('a component that was renamed must connect to its former name', () => {
  const before = buildParticipant(1, [0, 20], { identity: 'PAR::a' });
  const judge = (bound: number) => {
    const facts = { 'main.prunedUpTo': String(bound), 'main.historyEnd': '50', 'main.identity': 'PAR::a' };
    const renamed = { ...buildBackup(2, {}).manifest, components: [{ component: 'main', role: 'participant' }], facts };
    const { gaps } = assessHistory(toHistory([before, { ...before, manifest: renamed as unknown as Manifest }]));
    return gaps.map(({ text }) => text);
  };
  expect([judge(20), judge(30)]).toEqual([[], ['offsets 21 to 30 of main were pruned, and are in no backup']]);
});

test('a whole component of a damaged backup is kept only for positions that no intact backup has', () => {
  const listWith = (lastBound: number) => {
    const damaged = { ...buildParticipant(2, [0, 30]), hasDefect: true };
    const history = toHistory([buildParticipant(1, [0, 20]), damaged, buildParticipant(3, [lastBound, 40])]);
    return [listKept(history.backups), [...listOnlyCopies(history).keys()], assessHistory(history).status];
  };
  expect(listWith(20)).toEqual([[1, 3], [], 'connected']);
  expect(listWith(25)).toEqual([[1, 2, 3], [2], 'connected']);
});
