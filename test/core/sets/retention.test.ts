import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { describeKeepReason } from '#core/decision/keep-reasons.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { decideRetention, type RetainableSet, type RetentionGuards } from '../../support/decision/policy.ts';

const HOUR = 3_600_000;
const START = Date.parse('2026-11-01T00:00:00.000Z');
const NOW = new Date(START + 5000 * HOUR);

const calendar = {
  formatDay: (instant: string) => instant.slice(0, 10),
  formatWeek: (instant: string) => `week ${Math.floor((Date.parse(instant) - START) / (168 * HOUR))}`,
};
const sealed = (seq: number, hour: number, more: Partial<RetainableSet> = {}): RetainableSet => ({
  seq,
  sealedAt: new Date(START + hour * HOUR).toISOString(),
  reason: 'schedule',
  verdict: 'proven',
  ...more,
});
/** One set every six hours, oldest first. */
const every6h = (count: number) => Array.from({ length: count }, (_, i) => sealed(i + 1, i * 6));

function decide(
  sets: readonly RetainableSet[],
  policy: Partial<RetentionPolicy>,
  guards: Partial<RetentionGuards> = {},
) {
  const decided = decideRetention(sets, { ...calendar, ...policy }, NOW, { inUse: new Map(), ...guards });
  return {
    kept: decided.filter(({ keep }) => keep).map(({ set }) => set.seq),
    reasons: (seq: number) => decided.find(({ set }) => set.seq === seq)?.reasons.map(describeKeepReason),
    decided,
  };
}

describe('retention', () => {
  test('extra backups expire no scheduled one early, and only the newest of them is kept', () => {
    const extras = [10, 11, 12].map((seq) => sealed(seq, 39 + seq, { isExtra: true }));
    for (const policy of [{ keepLast: 3 }, { keepLast: 1, daily: 2 }, { weekly: 1 }])
      expect(decide([...every6h(9), ...extras], policy).kept).toEqual([12, ...decide(every6h(9), policy).kept]);
    expect(decide([...every6h(9), ...extras, sealed(13, 54), sealed(14, 60)], { keepLast: 2 }).kept).toEqual([14, 13]);
  });

  test('retention gives every reason for keeping a backup, or says that there is none', () => {
    const { kept, reasons } = decide(every6h(9), { keepLast: 1, daily: 2, weekly: 1 });
    expect(kept).toEqual([9, 8]);
    expect(reasons(9)).toEqual([
      'one of the last 1',
      'the last of 2026-11-03',
      'the last of week 0',
      'the newest backup that is in order',
    ]);
    expect(reasons(8)).toEqual(['the last of 2026-11-02']);
    expect(reasons(1)).toEqual(['no rule keeps it']);
  });

  test('retention keeps the last backup with a node’s identity keys while newer backups lack them', () => {
    const held = { identities: 'held' } as const;
    const sets = [sealed(1, 0, held), sealed(2, 6, held), sealed(3, 12, { identities: 'missing' })];
    const { kept, reasons } = decide(sets, { keepLast: 1 });
    expect(kept).toEqual([3, 2]);
    expect(reasons(2)).toEqual(['the newest backup with the node’s identities']);
    expect(decide([...sets, sealed(4, 18, held)], { keepLast: 1 }).kept).toEqual([4]);
    expect(decide([...sets, sealed(4, 18, { identities: 'kept-elsewhere' })], { keepLast: 1 }).kept).toEqual([4]);
  });

  test('retention without a policy keeps everything', () => {
    expect(decide(every6h(3), {}).kept).toEqual([3, 2, 1]);
  });

  test('retention counts only days that have a backup, so that a pause deletes nothing', () => {
    const sets = [sealed(1, 0), sealed(2, 24), sealed(3, 24 * 40)];
    expect(decide(sets, { daily: 3 }).kept).toEqual([3, 2, 1]);
  });

  test('retention prefers a day’s newest verified backup to an unverified one', () => {
    const sets = [sealed(1, 1), sealed(2, 2), sealed(3, 3, { verdict: 'unknown' }), sealed(4, 30)];
    expect(decide(sets, { daily: 2 }).kept).toEqual([4, 2]);
  });

  test('retention keeps unverified backups until a newer one is verified', () => {
    const sets = [
      sealed(1, 0, { verdict: 'unknown' }),
      sealed(2, 6),
      sealed(3, 12, { verdict: 'unknown' }),
      sealed(4, 18, { verdict: 'unknown' }),
    ];
    expect(decide(sets, { keepLast: 1 }).kept).toEqual([4, 3, 2]);
    expect(decide(sets, { keepLast: 0 }).reasons(3)).toEqual(['its order is unknown, but no newer backup is in order']);
  });

  test('retention never deletes a backup that is pinned, in use, or taken before an irreversible change', () => {
    const sets = [
      sealed(1, 0, { reason: 'pre-upgrade' }),
      sealed(2, 1, { pinned: true }),
      sealed(3, 2),
      sealed(4, 3, { reason: 'manual' }),
      sealed(5, 4),
    ];
    const { kept, reasons } = decide(
      sets,
      { keepLast: 1 },
      { inUse: new Map([[3, { code: 'in-use', by: 'a restore plan' }]]) },
    );
    expect(kept).toEqual([5, 3, 2, 1]);
    expect([reasons(1), reasons(2), reasons(3)]).toEqual([
      ['pinned: taken for pre-upgrade'],
      ['pinned'],
      ['in use: a restore plan'],
    ]);
  });

  test('retention keeps extra backups so that no two kept ones are further apart than the configured maximum', () => {
    const sets = every6h(17);
    const pinned = sets.map((set) => (set.seq === 1 ? { ...set, pinned: true } : set));
    expect(decide(pinned, { keepLast: 1 }, { maxGapHours: 24 }).kept).toEqual([17, 13, 9, 5, 1]);
    expect(decide(pinned, { keepLast: 1 }, { maxGapHours: 20 }).kept).toEqual([17, 14, 11, 8, 5, 2, 1]);
  });

  test('retention keeps backups dated in the future, since the clock may be wrong', () => {
    expect(decide([sealed(1, 9000), sealed(2, 0)], { keepLast: 1 }).reasons(1)).toEqual(['dated in the future']);
  });
});

describe('property tests of retention', () => {
  const history = fc
    .array(
      fc.record({
        gap: fc.nat(60),
        reason: fc.constantFrom('schedule', 'manual', 'pre-revoke', 'pre-prune'),
        verdict: fc.constantFrom('proven', 'proven', 'unknown', 'violated'),
      }),
      { maxLength: 40 },
    )
    .map((list) => {
      let hour = 0;
      return list.map(({ gap, ...more }, i) => sealed(i + 1, (hour += gap), more as Partial<RetainableSet>));
    });
  const count = fc.option(fc.nat(6), { nil: undefined });
  const policy = fc.record({ keepLast: count, daily: count, weekly: count });
  const maxGapHours = fc.option(fc.integer({ min: 1, max: 100 }), { nil: undefined });
  const law = (check: (sets: RetainableSet[], kept: number[], gap: number | undefined, used: number[]) => void) =>
    fc.assert(
      fc.property(history, policy, maxGapHours, fc.array(fc.nat(40)), (sets, rules, gap, used) => {
        const inUse = new Map(used.map((seq) => [seq, { code: 'in-use', by: 'test' }] as const));
        check(sets, decide(sets, rules, { inUse, maxGapHours: gap }).kept, gap, used);
      }),
    );

  test('retention always keeps the newest verified backup', async () => {
    await law((sets, kept) => {
      const newest = sets.findLast(({ verdict }) => verdict === 'proven');
      if (newest !== undefined) expect(kept).toContain(newest.seq);
    });
  });

  test('retention never deletes a backup that is pinned or in use', async () => {
    await law((sets, kept, _, used) => {
      const must = sets.filter(({ reason, seq }) => reason.startsWith('pre-') || used.includes(seq));
      expect(kept).toEqual(expect.arrayContaining(must.map(({ seq }) => seq)));
    });
  });

  test('retention deletes an unverified backup only if a newer verified one exists', async () => {
    await law((sets, kept) => {
      for (const set of sets.filter(({ seq, verdict }) => verdict !== 'proven' && !kept.includes(seq))) {
        expect(sets.some(({ seq, verdict }) => seq > set.seq && verdict === 'proven')).toBe(true);
      }
    });
  });

  test('retention deletes no backup if that would leave more than the allowed time between two backups', async () => {
    await law((sets, kept, gap = Infinity) => {
      const at = (seq: number) => Date.parse(sets[seq - 1]?.sealedAt ?? '');
      for (const { seq } of sets.filter((set) => !kept.includes(set.seq))) {
        const newer = kept.findLast((other) => other > seq);
        const older = kept.find((other) => other < seq);
        if (newer !== undefined && older !== undefined) expect(at(newer) - at(older)).toBeLessThanOrEqual(gap * HOUR);
      }
    });
  });

  test('retention is idempotent: a second run deletes no more backups', async () => {
    await fc.assert(
      fc.property(history, policy, maxGapHours, (sets, rules, gap) => {
        const { decided, kept } = decide(sets, rules, { maxGapHours: gap });
        expect(decided.map(({ set }) => set.seq)).toEqual(sets.map(({ seq }) => seq).reverse());
        for (const { reasons } of decided) expect(reasons.length).toBeGreaterThan(0);
        const left = sets.filter(({ seq }) => kept.includes(seq));
        expect(decide(left, rules, { maxGapHours: gap }).kept).toEqual(kept);
      }),
    );
  });
});
