import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { toCanonicalBytes } from '#core/canonical.ts';
import { ComponentName, NodeName } from '#core/names.ts';
import { findRelianceOfDecisions } from '#core/restore/reliance.ts';
import type { Counter, KnownReading } from '#core/sets/positions.ts';
import { toSlot } from '#core/time/schedule.ts';
import type { RestorePlanRequest } from '#features/restore/contracts/request.ts';
import { chooseRecovery } from '#features/restore/plan/choose.ts';
import { planRestore } from '#features/restore/plan/plan.ts';
import { type PartWithoutSetStates, readStoredSets } from '#features/restore/survey/stored-sets.ts';
import { canton } from '#protocols/canton/canton.ts';
import { getProtocol } from '#protocols/registry.ts';
import { CountingVault } from '#test/fakes/counting-vault.ts';
import { createTestVaultContext } from '#test/support/context.ts';
import { generateKeys, runToyBackup } from '#test/support/sets/toy-sets.ts';
import { getManifestKey, getTombstoneKey } from '#vault/layout/layout.ts';
import { putSigned } from '#vault/logs/documents.ts';
import { readManifest } from '#vault/logs/manifests.ts';

const BEGIN = Date.parse('2026-11-01T00:00:00Z');
const HOUR_MS = 3_600_000;
const keys = generateKeys();
const toTime = (hour: number) => new Date(BEGIN + hour * HOUR_MS);
const listHours = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, n) => from + n);

function buildReading(role: 'sequencer' | 'participant', hour: number, scope = 'sync'): KnownReading {
  const name = role === 'sequencer' ? 'position' : 'sequenced-ts';
  const value = String(toTime(hour).getTime() * 1000);
  const counters: Counter[] = [{ name, scope, value, unit: 'microseconds', source: 'test' }];
  return { status: 'known', role, identity: role, counters };
}

async function backUp(
  vault: CountingVault,
  node: string,
  hour: number,
  reading: KnownReading,
  slot?: string,
): Promise<void> {
  const { role } = reading;
  await runToyBackup(
    { vault, keys, protocol: canton, now: () => toTime(hour) },
    slot ?? toSlot(toTime(hour)),
    { node: NodeName.parse(node), protocol: 'canton', components: [{ component: ComponentName.parse(role), role }] },
    { [role]: reading },
  );
}

/** Each hour, `bank` is backed up just before its sequencer, `sync`. */
async function buildVault(hours: number): Promise<CountingVault> {
  const vault = new CountingVault();
  for (let hour = 1; hour <= hours; hour += 1) {
    await backUp(vault, 'bank', hour - 0.25, buildReading('participant', hour - 0.25));
    await backUp(vault, 'sync', hour, buildReading('sequencer', hour));
  }
  return vault;
}

describe('a plan in a vault with many backups', () => {
  const HOURS = 200;
  let folder = '';
  let plans = 0;
  let small: CountingVault;
  let large: CountingVault;
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-window-'));
    small = await buildVault(HOURS / 4);
    large = await buildVault(HOURS);
  });
  afterAll(() => rm(folder, { recursive: true }));

  async function plan(vault: CountingVault, request: RestorePlanRequest) {
    plans += 1;
    const base = createTestVaultContext({ cwd: folder, clock: { now: () => toTime(HOURS + 2) } }, { vault: 'vault' });
    const ctx = { ...base, openVault: async () => vault, readTrustedKeys: async () => [keys.publicKey] };
    const before = vault.requests;
    const result = await planRestore(ctx, { node: 'bank', ...request, out: `${plans}.json` });
    if (result.kind !== 'node') throw new Error('this is not the plan of a node');
    return { ...result, set: result.plan.set, requests: vault.requests - before };
  }

  test.each<[string, RestorePlanRequest]>([
    ['the newest backup', {}],
    ['the sequencer', { node: 'sync' }],
    ['an earlier time', { to: toTime(20).toISOString() }],
  ])('needs about as many requests for %s as with a quarter of the backups', async (_, request) => {
    const { requests } = await plan(large, request);
    expect(requests).toBeLessThanOrEqual(250);
    expect(requests).toBeLessThanOrEqual(1.15 * (await plan(small, request)).requests);
  });

  test('does not read all backups of a sequencer to find that each is behind the chosen one', async () => {
    const vault = large.copy();
    await backUp(vault, 'bank', HOURS + 1, buildReading('participant', HOURS + 1));
    const { otherNodes, requests } = await plan(vault, { set: `bank/${HOURS + 1}` });
    expect(otherNodes).toMatchObject([{ node: 'sync', set: null }]);
    expect(requests).toBeLessThanOrEqual(250);
  });

  test('says which newer backups it has not read', async () => {
    const { set, passedOver, plan: saved } = await plan(large, { to: toTime(20).toISOString() });
    expect(set).toBe('bank/20');
    expect(passedOver.find(({ id }) => id === 'bank/197')?.why).toContain(
      'the backups before it, back to bank/23, were not read',
    );
    expect(saved.loses[0]).toContain('bank/198, bank/197 back to bank/23, bank/22, bank/21 ');
  });

  const forgeDate = async (vault: CountingVault, seq: number) => {
    const { value } = (await readManifest(vault, 'bank', seq)) ?? {};
    vault.overwrite(
      getManifestKey('bank', seq),
      toCanonicalBytes({ ...value, sealedAt: toTime(HOURS - 1).toISOString() }),
    );
  };

  test.each<[string, (vault: CountingVault, seq: number) => unknown]>([
    ['damaged', (vault, seq) => vault.overwrite(getManifestKey('bank', seq), Buffer.from('{'))],
    ['forged', forgeDate],
    ['given a false tombstone', (vault, seq) => vault.overwrite(getTombstoneKey('bank', seq), Buffer.from('{}'))],
  ])('names each newer backup that was %s', async (_, spoil) => {
    const vault = large.copy();
    const spoiled = Array.from({ length: 11 }, (_, n) => HOURS - n);
    for (const seq of spoiled) await spoil(vault, seq);

    const { set, passedOver } = await plan(vault, {});
    expect(set).toBe(`bank/${HOURS - 11}`);
    expect(passedOver.map(({ id }) => id)).toEqual(spoiled.map((seq) => `bank/${seq}`));
  });

  test('is not led to an older backup by a forged date', async () => {
    const vault = large.copy();
    for (let seq = 90; seq <= 110; seq += 1) await forgeDate(vault, seq);
    expect((await plan(vault, { to: toTime(150).toISOString() })).set).toBe('bank/150');
  });

  test('finds the newest backup until a time although the clock was ahead for some before it', async () => {
    const vault = new CountingVault();
    for (let hour = 1; hour <= 24; hour += 1) {
      const clock = hour >= 12 && hour <= 15 ? hour + 7.5 : hour;
      await backUp(vault, 'bank', clock, buildReading('participant', hour));
    }
    expect((await plan(vault, { to: toTime(17).toISOString() })).set).toBe('bank/17');
  });

  async function sealAgain(seqs: readonly number[], vault = large.copy()): Promise<CountingVault> {
    for (const [index, seq] of seqs.entries()) {
      const [old, newest] = await Promise.all([seq, HOURS + index].map((each) => readManifest(vault, 'bank', each)));
      const twin = { ...old?.value, seq: HOURS + index + 1, previous: newest?.sha256 };
      await putSigned(vault, keys.signer, getManifestKey('bank', twin.seq), twin);
    }
    return vault;
  }

  test.each([
    ['two old backups', [100, 150]],
    ['six old backups', [100, 110, 120, 130, 140, 150]],
    ['the last 40 backups', listHours(HOURS - 39, HOURS)],
    ['all backups', listHours(1, HOURS)],
  ])('refuses %s that were sealed again as the newest, in their order', async (_, seqs) => {
    expect((await plan(await sealAgain(seqs), {})).set).toBe(`bank/${HOURS}`);
  });

  test('refuses any row of backups that were sealed again, also if one of them is named', async () => {
    const rows = fc.subarray(listHours(1, HOURS), { minLength: 2, maxLength: 40 });
    const check = fc.property(rows, fc.nat(), async (seqs, pick) => {
      const set = `bank/${HOURS + 1 + (pick % seqs.length)}`;
      await expect(plan(await sealAgain(seqs), { set, accept: ['old'] })).rejects.toThrow('was stored twice');
    });
    await fc.assert(check, { numRuns: 20 });
  });

  test('refuses backups that were sealed again in a mixed order', async () => {
    // The two samples around the originals of the last four have ascending and earlier slots.
    const seqs = [...listHours(74, 190), ...listHours(1, 73), ...listHours(195, 198)];
    const request = { set: `bank/${HOURS + seqs.length}`, accept: ['old'] } satisfies RestorePlanRequest;
    await expect(plan(await sealAgain(seqs), request)).rejects.toThrow('was stored twice');
  });

  test('refuses a backup with a named slot that was sealed again', async () => {
    const vault = new CountingVault();
    for (let hour = 1; hour <= HOURS; hour += 1)
      await backUp(vault, 'bank', hour, buildReading('participant', hour), hour === 37 ? 'before-upgrade' : undefined);

    const { set, requests } = await plan(vault, {});
    expect([set, requests <= 250]).toEqual([`bank/${HOURS}`, true]);
    expect((await plan(await sealAgain([37], vault), {})).set).toBe(`bank/${HOURS}`);
  });

  test('does not read all backups because some slots were sealed out of order', async () => {
    const vault = large.copy();
    for (const hour of [HOURS + 1, HOURS - 20.5, HOURS + 1.5])
      await backUp(vault, 'bank', hour, buildReading('participant', HOURS - 0.25));

    const { set, requests } = await plan(vault, {});
    expect(set).toBe(`bank/${HOURS + 3}`);
    expect(requests).toBeLessThanOrEqual(250);
  });

  test('refuses an old backup that was sealed again as the newest', async () => {
    expect(await plan(await sealAgain([150]), {})).toMatchObject({
      set: `bank/${HOURS}`,
      passedOver: [{ why: [expect.stringContaining('was stored twice, as 150 and as 201')] }],
    });
  });
});

describe('reading only some backups gives the same decisions as reading all', () => {
  interface History {
    /** The hour of each backup of the sequencer, with the hour of its position and its synchronizer. */
    readonly sync: readonly (readonly [number, number, string?])[];
    /** The hours of the participant's backups. */
    readonly bank: readonly number[];
    readonly damaged: readonly number[];
    /** Default: the sequencer is lost too. */
    readonly survivesAt?: number | undefined;
    readonly scope?: string;
    /** The participant's synchronizer in its backup of an hour. */
    readonly getBankScope?: (hour: number) => string;
  }
  const NOW = 100;

  async function decideBothWays({ sync, bank, damaged, survivesAt, scope, getBankScope }: History) {
    const vault = new CountingVault();
    for (const [hour, position, own] of sync)
      await backUp(vault, 'sync', hour, buildReading('sequencer', position, own));
    for (const hour of bank) await backUp(vault, 'bank', hour, buildReading('participant', hour, getBankScope?.(hour)));
    for (const seq of damaged) await vault.remove(getManifestKey('bank', seq));

    const now = toTime(NOW);
    const options = { vault, now, publicKeys: [keys.publicKey], lookupProtocol: getProtocol, accept: [] };
    const describePart = (node: string, role: string): PartWithoutSetStates => {
      const component = ComponentName.parse(role);
      return { id: `${node}/${role}`, node, role, component, states: [], policy: canton.restore, isOwnLimit: false };
    };
    const reading = buildReading('sequencer', survivesAt ?? 0, scope);
    const states = survivesAt === undefined ? [] : [{ choice: { kind: 'stay' }, at: now.getTime(), reading } as const];
    const parts = [{ ...describePart('sync', 'sequencer'), states }, describePart('bank', 'participant')];

    const decide = async (included: readonly string[]) => {
      const stored = await readStoredSets(new Set(['sync', 'bank']), options, undefined);
      await stored.include(included);
      const { decisions } = await chooseRecovery({
        parts,
        options,
        backups: stored.backups,
        laws: canton.laws,
        lost: new Set(parts.flatMap(({ id, states }) => (states.length === 0 ? id : []))),
        readMore: (decided) => stored.readMore(findRelianceOfDecisions(decided, canton.laws)),
        inspect: async (backup) => backup,
      });
      return decisions.map(({ choice, rejected }) => ({ choice, rejected }));
    };
    const all = await decide(listHours(1, NOW).flatMap((seq) => [`sync/${seq}`, `bank/${seq}`]));
    expect(await decide([])).toEqual(all);
    return all.map(({ choice }) => (choice.kind === 'set' ? choice.set : choice.kind));
  }

  test('if the sequencer went back long ago, after the participant’s last backup, and has recovered since', async () => {
    const sync = listHours(1, 40).map((hour) => [hour, hour === 15 ? 8 : hour] as const);
    expect(await decideBothWays({ sync, bank: listHours(1, 12), damaged: [], survivesAt: NOW })).toEqual([
      'stay',
      'bank/8',
    ]);
  });

  test('if the sequencer has left the participant’s synchronizer long ago', async () => {
    const sync = listHours(1, 40).map((hour) => [hour, hour, hour < 9 ? 'sync' : 'other'] as const);
    const history = { sync, bank: [50], damaged: [], survivesAt: NOW, scope: 'other' };
    expect(await decideBothWays(history)).toEqual(['stay', 'repair']);
  });

  test('if the participant’s backups are from a synchronizer that the sequencer had only for a while', async () => {
    const getScope = (hour: number) => (hour >= 10 && hour <= 16 ? 'undone' : 'sync');
    const sync = listHours(1, 30).map((hour) => [hour, hour, getScope(hour)] as const);
    const history = { sync, bank: listHours(12, 14), damaged: [], survivesAt: NOW, getBankScope: getScope };
    expect(await decideBothWays(history)).toEqual(['stay', 'repair']);
  });

  test('if only an old backup of the participant fits the sequencer’s newest', async () => {
    const sync = [2, 5].map((hour) => [hour, hour] as const);
    expect(await decideBothWays({ sync, bank: listHours(1, 30), damaged: [] })).toEqual(['sync/2', 'bank/5']);
  });

  test('in any history with falls and damage', async () => {
    const hours = fc.subarray(listHours(1, 24), { minLength: 6 });
    const histories = fc.record({
      hours,
      falls: fc.dictionary(fc.integer({ min: 1, max: 24 }).map(String), fc.nat(12), { maxKeys: 2 }),
      bank: hours,
      damaged: fc.array(fc.integer({ min: 1, max: 24 }), { maxLength: 3 }),
      survivesAt: fc.option(fc.integer({ min: 1, max: NOW }), { nil: undefined }),
    });
    const check = fc.property(histories, async ({ hours, falls, ...history }) => {
      await decideBothWays({ ...history, sync: hours.map((hour) => [hour, hour - (falls[hour] ?? 0)]) });
    });
    await fc.assert(check, { numRuns: 20 });
  });
});
