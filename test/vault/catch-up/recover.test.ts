import { describe, expect, test } from '@jest/globals';
import { NodeName } from '#core/names.ts';
import { toSlot } from '#core/time/schedule.ts';
import type { Vault } from '#core/vault.ts';
import { getProtocol } from '#protocols/registry.ts';
import { applyCatchUp } from '#vault/catch-up/apply.ts';
import { carryOverForks } from '#vault/catch-up/carry-over.ts';
import { planCatchUp } from '#vault/catch-up/plan.ts';
import { recoverBucket } from '#vault/catch-up/recover.ts';
import { readHistories, type VersionSource } from '#vault/catch-up/versions.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { getManifestKey } from '#vault/layout/layout.ts';
import { endorseKey, resolveTrustedKeys } from '#vault/logs/trust.ts';
import { applyRetention, planRetention } from '#vault/retention/retain.ts';
import { placeRetentionHold } from '#vault/sets/holds.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { VersionedVault } from '../../fakes/versioned-vault.ts';
import { createHistoryRunner } from '../../support/chain/toy-history.ts';
import { generateKeys, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const publicKeys = [keys.publicKey];
const signal = AbortSignal.any([]);
const day = (n: number): Date => new Date(Date.UTC(2026, 10, n));
let seconds = 0;
const clock = { now: () => new Date(day(20).getTime() + 1000 * seconds++) };
const lookupProtocol = (name: string) => (name === 'toy' ? toyProtocol : getProtocol(name));
const verify = (vault: Vault) => verifyVault({ vault, publicKeys, lookupProtocol, depth: 'bytes' });
const createEmptyVault = (): MemoryVault => Object.assign(new MemoryVault(), { url: 'memory:new' });
const findKeys = (vault: MemoryVault, pattern: RegExp) => [...vault.objects.keys()].filter((key) => pattern.test(key));
const ofBackup = (n: number) => new RegExp(`runs/2026-11-0${n}|manifests/0000000${n}`);

async function backUp<V extends MemoryVault>(vault: V, days: readonly number[], signing = keys): Promise<V> {
  for (const n of days) await runToyBackup({ vault, keys: signing, now: () => day(n) }, toSlot(day(n)));
  return vault;
}

async function keepLast(vault: MemoryVault, count: number): Promise<void> {
  const keep = { keepLast: count };
  const request = { vault, node: 'toy-1', keep, timeZone: 'UTC', network: 'toy-net', now: day(20), publicKeys };
  await applyRetention(await planRetention(request), { vault, janitor: vault, signer: keys.signer, clock });
}

interface Options {
  readonly into?: MemoryVault;
  readonly asOf?: Date | undefined;
  readonly isSecond?: boolean;
  readonly network?: string;
  /** Keys of which the store has lost every version. */
  readonly lost?: RegExp;
}

async function catchUp(copy: Vault, vault: MemoryVault, network = 'toy-net', isRecovered = false) {
  const request = { vault, copy: { vault: copy, isMember: false, isRecovered }, network, chains: [] };
  const plan = await planCatchUp({ ...request, publicKeys, lookupProtocol, signal });
  if (plan) await applyCatchUp(plan, copy, { vault, janitor: vault, clock, signal, onObject() {} });
  const trust = await resolveTrustedKeys(vault, publicKeys);
  await carryOverForks({ vault, trust, signer: keys.signer, clock, signal });
  return plan;
}

async function recover(bucket: VersionedVault, options: Options = {}) {
  const { into: vault = createEmptyVault(), asOf, isSecond = false, network = 'toy-net', lost } = options;
  const recovery = await recoverBucket(bucket, {
    histories: new Map([...(await readHistories(bucket))].filter(([key]) => !lost?.test(key))),
    read: bucket.versions.read,
    time: asOf?.getTime() ?? Infinity,
    isSecondVault: async () => isSecond,
    onUnreadable() {},
    network,
    publicKeys,
    signal,
  });
  const plan = await catchUp(recovery.vault, vault, network, true);
  const { status, sets } = await verify(vault);
  const kept = sets.flatMap(({ slot, expired }) => (expired || !slot ? [] : new Date(slot).getUTCDate()));
  const leftOut = recovery.leftOut.map(({ backup, reason }) => `${backup} ${reason}`);
  return { ...recovery, vault, plan, status, kept, leftOut };
}

test('the logs of all nodes and the records are read side by side', async () => {
  const bucket = new VersionedVault();
  for (const node of ['toy-1', 'toy-2'])
    await runToyBackup({ vault: bucket, keys, now: () => day(1) }, toSlot(day(1)), { node: NodeName.parse(node) });
  const begun: string[] = [];
  const read: VersionSource['read'] = (version) => {
    begun.push(version.key);
    return bucket.versions.read(version);
  };
  const request = { histories: await readHistories(bucket), read, time: Infinity, onUnreadable() {} };
  await recoverBucket(bucket, { ...request, network: 'toy-net', publicKeys, signal });

  // A signature is read only after its manifest has arrived.
  const firstRound = begun
    .slice(
      0,
      begun.findIndex((key) => /manifests.*\.sig$/.test(key)),
    )
    .join();
  expect(firstRound).toMatch(/toy-2\/manifests/);
  expect(firstRound).toMatch(/leases\/toy-2/);
});

const ATTACKS: Record<string, (bucket: VersionedVault) => Promise<void>> = {
  'is deleted': (bucket) => bucket.removeAll(),
  'is overwritten': async (bucket) => {
    for (const key of findKeys(bucket, /./)) bucket.overwrite(key, 'pay us');
  },
  'is overwritten, and every manifest deleted': async (bucket) => {
    for (const key of findKeys(bucket, /./)) bucket.overwrite(key, 'pay us');
    await bucket.removeAll(/manifests\/\d+\.json/);
  },
  'is replaced by junk of its size': async (bucket) => {
    for (const [key, { length }] of [...bucket.objects]) {
      await bucket.remove(key);
      await bucket.putOnce(key, Buffer.alloc(length));
    }
  },
};

describe.each(Object.entries(ATTACKS))('if every file %s', (_, attack) => {
  test.each(['a new vault', 'the same vault'])('%s gets every backup, tombstone and hold back', async (where) => {
    const bucket = await backUp(new VersionedVault(), [1, 2, 3]);
    await keepLast(bucket, 2);
    await placeRetentionHold({ node: 'toy-1', seq: 2, by: 'a restore', until: day(30) }, { vault: bucket, clock });
    const before = [...bucket.objects].filter(([key]) => !/^evidence|summaries/.test(key));
    await attack(bucket);
    const into = where === 'a new vault' ? createEmptyVault() : bucket;
    expect(await recover(bucket, { into })).toMatchObject({
      status: 'proven',
      kept: [2, 3],
      leftOut: ['toy-1/1 expired'],
    });
    expect(before.filter(([key, bytes]) => Buffer.compare(bytes, into.objects.get(key) ?? Buffer.alloc(0)))).toEqual(
      [],
    );
    expect((await recover(bucket, { into })).plan).toBeUndefined();
  });

  test.each(['a new vault', 'the same vault'])('%s gets the files of a chain back', async (where) => {
    const bucket = new VersionedVault();
    for (const blocks of [3, 5])
      await (await createHistoryRunner({ vault: bucket, keys, network: 'acme', now: clock.now }, blocks)).run(
        `to-${blocks}`,
      );
    await attack(bucket);
    const { vault } = await recover(bucket, { network: 'acme', ...(where === 'the same vault' && { into: bucket }) });
    expect(await verify(vault)).toMatchObject({ status: 'proven', chains: [{ head: { number: 4 } }] });
  });
});

test('after a slow deletion, all backups come back, also as of a time at which some were deleted', async () => {
  const bucket = await backUp(new VersionedVault(), [1, 2]);
  await bucket.removeAll(ofBackup(1));
  await backUp(bucket, [3]);
  await bucket.removeAll(ofBackup(2));
  const asOf = bucket.now;
  await backUp(bucket, [4]);
  expect(await recover(bucket)).toMatchObject({ status: 'proven', kept: [1, 2, 3, 4], leftOut: [] });
  expect(await recover(bucket, { asOf })).toMatchObject({ kept: [1, 2, 3], leftOut: ['toy-1/4 later'] });
  expect(await recover(bucket, { into: bucket })).toMatchObject({ status: 'proven', kept: [1, 2, 3, 4] });
});

test('thousands of junk versions, delete markers and keys do not end a recovery', async () => {
  const bucket = await backUp(new VersionedVault(), [1, 2]);
  for (const key of [getManifestKey('toy-1', 1), 'format.json', ...findKeys(bucket, /01T.*app\.bin/)]) {
    const junk = Buffer.alloc(bucket.objects.get(key)?.length ?? 0);
    for (let n = 0; n < 1000; n += 1) await bucket.remove(key).then(() => bucket.putOnce(key, junk));
  }
  const added = [getManifestKey('toy-1', 99_999_999), 'holds/toy-1/00000007.json', getManifestKey('other', 1)];
  for (const key of added) await bucket.putOnce(key, Buffer.from('{}'));
  expect(await recover(bucket)).toMatchObject({
    status: 'proven',
    kept: [1, 2],
    ignored: ['holds/toy-1/00000007.json'],
    leftOut: ['other/1 unsigned', 'toy-1/99999999 unsigned'],
  });
});

test('a version that does not match its digest is never used, and its backup is named', async () => {
  const bucket = await backUp(new VersionedVault(), [1]);
  const [key = ''] = findKeys(bucket, /app\.bin/);
  const forged = new VersionedVault();
  for (const [each, bytes] of bucket.objects)
    await forged.putOnce(each, each === key ? Buffer.alloc(bytes.length) : bytes);
  for (const versions of [1, 2]) {
    const { vault, plan } = await recover(forged);
    expect([versions, plan?.incomplete, vault.objects.has(key)]).toEqual([versions, ['toy-1/1'], false]);
    forged.overwrite(key, 'x'.repeat(bucket.objects.get(key)?.length ?? 0));
  }
});

test('the newer backups come back if the oldest files are gone for good', async () => {
  const bucket = await backUp(new VersionedVault(), [1, 2, 3]);
  const { kept, leftOut, plan } = await recover(bucket, { lost: /^format|^keys|2026-11-01|manifests\/00000001/ });
  expect([kept, leftOut, plan?.damage]).toEqual([[2, 3], ['toy-1/1 unsigned'], [expect.stringContaining('00000001')]]);
});

test('with a time, no later manifest, endorsement, tombstone or hold counts', async () => {
  const bucket = await backUp(new VersionedVault(), [1, 2]);
  const asOf = bucket.now;
  const thief = generateKeys();
  await endorseKey(bucket, keys.signer, thief.publicKey);
  await backUp(bucket, [3], thief);
  await keepLast(bucket, 1);
  await placeRetentionHold({ node: 'toy-1', seq: 3, by: 'a thief', until: day(30) }, { vault: bucket, clock });
  const { vault, ...result } = await recover(bucket, { asOf });
  expect(result).toMatchObject({ status: 'proven', kept: [1, 2] });
  expect(findKeys(vault, /endorsed|tombstones|holds|00000003/)).toEqual([]);
  expect(await recover(bucket)).toMatchObject({ kept: [3], leftOut: ['toy-1/1 expired', 'toy-1/2 expired'] });
});

test('a manifest of an unknown key, or of another history, is named and not taken', async () => {
  const bucket = await backUp(await backUp(new VersionedVault(), [1, 2]), [3], generateKeys());
  expect(await recover(bucket)).toMatchObject({ kept: [1, 2], leftOut: ['toy-1/3 unknown-key'] });
  const other = await backUp(new MemoryVault(), [4, 5, 6]);
  await bucket.removeAll(/manifests\/00000003/);
  for (const key of findKeys(other, /2026-11-06.*\/1\/|manifests\/00000003/))
    await bucket.putOnce(key, other.objects.get(key) ?? Buffer.alloc(0));
  expect(await recover(bucket)).toMatchObject({
    kept: [1, 2],
    leftOut: ['toy-1/3 other-history'],
    restartedAt: undefined,
  });
});

test('a manifest that was moved to a fork is never revived', async () => {
  const bucket = await backUp(new VersionedVault(), [1]);
  const second = createEmptyVault();
  await copyMissingVaultObjects(bucket, second);
  await backUp(bucket, [2, 3]);
  await catchUp(await backUp(second, [4]), bucket);
  await bucket.removeAll();
  const leftOut = ['toy-1/2 set-aside', 'toy-1/3 set-aside'];
  expect(await recover(bucket)).toMatchObject({ status: 'proven', kept: [1, 4], leftOut, restartedAt: undefined });
});

test('a vault that was emptied and used again gives both histories', async () => {
  const bucket = await backUp(new VersionedVault(), [1, 2, 3]);
  await bucket.removeAll();
  await backUp(bucket, [4]);
  for (const into of [createEmptyVault(), bucket]) {
    const { kept, restartedAt: asOf } = await recover(bucket, { into });
    expect(kept).toEqual([4]);
    expect(await recover(bucket, { into, asOf })).toMatchObject({ status: 'proven', kept: [1, 2, 3, 4] });
  }
  expect(await recover(bucket)).toMatchObject({ kept: [1, 2, 3, 4], leftOut: [], restartedAt: undefined });
});

test('from a second vault, an expired backup is taken if all its files match', async () => {
  const first = await backUp(new MemoryVault(), [1, 2, 3]);
  const second = new VersionedVault();
  await copyMissingVaultObjects(first, second);
  await keepLast(first, 1);
  await copyMissingVaultObjects(first, second);
  expect(await recover(second)).toMatchObject({ status: 'proven', kept: [1, 2, 3] });
  await second.removeAll();
  expect(await recover(second, { isSecond: true })).toMatchObject({ status: 'proven', kept: [1, 2, 3] });
  expect(await recover(second, { isSecond: true, lost: /01T.*app\.bin/ })).toMatchObject({
    status: 'proven',
    kept: [2, 3],
  });
});

test('a vault without versions gets an old backup back from its copy, and keeps what only the copy has expired', async () => {
  const vault = await backUp(createEmptyVault(), [1, 2, 3, 4]);
  const second = new MemoryVault();
  await copyMissingVaultObjects(vault, second);
  await keepLast(second, 3);
  for (const seq of [3, 4])
    await placeRetentionHold({ node: 'toy-1', seq, by: 'a restore', until: day(30) }, { vault, clock });
  for (const key of findKeys(vault, /^holds/)) second.objects.set(key, vault.objects.get(key) ?? Buffer.alloc(0));
  second.objects.set('holds/toy-1/00000002.json', Buffer.from('rotten'));
  for (const key of [...findKeys(vault, ofBackup(2)), ...findKeys(vault, /01T.*receipts/)]) vault.objects.delete(key);
  for (const key of findKeys(vault, /03T.*\.bin|^keys|^holds.*1\.json/)) vault.objects.set(key, Buffer.from('pay us'));
  await catchUp(second, vault);
  expect(await verify(vault)).toMatchObject({ status: 'proven', sets: Array(4).fill({ expired: false }) });
});
