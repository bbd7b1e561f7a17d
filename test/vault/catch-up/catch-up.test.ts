import { describe, expect, jest, test } from '@jest/globals';
import { NO_EVIDENCE } from '#core/evidence/record.ts';
import { NetworkName, NodeName, Seq, toInstant } from '#core/names.ts';
import { toSlot } from '#core/time/schedule.ts';
import type { Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getProtocol } from '#protocols/registry.ts';
import { applyCatchUp } from '#vault/catch-up/apply.ts';
import { assertCatchUpFinished, carryOverForks } from '#vault/catch-up/carry-over.ts';
import { planCatchUp } from '#vault/catch-up/plan.ts';
import { readChainBackups } from '#vault/checks/chain.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { inspectSecondVault } from '#vault/copies/inspect-copy.ts';
import { getManifestKey, getTakeoverKey, getTombstoneKey } from '#vault/layout/layout.ts';
import { acceptGap } from '#vault/logs/gaps.ts';
import { listManifestSeqs, readAllSetsOrThrow } from '#vault/logs/manifests.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { appendRestoreEntry, findNewestRestoreOrUndo } from '#vault/records/restores.ts';
import { readNewestTakeover, recordTakeover } from '#vault/records/takeovers.ts';
import { applyRetention, planRetention } from '#vault/retention/retain.ts';
import { placeRetentionHold } from '#vault/sets/holds.ts';
import { readOpenRollbacks } from '#vault/sets/rollbacks.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createHistoryRunner } from '../../support/chain/toy-history.ts';
import { buildReading, generateKeys, healthy, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const publicKeys = [keys.publicKey];
const day = (n: number): Date => new Date(Date.UTC(2026, 10, 1) + (n - 1) * 86_400_000);
const lookupProtocol = (name: string) => (name === 'toy' ? toyProtocol : getProtocol(name));
const verify = (vault: Vault, sets?: string[]) =>
  verifyVault({ vault, publicKeys, lookupProtocol, depth: 'bytes', ...(sets && { sets }) });

/** A fraction of a day gives another backup for the same slot. */
async function backUp(vault: MemoryVault, days: readonly number[], readings = healthy, signing = keys) {
  for (const n of days)
    await runToyBackup({ vault, keys: signing, now: () => day(n) }, toSlot(day(Math.floor(n))), {}, readings);
}

function clone(vault: MemoryVault, prefix = ''): MemoryVault {
  const copy = new MemoryVault();
  for (const [key, bytes] of vault.objects)
    if (key.startsWith(prefix)) copy.objects.set(key.slice(prefix.length), bytes);
  return copy;
}

async function keepLast(vault: MemoryVault, count: number, now = day(20)): Promise<void> {
  const request = {
    vault,
    node: 'toy-1',
    keep: { keepLast: count },
    timeZone: 'UTC',
    network: 'toy-net',
    now,
    publicKeys,
  };
  const ports = { vault, janitor: vault, signer: keys.signer, clock: { now: () => now } };
  await applyRetention(await planRetention(request), ports);
}

const signal = AbortSignal.any([]);
let seconds = 0;
const clock = { now: () => new Date(day(20).getTime() + 1000 * seconds++) };

const plan = (vault: Vault, copy: Vault, network = 'toy-net') =>
  planCatchUp({
    vault,
    copy: { vault: copy, isMember: false },
    network,
    chains: [],
    publicKeys,
    lookupProtocol,
    signal,
  });

async function catchUp(vault: MemoryVault, copy: Vault, network?: string) {
  const planned = await plan(vault, copy, network);
  const fork = planned && (await applyCatchUp(planned, copy, { vault, janitor: vault, clock, signal, onObject() {} }));
  const trust = await resolveTrustedKeys(vault, publicKeys);
  return { fork, own: await carryOverForks({ vault, trust, signer: keys.signer, clock, signal }) };
}

/** The vault is back at its first backup. The second vault has those of days 1 to 3. */
async function createOlderVault() {
  const first = new MemoryVault();
  await backUp(first, [1]);
  const vault = clone(first);
  await backUp(first, [2, 3]);
  const second = new MemoryVault();
  await copyMissingVaultObjects(first, second);
  return { vault, second };
}

const listDays = (vault: Vault) =>
  Array.fromAsync(readAllSetsOrThrow(vault, 'toy-1'), ({ manifest }) => new Date(manifest.value.slot).getUTCDate());

async function expectBothSound(vault: MemoryVault, second: MemoryVault, network?: string): Promise<void> {
  await copyMissingVaultObjects(vault, second, { recheck: 'documents' });
  for (const each of [vault, second]) expect(await verify(each)).toMatchObject({ status: 'proven', findings: [] });
  expect(await plan(vault, second, network)).toBeUndefined();
}

test('a plan does not list each of the vault’s folders again', async () => {
  const copy = new MemoryVault();
  await backUp(copy, [1, 2]);
  const vault = new MemoryVault();
  const list = jest.spyOn(vault, 'list');

  expect((await plan(vault, copy))?.take).toHaveLength(copy.objects.size);
  expect(list.mock.calls.map(([prefix]) => prefix).sort()).toEqual(['', 'keys/', 'sets/toy-1/manifests/']);
});

describe('catching up from a copy that lacks a manifest', () => {
  /** The copy has the backups of days 1, 3 and 4, and the vault the first `count` of all four. */
  async function createGap(count: number, { signer } = keys) {
    const days = [1, 2, 3, 4];
    const copy = new MemoryVault();
    await backUp(copy, days.slice(0, count));
    const vault = clone(copy);
    await backUp(copy, days.slice(count));

    copy.objects.delete(getManifestKey('toy-1', 2));
    await acceptGap({ vault: copy, signer, clock }, { node: 'toy-1', from: 2, to: 2 }, 'toy-net', 'operator');
    return { vault, copy };
  }

  test.each([
    [0, [1, 3, 4]],
    [1, [1, 3, 4]],
    [2, [1, 2, 3, 4]],
  ])('a vault with %i backups gets the others if the gap was accepted', async (count, seqs) => {
    const { vault, copy } = await createGap(count);

    expect(await catchUp(vault, copy)).toEqual({ fork: undefined, own: [] });

    expect(await listManifestSeqs(vault, 'toy-1')).toEqual(seqs);
    expect((await verify(vault)).findings.filter(({ level }) => level === 'violation')).toEqual([]);
    expect(await plan(vault, copy)).toBeUndefined();
  });

  test('is refused if an unknown key has accepted the gap', async () => {
    const { vault, copy } = await createGap(0, generateKeys());

    await expect(plan(vault, copy)).rejects.toMatchObject({ name: 'CatchUpRefused' });
  });

  test('is refused if the gap has grown', async () => {
    const { vault, copy } = await createGap(0);
    copy.objects.delete(getManifestKey('toy-1', 3));

    await expect(plan(vault, copy)).rejects.toMatchObject({ name: 'CatchUpRefused' });
  });
});

describe('catching up a vault that was rolled back', () => {
  test.each([
    ['behind', []],
    ['forked', [4]],
    ['forked', [4, 5, 6]],
  ] as const)(
    'an outdated main vault (%s, with extra backups %j) is resynced from the unchanged off-site vault',
    async (state, own) => {
      const { vault, second } = await createOlderVault();
      await backUp(vault, own);
      const before = new Map(second.objects);
      expect(await inspectSecondVault(vault, second, 'toy-1')).toMatchObject({ state });
      await expect(copyMissingVaultObjects(vault, second)).rejects.toMatchObject({ name: 'VaultOutdated' });
      await catchUp(vault, second);
      expect(second.objects).toEqual(before);
      expect(await listDays(vault)).toEqual([1, 2, 3, ...own]);
      await expectBothSound(vault, second);
      expect(await inspectSecondVault(vault, second, 'toy-1')).toMatchObject({ state: 'ok' });
    },
  );

  test.each([false, true])(
    'a backup held for a restore is not pruned after `catch-up` (off-site vault has holds too: %s)',
    async (hasHolds) => {
      const { vault, second } = await createOlderVault();
      await backUp(vault, [4, 5, 6]);
      const hold = (place: Vault, seq: number, until: number) =>
        placeRetentionHold({ node: 'toy-1', seq, by: 'a restore', until: day(until) }, { vault: place, clock });
      if (hasHolds) await hold(second, 3, 19);
      // Those of days 1, 4 and 5. The last one is released again.
      for (const seq of [1, 2, 3]) await hold(vault, seq, 21);
      await hold(vault, 3, 19);
      await catchUp(vault, second);
      await keepLast(vault, 1);
      const sets = await Array.fromAsync(readAllSetsOrThrow(vault, 'toy-1'));
      const kept = sets.filter(({ tombstone }) => tombstone === undefined).map(({ manifest }) => manifest.value.seq);
      // A hold that was not set aside also protects the copy's backup with its number, until it ends.
      expect(kept).toEqual(hasHolds ? [1, 4, 6] : [1, 2, 4, 6]);
      await expectBothSound(vault, second);
    },
  );

  test('if the main and off-site vaults have different backups for one time, a resync prefers the off-site one', async () => {
    const { vault, second } = await createOlderVault();
    await backUp(vault, [3.5, 4]);
    const { fork, own } = await catchUp(vault, second);
    expect(own).toEqual([
      { fork, was: 'toy-1/2' },
      { fork, was: 'toy-1/3', now: 'toy-1/4' },
    ]);
    expect((await verify(clone(vault, `${fork}/`), ['toy-1/2'])).sets).toMatchObject([{ status: 'proven' }]);
    await expectBothSound(vault, second);
  });

  test('an outdated main vault is refilled from the off-site vault, even if backups have expired in both', async () => {
    const { vault, second } = await createOlderVault();
    await keepLast(second, 1);
    await backUp(vault, [4, 5, 6]);
    await keepLast(vault, 2);
    await catchUp(vault, second);
    const { sets } = await verify(vault);
    expect(sets.map(({ expired }) => expired)).toEqual([true, true, false, false, false]);
    expect(await listDays(vault)).toEqual([1, 2, 3, 5, 6]);
    await expectBothSound(vault, second);
  });

  test.each([
    ['is renumbered after the off-site backups', [4], 2, 'toy-1/4'],
    ['has expired', [4, 5], 1, undefined],
    ['is set aside as diverged', [3.5], 2, undefined],
  ])(
    'updating an outdated vault from the off-site one keeps a restore’s record if the backup it used %s',
    async (_, own, kept, set) => {
      const { vault, second } = await createOlderVault();
      await backUp(vault, own);
      const at = toInstant(day(6));
      await appendRestoreEntry(vault, keys.signer, {
        network: NetworkName.parse('toy-net'),
        node: NodeName.parse('toy-1'),
        act: 'restored',
        plan: sha256(Buffer.from('plan')),
        set: 'toy-1/2',
        manifest: sha256(vault.objects.get(getManifestKey('toy-1', 2)) ?? Buffer.alloc(0)),
        at,
        user: 'ada',
        by: 'ada',
      });
      await keepLast(vault, kept);
      await catchUp(vault, second);
      const restore = await findNewestRestoreOrUndo(vault, 'toy-1');
      expect([restore?.at, restore?.set]).toEqual([at, set]);
      await expectBothSound(vault, second);
    },
  );

  test('a record that was set aside is carried over even if the newest one of its log is damaged', async () => {
    const { vault, second } = await createOlderVault();
    const takeover = { node: NodeName.parse('toy-1'), seq: Seq.parse(1), at: toInstant(day(4)), seen: [] };
    await recordTakeover(second, { ...takeover, to: 'theirs' });
    await recordTakeover(vault, { ...takeover, to: 'ours' });
    const planned = await plan(vault, second);
    if (planned) await applyCatchUp(planned, second, { vault, janitor: vault, clock, signal, onObject() {} });
    vault.objects.set(getTakeoverKey('toy-1', 1), Buffer.from('damaged'));
    const trust = await resolveTrustedKeys(vault, publicKeys);
    await carryOverForks({ vault, trust, signer: keys.signer, clock, signal });
    expect(await readNewestTakeover(vault, 'toy-1')).toMatchObject({ n: 2, to: 'ours' });
    expect(vault.objects.get(getTakeoverKey('toy-1', 1))).toEqual(Buffer.from('damaged'));
  });

  describe('when the lost backup reached the second vault without its manifest', () => {
    /** Both branches have a second backup, for the same slot. */
    async function createInterruptedCopy({ isExpired = false } = {}) {
      const first = new MemoryVault();
      await backUp(first, [1]);
      const vault = clone(first);
      const second = clone(first);
      await backUp(first, isExpired ? [2, 3] : [2]);
      if (isExpired) await keepLast(first, 1);
      const putOnce: Vault['putOnce'] = (key, body) =>
        key === getManifestKey('toy-1', 2) ? Promise.reject(new Error('killed')) : second.putOnce(key, body);
      const mortal: MemoryVault = Object.assign(Object.create(second), { putOnce });
      await expect(copyMissingVaultObjects(first, mortal)).rejects.toThrow('killed');
      await backUp(vault, [2.5]);
      return { vault, second };
    }

    test.each([false, true])(
      'copying off-site recovers if the main vault lost a backup that was half copied (expired: %s)',
      async (isExpired) => {
        const { vault, second } = await createInterruptedCopy({ isExpired });
        await copyMissingVaultObjects(vault, second, { janitor: second });
        expect(await verify(second)).toMatchObject({ status: 'proven', sets: [{}, { expired: false }] });
        expect((await plan(new MemoryVault(), second))?.damage).toEqual([]);
      },
    );

    test('off-site copying fails if it may not delete a half-copied backup that the main vault no longer has', async () => {
      const { vault, second } = await createInterruptedCopy();
      await expect(copyMissingVaultObjects(vault, second)).rejects.toMatchObject({ name: 'CopyDamaged' });
    });
  });

  test('resyncing an outdated vault protects an off-site backup that has newer ledger data than the node', async () => {
    const { vault, second } = await createOlderVault();
    await backUp(second, [4], { ...healthy, ledger: buildReading('ledger', 'end', 207) });
    await backUp(vault, [5]);
    await catchUp(vault, second);
    expect(await readOpenRollbacks(vault, 'toy-1')).toMatchObject([{ seq: 4 }]);
  });

  test('after catching up from its off-site copy, a vault protects the newest backup from before a rollback', async () => {
    const vault = new MemoryVault();
    const ahead = { ...healthy, ledger: buildReading('ledger', 'end', 207) };
    await backUp(vault, [1], ahead);
    const second = clone(vault);
    await backUp(second, [2], ahead);
    await keepLast(second, 1);
    await backUp(vault, [3]);
    expect(await readOpenRollbacks(vault, 'toy-1')).toMatchObject([{ seq: 1 }]);
    await catchUp(vault, second);
    expect(await readOpenRollbacks(vault, 'toy-1')).toMatchObject([{ seq: 2 }]);
  });

  test('resyncing from the off-site vault can be resumed after an interruption at any write', async () => {
    const { vault: forked, second } = await createOlderVault();
    await backUp(forked, [3.5, 4]);
    for (let allowed = 0, isDone = false; !isDone; allowed += 3) {
      const vault = clone(forked);
      let left = allowed;
      const countDown = () => (left-- > 0 ? Promise.resolve() : Promise.reject(new Error('killed')));
      const mortal: MemoryVault = Object.assign(Object.create(vault), {
        putOnce: (key: string, body: Uint8Array) => countDown().then(() => vault.putOnce(key, body)),
        remove: (key: string) => countDown().then(() => vault.remove(key)),
      });
      isDone = await catchUp(mortal, second).then(Boolean, (error: Error) => error.message !== 'killed');
      await catchUp(vault, second);
      expect([allowed, await listDays(vault), (await verify(vault)).status]).toEqual([allowed, [1, 2, 3, 4], 'proven']);
    }
  });

  test('a catch-up that is killed after its last manifest brings the other records when it is run again', async () => {
    const { vault: older, second } = await createOlderVault();
    await placeRetentionHold({ node: 'toy-1', seq: 2, by: 'a restore', until: day(21) }, { vault: second, clock });
    await keepLast(second, 1);
    const wanted = (await plan(older, second))?.take.map(({ key }) => key) ?? [];
    const records = wanted.slice(wanted.indexOf(getManifestKey('toy-1', 3)) + 1);
    expect(records).toEqual(expect.arrayContaining(['holds/toy-1/00000001.json', getTombstoneKey('toy-1', 1)]));
    await catchUp(older, second);
    for (const at of records.keys()) {
      const vault = clone(older);
      for (const key of records.slice(at)) vault.objects.delete(key);
      await catchUp(vault, second);
      expect(records.filter((key) => !vault.objects.has(key))).toEqual([]);
    }
  });

  test.each([
    ['with its backup', []],
    ['before its backup', [getManifestKey('toy-1', 1), getManifestKey('toy-1', 2)]],
  ])(
    'a backup that expires again in an older vault stops no copy, if its first tombstone arrived %s',
    async (_, notCopied) => {
      const first = new MemoryVault();
      await backUp(first, [1, 2]);
      const vault = clone(first);
      await keepLast(first, 1);
      const second = new MemoryVault();
      await copyMissingVaultObjects(first, second);
      for (const key of notCopied) second.objects.delete(key);
      await keepLast(vault, 1, day(21));
      await backUp(vault, [22]);
      await expectBothSound(vault, second);
      await expectBothSound(vault, second);

      const key = getTombstoneKey('toy-1', 1);
      second.objects.set(
        key,
        Buffer.from(String(Buffer.from(second.objects.get(key) ?? [])).replace('-11-20', '-11-19')),
      );
      await expect(copyMissingVaultObjects(vault, second, { recheck: 'documents' })).rejects.toThrow(key);
    },
  );

  test('a copy is not newer because backups have expired only there', async () => {
    const { second } = await createOlderVault();
    const vault = clone(second);
    await keepLast(second, 1);
    expect(await plan(vault, second)).toBeUndefined();
  });

  test('retention refuses to run until an interrupted resync from the off-site vault has finished', async () => {
    const { vault, second } = await createOlderVault();
    await backUp(vault, [4]);
    const planned = await plan(vault, second);
    if (planned) await applyCatchUp(planned, second, { vault, janitor: vault, clock, signal, onObject() {} });
    await expect(assertCatchUpFinished(vault, 'toy-1')).rejects.toMatchObject({ name: 'RetentionRefused' });
    await catchUp(vault, second);
    await expect(assertCatchUpFinished(vault, 'toy-1')).resolves.toBeUndefined();
  });

  test('a vault refuses to catch up from a copy that still has backups which an earlier catch-up discarded', async () => {
    const { vault, second } = await createOlderVault();
    await backUp(vault, [4]);
    const onOldBranch = clone(vault);
    await catchUp(vault, second);
    await expect(plan(vault, onOldBranch)).rejects.toMatchObject({ name: 'CopyOnOldBranch' });
  });

  test('resyncing from the off-site vault copies nothing that an unknown key has signed', async () => {
    const { vault, second } = await createOlderVault();
    await backUp(second, [4], healthy, generateKeys());
    await expect(plan(vault, second)).rejects.toThrow('an unknown key');
  });

  test('resyncing from the off-site vault detects a tampered file there before it changes anything', async () => {
    const { vault, second } = await createOlderVault();
    const key = [...second.objects.keys()].findLast((each) => each.endsWith('.bin')) ?? '';
    second.objects.set(key, Buffer.alloc(second.objects.get(key)?.length ?? 0));
    const planned = await plan(vault, second);
    expect(planned?.damage).toEqual([`${key} is missing or has changed`]);
    expect(planned?.take.map((each) => each.key)).not.toContain(key);
  });

  test('`catch-up` takes the off-site vault’s chain backups, and moves conflicting local ones to a folder', async () => {
    const run = async (vault: MemoryVault, blocks: number, slot: string) =>
      (await createHistoryRunner({ vault, keys, network: 'acme', now: clock.now }, blocks)).run(slot);
    const second = new MemoryVault();
    await run(second, 10, 'one');
    const vault = clone(second);
    await run(second, 15, 'two');
    await run(vault, 20, 'two');
    await run(vault, 25, 'three');
    await expect(copyMissingVaultObjects(vault, second)).rejects.toMatchObject({ name: 'VaultOutdated' });
    const { fork } = await catchUp(vault, second, 'acme');
    const proven = (number: number) => [{ status: 'proven', head: { number }, findings: [] }];
    expect((await verify(vault)).chains).toMatchObject(proven(14));
    expect((await verify(clone(vault, `${fork}/`))).chains).toMatchObject(proven(24));
    await run(vault, 30, 'three');
    await expectBothSound(vault, second, 'acme');
  });

  describe('when `catch-up` of a chain is killed', () => {
    const run = async (vault: MemoryVault, blocks: number, slot: string) =>
      (await createHistoryRunner({ vault, keys, network: 'acme', now: clock.now }, blocks)).run(slot);

    async function createForkedChain() {
      const second = new MemoryVault();
      await run(second, 2, 'one');
      const forked = clone(second);
      await run(second, 3, 'two');
      await run(forked, 4, 'three');
      return { forked, second };
    }

    const checkChain = (vault: Vault) =>
      readChainBackups('consortium', {
        vault,
        now: clock.now(),
        network: NetworkName.parse('acme'),
        lookupProtocol,
        readTrust: () => resolveTrustedKeys(vault, publicKeys),
        verifySnapshots: async () => [],
        inspectSecret: async () => ({}),
        readEvidence: async () => NO_EVIDENCE,
      });

    test('the chain stays restorable, whichever removal was the last', async () => {
      const { forked, second } = await createForkedChain();
      for (let allowed = 0, isDone = false; !isDone; allowed += 1) {
        const vault = clone(forked);
        let left = allowed;
        const mortal: MemoryVault = Object.assign(Object.create(vault), {
          remove: (key: string) => (left-- > 0 ? vault.remove(key) : Promise.reject(new Error('killed'))),
        });
        isDone = await catchUp(mortal, second, 'acme').then(Boolean, (error: Error) => error.message !== 'killed');
        await catchUp(vault, second, 'acme');
        expect([allowed, await checkChain(vault)]).toMatchObject([
          allowed,
          { usable: { id: 'consortium/2' }, rejections: [] },
        ]);
      }
    });

    test('a record that 0.4.0 has left without its file is no damage, and hides none', async () => {
      const { forked, second } = await createForkedChain();
      const findKey = (of: MemoryVault, prefix: string) =>
        [...of.objects.keys()].find((key) => key.startsWith(prefix)) ?? '';
      const vault = clone(forked);
      await catchUp(vault, second, 'acme');
      const record = findKey(forked, 'chain/consortium/records/three');
      expect(await vault.putOnce(record, (await forked.get(record)) ?? Buffer.alloc(0))).toBe(true);
      expect(await checkChain(vault)).toMatchObject({ usable: { id: 'consortium/2' }, rejections: [] });
      await run(vault, 5, 'four');
      expect(await checkChain(vault)).toMatchObject({ usable: { id: 'consortium/3' }, rejections: [] });
      expect((await verify(vault)).status).toBe('proven');

      // The file of an unsealed run makes up the number.
      await run(forked, 6, 'five');
      for (const key of ['five', 'records/five'].map((name) => findKey(forked, `chain/consortium/${name}`)))
        await vault.putOnce(key, (await forked.get(key)) ?? Buffer.alloc(0));
      const lost = findKey(vault, 'chain/consortium/two');
      await vault.remove(lost);
      expect((await checkChain(vault)).newest?.findings).toMatchObject([{ code: 'ARTIFACT_MISSING', about: lost }]);
    });
  });
});
