import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { ignoreError } from '#core/errors.ts';
import { NO_EVIDENCE } from '#core/evidence/record.ts';
import { NoSafeSet } from '#core/restore/objections.ts';
import { createViolation } from '#core/verify/proof.ts';
import { getProtocol } from '#protocols/registry.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { chooseOnlySet, type SetCriteria } from '#test/support/sets/choose-set.ts';
import type { Backup } from '#vault/sets/catalogue.ts';

const NOW = new Date('2026-11-30T00:00:00.000Z');
const policy = { maxAgeDays: 30, maxAgeReason: 'sequencers are pruned' };
const daysAgo = (days: number) => new Date(NOW.getTime() - days * 86_400_000).toISOString();
const UNREAD = {} as Backup['status'];
const set = (seq: number, days: number, more: Partial<Backup> = {}): Backup => ({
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
  status: UNREAD,
  ...more,
});
const UNKNOWN = { level: 'unknown', code: 'POSITIONS_UNKNOWN', about: 'app', text: 'no position' } as const;
const VIOLATED = createViolation('ORDER_VIOLATED', 'app', 'it is ahead');
const MISSING = createViolation('ARTIFACT_MISSING', 'participant.dump.zst.age', 'it is missing');
const DAMAGED = createViolation('SIGNATURE_WRONG', 'manifest', 'the signature is wrong');
const node = 'validator-1';
const reading = { vault: new MemoryVault(), publicKeys: [], lookupProtocol: getProtocol, now: NOW };
const choose = (backups: Backup[], wish: SetCriteria = {}) =>
  chooseOnlySet({
    parts: [{ id: node, node, role: 'node', states: [], policy, isOwnLimit: false }],
    backups: new Map([[node, backups]]),
    laws: [],
    lost: new Set([node]),
    options: { ...reading, accept: [], ...wish },
    inspect: async (backup) => backup,
  });

async function refuse(backups: Backup[], wish: SetCriteria = {}): Promise<NoSafeSet> {
  const error: unknown = await choose(backups, wish).catch((cause: unknown) => cause);
  if (error instanceof NoSafeSet) return error;
  throw new Error('a backup was chosen');
}

describe('choosing a backup automatically', () => {
  test('a restore picks the newest usable backup, and says why it skipped each newer one', async () => {
    const choice = await choose([
      set(1, 5),
      set(2, 4, { findings: [UNKNOWN] }),
      set(3, 3, { findings: [MISSING] }),
      set(4, 2, { expired: true }),
      set(5, 1, { findings: [VIOLATED] }),
    ]);
    expect(choice).toMatchObject({ backup: { seq: 1 }, accepted: [] });
    expect(choice.passedOver).toMatchObject([
      { id: 'validator-1/5', why: ['its order is violated: a node restored from it forks'] },
      { id: 'validator-1/4', why: ['retention has removed its files'] },
      { id: 'validator-1/3', why: ['the vault does not have participant.dump.zst.age'] },
      { id: 'validator-1/2', why: ['its order is unknown'] },
    ]);
  });

  test('a restore skips a damaged backup, and gives only the damage as the reason', async () => {
    const damaged = set(2, 0, { sealedAt: 'never', findings: [VIOLATED, DAMAGED] });
    expect(await choose([set(1, 1), damaged])).toMatchObject({
      backup: { seq: 1 },
      passedOver: [{ id: 'validator-1/2', why: ['damaged: the signature is wrong'] }],
    });
  });

  test('a restore skips a backup after the requested time, but not one at exactly that time', async () => {
    const to = new Date(daysAgo(2));
    expect((await choose([set(1, 3), set(2, 2), set(3, 1)], { to })).backup.seq).toBe(2);
  });

  test('a restore skips a backup if its oldest dump exceeds the maximum backup age, and says why', async () => {
    const old = set(2, 29.9, { takenAt: daysAgo(30.2) });
    expect((await refuse([set(1, 40), old])).lines.slice(0, 2)).toEqual([
      'every backup has a problem',
      '  validator-1/2: it is 30.2 days old; the limit is 30: sequencers are pruned',
    ]);
    expect((await choose([set(1, 30)])).backup.seq).toBe(1);
  });

  test('a restore takes a backup that conflicts with other nodes only if every usable one does', async () => {
    const ahead = { conflicts: ['it is ahead'] };
    expect(await choose([set(1, 2), set(2, 1, ahead)])).toMatchObject({
      backup: { seq: 1 },
      passedOver: [{ why: ['it is ahead'] }],
    });
    expect((await choose([set(1, 3, { expired: true }), set(2, 2, ahead), set(3, 1, ahead)])).backup.seq).toBe(3);
    expect((await choose([set(1, 2), set(2, 1, ahead)], { set: 'validator-1/2' })).backup.seq).toBe(2);
  });

  test('a restore finds no backup in an empty vault', async () => {
    expect((await refuse([])).message).toBe('there is no backup');
  });
});

describe('choosing a backup by name', () => {
  const named = { set: 'validator-1/1' };
  const withNewer = (more: Partial<Backup>) => [set(1, 50, more), set(2, 1)];

  test('a restore refuses an unverified or old backup until the user accepts each of these risks', async () => {
    const sets = withNewer({ findings: [UNKNOWN] });
    expect((await refuse(sets, named)).lines[0]).toMatch(/^its order is unknown; it is 50.0 days old/);
    const half = await refuse(sets, { ...named, accept: ['old'] });
    expect(half.lines[0]).toBe('its order is unknown');
    expect(half.remedy).toContain('--set validator-1/1 --accept unproven old');
    expect(await choose(sets, { ...named, accept: ['old', 'unproven'] })).toMatchObject({
      accepted: [{ hazard: 'unproven' }, { hazard: 'old' }],
      passedOver: [{ id: 'validator-1/2', why: ['it has no problem, but validator-1/1 was named'] }],
    });
  });

  test.each([{ findings: [VIOLATED] }, { findings: [MISSING] }, { expired: true }, { findings: [DAMAGED] }])(
    'a restore refuses an inconsistent, incomplete, expired or damaged backup, even if the user accepts risks: %#',
    async (more) => {
      await expect(choose(withNewer(more), { ...named, accept: ['old', 'unproven'] })).rejects.toThrow(NoSafeSet);
    },
  );

  test('restoring a named backup that does not exist says so', async () => {
    expect((await refuse([set(1, 1)], { set: 'validator-1/9' })).message).toBe('there is no backup validator-1/9');
  });
});

test('a refused restore lists the skipped backups, and how to accept the risk if possible', async () => {
  expect((await refuse([set(1, 40)])).message).toContain('validator-1/1: it is 40.0 days old');
  expect((await refuse([set(1, 40)], { set: 'validator-1/1' })).remedy).toContain('--accept old');
  const violated = await refuse([set(1, 1, { findings: [VIOLATED] })], { set: 'validator-1/1' });
  expect(violated.remedy).not.toContain('--accept');
});

test('by default, restore picks the newest backup that is consistent, complete and not too old', async () => {
  const candidate = fc.record({
    days: fc.double({ min: 0, max: 60, noNaN: true }),
    findings: fc.subarray([UNKNOWN, VIOLATED, MISSING]),
    expired: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(candidate, { maxLength: 8 }), async (list) => {
      const sets = list.map(({ days, ...more }, i) => set(i + 1, days, more as Partial<Backup>));
      const choice = await choose(sets).catch(ignoreError(NoSafeSet));
      const good = sets.filter(
        (each, i) => list[i]?.findings.length === 0 && !each.expired && (list[i]?.days ?? 99) <= 30,
      );
      expect(choice?.backup.id).toBe(good.at(-1)?.id);
    }),
  );
});
