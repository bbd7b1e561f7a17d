import { describe, expect, test } from '@jest/globals';
import { toSlot } from '#core/time/schedule.ts';
import { applyRetention, planRetention, RetentionRefused } from '#vault/retention/retain.ts';
import { placeRetentionHold } from '#vault/sets/holds.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildToyRun, createToySteps, generateKeys, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const at = (day: number, hour: number) => new Date(Date.UTC(2026, 10, day, hour));

/** Sets of `hours` on 1 November and on. */
async function vaultWith(...times: Date[]): Promise<MemoryVault> {
  const vault = new MemoryVault();
  for (const time of times) await runToyBackup({ vault, keys, now: () => time }, toSlot(time));
  return vault;
}

const question = (vault: MemoryVault, keepLast: number, now = at(9, 0)) => ({
  vault,
  network: 'toy-net',
  node: 'toy-1',
  keep: { keepLast },
  timeZone: 'UTC',
  now,
  publicKeys: [keys.publicKey],
});

const ports = (vault: MemoryVault) => ({ vault, janitor: vault, signer: keys.signer, clock: { now: () => at(9, 0) } });

const proof = (vault: MemoryVault) =>
  verifyVault({ vault, publicKeys: [keys.publicKey], lookupProtocol: () => toyProtocol, depth: 'bytes' });

describe('retention of a node', () => {
  test('retention expires the backups that no rule keeps, with reasons, and the vault still verifies', async () => {
    const vault = await vaultWith(at(1, 0), at(1, 4), at(1, 8));
    const plan = await planRetention(question(vault, 2));
    expect(plan.sets.map(({ set, keep }) => [set.stored.id, keep])).toEqual([
      ['toy-1/3', true],
      ['toy-1/2', true],
      ['toy-1/1', false],
    ]);
    const { expired, bytes } = await applyRetention(plan, ports(vault));
    expect(expired).toEqual(['toy-1/1']);
    expect(bytes).toBe(plan.sets.at(-1)?.set.bytes);
    expect([...vault.objects.keys()].filter((key) => key.endsWith('.bin'))).toHaveLength(4);
    const { status, sets } = await proof(vault);
    expect({ status, expired: sets.map((set) => set.expired) }).toEqual({
      status: 'proven',
      expired: [true, false, false],
    });
  });

  test('retention keeps a backup that a restore test starts to use just before its deletion', async () => {
    const vault = await vaultWith(at(1, 0), at(1, 4), at(1, 8));
    const plan = await planRetention(question(vault, 1));
    await placeRetentionHold({ node: 'toy-1', seq: 1, by: 'a restore test', until: at(10, 0) }, ports(vault));
    expect((await applyRetention(plan, ports(vault))).expired).toEqual(['toy-1/2']);
    const { sets } = await proof(vault);
    expect(sets.map((set) => set.expired)).toEqual([false, true, false]);
  });

  test('a backup protected from deletion until a date is still kept right after the clock jumps past it', async () => {
    const vault = await vaultWith(at(1, 0), at(1, 4), at(1, 8));
    await placeRetentionHold({ node: 'toy-1', seq: 1, by: 'a restore', until: at(10, 0) }, ports(vault));
    const isKeptOn = async (day: number) => (await planRetention(question(vault, 1, at(day, 0)))).sets.at(-1)?.keep;
    const backUpOn = (day: number) => runToyBackup({ vault, keys, now: () => at(day, 0) }, toSlot(at(day, 0)));
    expect(await isKeptOn(365)).toBe(true);
    await backUpOn(365);
    expect(await isKeptOn(365)).toBe(true);
    await backUpOn(373);
    expect(await isKeptOn(373)).toBe(false);
  });

  test('retention can expire a backup once its deletion protection is released', async () => {
    const vault = await vaultWith(at(1, 0), at(1, 4));
    for (const until of [at(10, 0), at(9, 0)])
      await placeRetentionHold({ node: 'toy-1', seq: 1, by: 'a restore', until }, ports(vault));
    expect((await planRetention(question(vault, 1, at(30, 0)))).sets.at(-1)?.keep).toBe(false);
  });

  test('a damaged backup can be force-expired only if a newer, validly signed one exists', async () => {
    const vault = await vaultWith(at(1, 0));
    await vault.remove([...vault.objects.keys()].find((key) => key.endsWith('.bin')) ?? '');
    const isKept = async () => (await planRetention({ ...question(vault, 1), inspected: new Map() })).sets.at(-1)?.keep;
    await runToyBackup({ vault, keys: generateKeys(), now: () => at(1, 4) }, 'forged', { reason: 'manual' });
    expect(await isKept()).toBe(true);
    await runToyBackup({ vault, keys, now: () => at(1, 8) }, toSlot(at(1, 8)));
    expect(await isKept()).toBe(false);
    await placeRetentionHold({ node: 'toy-1', seq: 1, by: 'a restore', until: at(10, 0) }, ports(vault));
    expect(await isKept()).toBe(true);
  });

  test('running retention a second time changes nothing', async () => {
    const vault = await vaultWith(at(1, 0), at(1, 4));
    await applyRetention(await planRetention(question(vault, 1)), ports(vault));
    const before = [...vault.objects.keys()];
    expect(await applyRetention(await planRetention(question(vault, 1)), ports(vault))).toEqual({
      expired: [],
      bytes: 0,
      swept: 0,
      snapshots: [],
      busy: [],
    });
    expect([...vault.objects.keys()]).toEqual(before);
  });

  test('an interrupted retention run continues where it stopped', async () => {
    const vault = await vaultWith(at(1, 0), at(1, 4));
    const plan = await planRetention(question(vault, 1));
    const dying = { remove: () => Promise.reject(new Error('killed')), sweepUnfinished: async () => 0 };
    await expect(applyRetention(plan, { ...ports(vault), janitor: dying })).rejects.toThrow('killed');
    const again = await planRetention(question(vault, 1));
    expect(again.sets.map(({ keep }) => keep)).toEqual([true, false]);
    expect((await applyRetention(again, ports(vault))).bytes).toBeGreaterThan(0);
    expect((await proof(vault)).status).toBe('proven');
  });

  test('retention stops deleting an expired backup’s files if it is reconfigured to keep more backups', async () => {
    const vault = await vaultWith(at(1, 0), at(1, 4));
    const sparing = { remove: async () => false, sweepUnfinished: async () => 0 };
    await applyRetention(await planRetention(question(vault, 1)), { ...ports(vault), janitor: sparing });
    expect((await applyRetention(await planRetention(question(vault, 2)), ports(vault))).bytes).toBe(0);
  });

  test('retention never mistakes a damaged backup for an expired one', async () => {
    const vault = await vaultWith(at(1, 0), at(1, 4), at(1, 8));
    const lost = [...vault.objects.keys()].find((key) => key.endsWith('.bin')) ?? '';
    await vault.remove(lost);
    const plan = await planRetention(question(vault, 1));
    expect(plan.damaged).toMatchObject([{ set: { seq: 1 }, key: lost }]);
    expect((await applyRetention(plan, ports(vault))).expired).toEqual(['toy-1/2']);
    expect((await proof(vault)).status).toBe('violated');
  });

  test('retention keeps an older intact backup when the newest one is damaged', async () => {
    const vault = await vaultWith(at(1, 0), at(1, 4));
    const newest = [...vault.objects.keys()].findLast((key) => key.endsWith('.bin')) ?? '';
    vault.objects.set(newest, Buffer.from('cut'));
    expect((await planRetention(question(vault, 1))).sets.every(({ keep }) => keep)).toBe(true);
  });

  test('retention deletes nothing based on a manifest without a trusted signature', async () => {
    const vault = await vaultWith(at(1, 0));
    await runToyBackup({ vault, keys: generateKeys(), now: () => at(1, 4) }, 'forged', { reason: 'manual' });
    const plan = await planRetention(question(vault, 1));
    expect(plan.sets.map(({ set, keep }) => [set.seq, keep])).toEqual([
      [2, true],
      [1, true],
    ]);
  });

  test('after a signing key is lost, retention continues but keeps the backups that it signed', async () => {
    const lost = generateKeys();
    const vault = new MemoryVault();
    for (const hour of [0, 4]) await runToyBackup({ vault, keys: lost, now: () => at(1, hour) }, toSlot(at(1, hour)));
    // One had expired by then.
    const earlier = { ...question(vault, 1), publicKeys: [lost.publicKey] };
    await applyRetention(await planRetention(earlier), { ...ports(vault), signer: lost.signer });
    for (const hour of [8, 12]) await runToyBackup({ vault, keys, now: () => at(1, hour) }, toSlot(at(1, hour)));
    const plan = await planRetention(question(vault, 1));
    expect(plan).toMatchObject({ damaged: [], unfinished: [] });
    expect((await applyRetention(plan, ports(vault))).expired).toEqual(['toy-1/3']);
    const all = { ...question(vault, 1), publicKeys: [keys.publicKey, lost.publicKey] };
    expect((await applyRetention(await planRetention(all), ports(vault))).expired).toEqual(['toy-1/2']);
  });

  test('retention does not report a backup as damaged when another process expires it meanwhile', async () => {
    const vault = await vaultWith(at(1, 0), at(1, 4));
    let other: Awaited<ReturnType<typeof planRetention>> | undefined = await planRetention(question(vault, 1));
    const list = vault.list.bind(vault);
    vault.list = async function* (prefix, after) {
      const plan = prefix.endsWith('/runs/') ? other : undefined;
      if (plan !== undefined) other = undefined;
      if (plan !== undefined) await applyRetention(plan, ports(vault));
      yield* list(prefix, after);
    };
    expect((await planRetention(question(vault, 1))).damaged).toEqual([]);
    expect(other).toBeUndefined();
  });

  test('retention deletes nothing from a damaged history of chain backups', async () => {
    const vault = await vaultWith(at(1, 0), at(1, 4));
    vault.objects.delete('sets/toy-1/manifests/00000001.json');
    await expect(planRetention(question(vault, 1))).rejects.toThrow(RetentionRefused);
  });

  test('retention removes a failed backup’s dumps after a day, and keeps their metadata', async () => {
    const vault = await vaultWith(at(1, 0));
    const steps = createToySteps({ vault, keys, now: () => at(2, 0) }, buildToyRun('broken-off', { reason: 'manual' }));
    await steps.claim();
    await steps.capture();
    const left = () => [...vault.objects.keys()].filter((key) => key.includes('/broken-off/1/'));
    const before = left().length;
    expect((await applyRetention(await planRetention(question(vault, 5, at(2, 1))), ports(vault))).swept).toBe(0);
    expect((await applyRetention(await planRetention(question(vault, 5, at(9, 0))), ports(vault))).swept).toBe(2);
    expect(left()).toHaveLength(before - 2);
    expect(left().every((key) => key.includes('/receipts/'))).toBe(true);
  });

  test('retention counts days in the time zone of the config', async () => {
    const vault = await vaultWith(at(1, 21), at(1, 23), at(2, 1));
    const daily = async (timeZone: string) =>
      (await planRetention({ ...question(vault, 1), keep: { daily: 9 }, timeZone })).sets.filter(({ keep }) => keep)
        .length;
    expect(await daily('UTC')).toBe(2);
    expect(await daily('Asia/Tokyo')).toBe(1);
  });
});
