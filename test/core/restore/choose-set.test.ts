import { describe, expect, test } from '@jest/globals';
import fc from 'fast-check';
import { NO_EVIDENCE } from '../../../src/core/evidence/record.ts';
import { createViolation } from '../../../src/core/proof.ts';
import {
  type Candidate,
  type ChooseSetOptions,
  chooseSetToRestore,
  NoSafeSet,
} from '../../../src/core/restore/choose-set.ts';

const NOW = new Date('2026-11-30T00:00:00.000Z');
const policy = { maxAgeDays: 30, maxAgeReason: 'sequencers are pruned' };
const daysAgo = (days: number) => new Date(NOW.getTime() - days * 86_400_000).toISOString();
const set = (seq: number, days: number, more: Partial<Candidate> = {}): Candidate => ({
  id: `validator-1/${seq}`,
  seq,
  sealedAt: daysAgo(days),
  takenAt: daysAgo(days),
  expired: false,
  role: 'first',
  evidence: NO_EVIDENCE,
  replaced: undefined,
  discarded: undefined,
  data: [],
  files: [],
  findings: [],
  archived: [],
  gone: [],
  uncopied: [],
  lacking: [],
  moved: [],
  ...more,
});
const UNKNOWN = { level: 'unknown', code: 'POSITIONS_UNKNOWN', about: 'app', text: 'no position' } as const;
const VIOLATED = createViolation('ORDER_VIOLATED', 'app', 'it is ahead');
const MISSING = createViolation('ARTIFACT_MISSING', 'participant.dump.zst.age', 'it is missing');
const DAMAGED = createViolation('SIGNATURE_WRONG', 'manifest', 'the signature is wrong');
const choose = (candidates: Candidate[], wish: Partial<ChooseSetOptions> = {}) =>
  chooseSetToRestore(candidates, { now: NOW, policy, ...wish });

describe('choosing a backup automatically', () => {
  test('a restore picks the newest usable backup, and says why it skipped each newer one', () => {
    const choice = choose([
      set(1, 5),
      set(2, 4, { findings: [UNKNOWN] }),
      set(3, 3, { findings: [MISSING] }),
      set(4, 2, { expired: true }),
      set(5, 1, { findings: [VIOLATED] }),
    ]);
    expect(choice).toMatchObject({ ok: true, chosen: { seq: 1 }, accepted: [] });
    expect(choice.passedOver).toEqual([
      { id: 'validator-1/5', why: ['its order is violated: a node restored from it forks'] },
      { id: 'validator-1/4', why: ['retention has removed its files'] },
      { id: 'validator-1/3', why: ['the vault does not have participant.dump.zst.age'] },
      { id: 'validator-1/2', why: ['its order is not verified'] },
    ]);
  });

  test('a restore skips a damaged backup, and gives only the damage as the reason', () => {
    const damaged = set(2, 0, { sealedAt: 'never', findings: [VIOLATED, DAMAGED] });
    const choice = choose([set(1, 1), damaged]);
    expect(choice).toMatchObject({ ok: true, chosen: { seq: 1 } });
    expect(choice.passedOver).toEqual([{ id: 'validator-1/2', why: ['damaged: the signature is wrong'] }]);
  });

  test('a restore skips a backup after the requested time, but not one at exactly that time', () => {
    const to = new Date(daysAgo(2));
    expect(choose([set(1, 3), set(2, 2), set(3, 1)], { to })).toMatchObject({ ok: true, chosen: { seq: 2 } });
  });

  test('a restore skips a backup if its oldest dump exceeds the maximum backup age, and says why', () => {
    const old = set(2, 29.9, { takenAt: daysAgo(30.2) });
    const choice = choose([set(1, 40), old]);
    expect(choice).toMatchObject({ ok: false, hazards: [{ hazard: 'absent' }] });
    expect(choice.passedOver[0]?.why).toEqual(['it is 30.2 days old; the limit is 30: sequencers are pruned']);
    expect(choose([set(1, 30)])).toMatchObject({ ok: true });
  });

  test('a restore uses a backup of unknown consistency only if the user asks for it by name', () => {
    expect(choose([set(1, 1, { findings: [UNKNOWN] })], { accept: ['unproven'] })).toMatchObject({ ok: false });
  });

  test('a restore finds no backup in an empty vault', () => {
    expect(choose([])).toEqual({
      ok: false,
      hazards: [{ hazard: 'absent', why: 'there is no backup' }],
      passedOver: [],
    });
  });
});

describe('choosing a backup by name', () => {
  const named = (more: Partial<Candidate>, wish: Partial<ChooseSetOptions> = {}) =>
    choose([set(1, 50, more), set(2, 1)], { set: 'validator-1/1', ...wish });

  test('a restore refuses an unverified or old backup until the user accepts each of these risks', () => {
    expect(named({ findings: [UNKNOWN] })).toMatchObject({
      ok: false,
      hazards: [{ hazard: 'unproven' }, { hazard: 'old' }],
    });
    expect(named({ findings: [UNKNOWN] }, { accept: ['old'] })).toMatchObject({
      ok: false,
      hazards: [{ hazard: 'unproven' }],
    });
    expect(named({ findings: [UNKNOWN] }, { accept: ['old', 'unproven'] })).toMatchObject({
      ok: true,
      accepted: [{ hazard: 'unproven' }, { hazard: 'old' }],
      passedOver: [{ id: 'validator-1/2', why: ['it has no problem, but validator-1/1 was named'] }],
    });
  });

  test('a restore refuses an inconsistent, incomplete, expired or damaged backup, even if the user accepts risks', () => {
    for (const more of [
      { findings: [VIOLATED] },
      { findings: [MISSING] },
      { expired: true },
      { findings: [DAMAGED] },
    ]) {
      expect(named(more, { accept: ['old', 'unproven'] })).toMatchObject({ ok: false });
    }
  });

  test('restoring a named backup that does not exist says so', () => {
    expect(choose([set(1, 1)], { set: 'validator-1/9' })).toMatchObject({ ok: false, hazards: [{ hazard: 'absent' }] });
  });
});

test('a refused restore lists the skipped backups, and how to accept the risk if possible', () => {
  const refusal = (candidates: Candidate[], wish: Partial<ChooseSetOptions> = {}) => {
    const choice = choose(candidates, wish);
    if (choice.ok) throw new Error('chosen');
    return new NoSafeSet(choice);
  };
  expect(refusal([set(1, 40)]).message).toContain('validator-1/1: it is 40.0 days old');
  expect(refusal([set(1, 40)], { set: 'validator-1/1' }).remedy).toContain('--accept old');
  expect(refusal([set(1, 1, { findings: [VIOLATED] })], { set: 'validator-1/1' }).remedy).not.toContain('--accept');
});

test('by default, restore picks the newest backup that is consistent, complete and not too old', () => {
  const candidate = fc.record({
    days: fc.double({ min: 0, max: 60, noNaN: true }),
    findings: fc.subarray([UNKNOWN, VIOLATED, MISSING]),
    expired: fc.boolean(),
  });
  fc.assert(
    fc.property(fc.array(candidate, { maxLength: 8 }), (list) => {
      const sets = list.map(({ days, ...more }, i) => set(i + 1, days, more as Partial<Candidate>));
      const choice = choose(sets);
      const good = sets.filter(
        (each, i) => list[i]?.findings.length === 0 && !each.expired && (list[i]?.days ?? 99) <= 30,
      );
      expect(choice.ok ? choice.chosen : undefined).toBe(good.at(-1));
    }),
  );
});
