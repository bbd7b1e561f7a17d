import { beforeAll, describe, expect, jest, test } from '@jest/globals';
import { toCanonicalBytes } from '#core/canonical.ts';
import type { RetentionSummary } from '#core/sets/summary.ts';
import { toSlot } from '#core/time/schedule.ts';
import { readStoredSets } from '#features/restore/survey/stored-sets.ts';
import { getProtocol } from '#protocols/registry.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { isVaultKey } from '#vault/files/uncited.ts';
import { getManifestKey, getTombstoneKey } from '#vault/layout/layout.ts';
import { putSigned } from '#vault/logs/documents.ts';
import { SETS } from '#vault/logs/manifest-log.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { storeSignerPublicKey } from '#vault/logs/trust.ts';
import { claimSlotLease } from '#vault/records/leases.ts';
import { toRetentionResults } from '#vault/retention/results.ts';
import { applyRetention, planRetention, RetentionRefused } from '#vault/retention/retain.ts';
import { placeRetentionHold } from '#vault/sets/holds.ts';
import { listKeptSeqs, readKeptSetsNewestFirst } from '#vault/sets/kept.ts';
import { acceptOpenRollbacks } from '#vault/sets/rollbacks.ts';
import { listNewestLeaseKeys } from '#vault/sets/slots.ts';
import { getSummaryKey, readRetentionSummary } from '#vault/sets/summary.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import {
  listTimesUpTo,
  NETWORK,
  recordReads,
  runRetention,
  writeToyBackups,
} from '../../support/growth/long-histories.ts';
import { chooseStoredSet } from '../../support/sets/choose-set.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const node = 'node-1';
const NOW = new Date('2026-11-01T00:00:00Z');
const KEPT = 3;
const addHours = (hours: number) => new Date(NOW.getTime() + hours * 3_600_000);
const retain = (vault: CountingVault, now = NOW) => runRetention({ vault, keys, node }, vault, KEPT, now);
const trusted = { publicKeys: [keys.publicKey], lookupProtocol: getProtocol };
const choose = (vault: CountingVault, set?: string) => chooseStoredSet(node, { vault, ...trusted, set, now: NOW });

/** The ledger end falls at backup 10, without a restore. */
async function buildVault(count: number): Promise<CountingVault> {
  const vault = new CountingVault();
  const times = listTimesUpTo(NOW, count, 4);
  const getLedgerEnd = (time: Date) => times.indexOf(time) + (times.indexOf(time) < 9 ? 1000 : 0);
  await writeToyBackups({ vault, keys, node }, times, { getLedgerEnd });
  await acceptOpenRollbacks({ vault, clock: { now: () => NOW } }, node, 'a test');
  await retain(vault);
  return vault;
}

async function requireSummary(vault: CountingVault): Promise<RetentionSummary> {
  const summary = await readRetentionSummary(vault, node);
  if (summary === undefined) throw new Error('the vault has no summary');
  return summary;
}

let small: CountingVault;
let large: CountingVault;
beforeAll(async () => {
  small = await buildVault(40);
  large = await buildVault(400);
});

test.each<[string, (vault: CountingVault) => Promise<unknown>]>([
  ['idle retention', retain],
  ['the list of kept backups', (vault) => listKeptSeqs(vault, node)],
  ['the newest kept backup', (vault) => readKeptSetsNewestFirst(vault, node).next()],
  ['the choice of a backup to restore', choose],
  [
    'a comparison of nodes',
    (vault) => readStoredSets(new Set([node]), { vault, ...trusted, accept: [], now: NOW }, undefined),
  ],
])('the number of storage requests for %s barely grows with ten times as many backups', async (_, work) => {
  expect(await large.count(() => work(large))).toBeLessThanOrEqual(1.5 * (await small.count(() => work(small))));
});

test('a retention that deletes lists tombstones and chunks once, and has nothing to record', async () => {
  const vault = new CountingVault();
  await writeToyBackups({ vault, keys, node }, listTimesUpTo(NOW, 2, 4));
  await recordReads({ vault, keys, node }, 2, (seq) => ({ seq }));
  const list = jest.spyOn(vault, 'list');
  const request = { vault, network: NETWORK, node, publicKeys: [keys.publicKey], timeZone: 'UTC', now: NOW };
  const plan = await planRetention({ ...request, keep: { keepLast: 1 } });
  const ports = { vault, janitor: vault, signer: keys.signer, clock: { now: () => NOW } };
  expect((await applyRetention(plan, ports)).expired).toEqual([`${node}/1`]);
  const listed = list.mock.calls.map(([prefix]) => prefix).filter((prefix) => /\/(tombstones|pieces)\/$/.test(prefix));
  expect(listed).toEqual([`sets/${node}/tombstones/`, `sets/${node}/pieces/`]);
  expect(toRetentionResults(plan)).toEqual([]);
  expect(toRetentionResults({ ...plan, hasFailedBefore: true })).toEqual([{ kind: 'task', task: 'retention' }]);
});

test('the list of a node’s latest backup runs includes manual runs and runs dated in the future', async () => {
  const vault = large.copy();
  const ports = { vault, clock: { now: () => NOW }, isHolderGone: () => false };
  for (const slot of [toSlot(addHours(1000)), 'by-hand']) await claimSlotLease(ports, SETS, 'test', { node, slot });
  const newest = await listNewestLeaseKeys(vault, node, addHours(500), 3);
  expect(newest.map((key) => key.split('/')[2])).toEqual(['by-hand', toSlot(addHours(1000)), toSlot(NOW)]);
  expect(await large.count(() => listNewestLeaseKeys(large, node, NOW, 8))).toBe(2);
});

test('a vault passes verification when it also holds a cached list of its backups', async () => {
  expect(await requireSummary(small)).toMatchObject({ seq: 40, open: [38, 39, 40], breaks: [9, 10] });
  const { status, findings } = await verifyVault({ vault: small, ...trusted, depth: 'bytes' });
  expect({ status, findings }).toEqual({ status: 'proven', findings: [] });
  expect([...small.objects.keys()].filter((key) => !isVaultKey(key))).toEqual([]);
});

describe('the retention cache is ignored', () => {
  test('retention ignores a cached backup list that is signed by an unknown key', async () => {
    const vault = small.copy();
    const { signer } = generateKeys();
    const forged = { ...(await requireSummary(vault)), open: [], signer: await storeSignerPublicKey(vault, signer) };
    await putSigned(vault, signer, getSummaryKey(forged), forged);
    expect(await listKeptSeqs(vault, node)).toEqual([38, 39, 40]);
    expect((await choose(vault)).id).toBe('node-1/40');
  });

  test.each([
    ['changed', (summary: RetentionSummary) => toCanonicalBytes({ ...summary, open: [1, 2, 3] })],
    ['not a valid document', () => Buffer.from('{')],
    ['too large', () => Buffer.alloc(5 * 2 ** 20)],
  ])('retention ignores its cached list of backups if that file is %s', async (_, spoil) => {
    const vault = small.copy();
    const summary = await requireSummary(vault);
    vault.overwrite(getSummaryKey(summary), spoil(summary));
    expect(await listKeptSeqs(vault, node)).toEqual([38, 39, 40]);
    expect((await retain(vault)).expired).toEqual([]);
  });

  test('the cached list of backups is discarded if the newest backup in it was replaced', async () => {
    const vault = small.copy();
    await vault.remove(getManifestKey(node, 40));
    await writeToyBackups({ vault, keys, node }, [addHours(4)]);
    expect(await readRetentionSummary(vault, node)).toBeUndefined();
  });

  test('retention in a copied vault deletes a leftover file of a backup that had expired in the original', async () => {
    const vault = Object.assign(small.copy(), { url: 'memory:copy' });
    const [artifact] = (await readManifest(vault, node, 5))?.value.components[0]?.artifacts ?? [];
    vault.overwrite(artifact?.key ?? '', Buffer.alloc(artifact?.size ?? 0));
    expect((await retain(vault)).bytes).toBe(artifact?.size);
  });
});

describe('after retention has written its cache', () => {
  test('retention counts backups made since it last cached the list of backups', async () => {
    const vault = small.copy();
    await writeToyBackups({ vault, keys, node }, [addHours(4), addHours(8)]);
    expect((await retain(vault, addHours(8))).expired).toEqual(['node-1/38', 'node-1/39']);
    expect(await Array.fromAsync(readKeptSetsNewestFirst(vault, node), ({ id }) => id)).toEqual([
      'node-1/42',
      'node-1/41',
      'node-1/40',
    ]);
  });

  test('retention does not ask for the tombstone of each kept backup, and still sees one that is newer than its cache', async () => {
    const vault = small.copy();
    await writeToyBackups({ vault, keys, node }, [addHours(4)]);
    await retain(vault, addHours(4));
    const get = jest.spyOn(vault, 'get');
    expect((await retain(vault, addHours(4))).damaged).toEqual([]);
    const asked = get.mock.calls.flatMap(([key]) => /tombstones\/0*(\d+)\.json$/.exec(key)?.[1] ?? []);
    expect(asked).toEqual(['38']);
  });

  test('a backup that is protected from deletion between two retention runs is kept until the protection ends', async () => {
    const vault = large.copy();
    const clock = { now: () => NOW };
    await placeRetentionHold({ node, seq: 398, by: 'a test', until: addHours(300) }, { vault, clock });
    const slot = toSlot(addHours(-1001));
    await claimSlotLease({ vault, clock, isHolderGone: () => false }, SETS, 'test', { node, slot });
    vault.overwrite(`sets/${node}/runs/${slot}/1/app.bin`, Buffer.from('half a dump'));
    await writeToyBackups({ vault, keys, node }, [addHours(180)]);
    expect(await retain(vault, addHours(180))).toMatchObject({ expired: [], swept: 1 });
    expect(await requireSummary(vault)).toMatchObject({ seq: 401, holds: { n: 1, active: [1] } });
    expect((await retain(vault, addHours(299))).expired).toEqual([]);
    expect((await retain(vault, addHours(301))).expired).toEqual(['node-1/398']);
  });

  test('a hold that takes the number of a lost one protects its backup, and does not stop the copy', async () => {
    const vault = small.copy();
    const hold = (by: string, hours: number) =>
      placeRetentionHold(
        { node, seq: 39, by, until: addHours(hours + 10) },
        { vault, clock: { now: () => addHours(hours) } },
      );
    const key = await hold('a test', 0);
    await writeToyBackups({ vault, keys, node }, [addHours(180)]);
    await retain(vault, addHours(180));
    expect(await requireSummary(vault)).toMatchObject({ holds: { n: 1, active: [] } });
    const second = vault.copy();
    await vault.remove(key);
    expect(await hold('a restore', 181)).toBe(key);
    await writeToyBackups({ vault, keys, node }, [addHours(184)]);
    expect((await retain(vault, addHours(184))).expired).toEqual([]);
    const copy = () => copyMissingVaultObjects(vault, second, { recheck: 'sizes' });
    await copy();
    second.overwrite(key, Buffer.from('{'));
    await expect(copy()).rejects.toMatchObject({ name: 'CopiesDiffer' });
  });

  test.each<[string, (vault: CountingVault) => unknown]>([
    ['a kept manifest is missing', (vault) => vault.remove(getManifestKey(node, 39))],
    ['a newer manifest is missing', (vault) => vault.remove(getManifestKey(node, 41))],
    ['a deletion record has no manifest', (vault) => vault.overwrite(getTombstoneKey(node, 50), Buffer.from('{}'))],
  ])('retention refuses to run if %s', async (_, spoil) => {
    const vault = small.copy();
    await writeToyBackups({ vault, keys, node }, [addHours(4), addHours(8)]);
    await spoil(vault);
    await expect(retain(vault, addHours(8))).rejects.toThrow(RetentionRefused);
  });

  test.each<[string, (vault: CountingVault) => unknown]>([
    ['missing', (vault) => vault.remove(getManifestKey(node, 5))],
    ['changed', (vault) => vault.overwrite(getManifestKey(node, 5), Buffer.from('{}'))],
  ])(
    'retention refuses to run if its periodic recheck finds that an expired backup’s manifest is %s',
    async (_, spoil) => {
      const vault = small.copy();
      await spoil(vault);
      await writeToyBackups({ vault, keys, node }, [addHours(180)]);
      await expect(retain(vault, addHours(180))).rejects.toThrow(RetentionRefused);
    },
  );

  test('a restore refuses a backup if the previous manifest was altered, even if that backup has expired', async () => {
    const vault = small.copy();
    const before = await readManifest(vault, node, 37);
    vault.overwrite(getManifestKey(node, 37), toCanonicalBytes({ ...before?.value, spreadSeconds: 1 }));
    await expect(choose(vault, 'node-1/38')).rejects.toThrow('does not refer to the manifest before it');
  });

  test('a restore refuses an expired backup whose manifest was copied to pose as the newest', async () => {
    const vault = small.copy();
    const [expired, newest] = await Promise.all([5, 40].map((seq) => readManifest(vault, node, seq)));
    const twin = { ...expired?.value, fence: 2, seq: 41, previous: newest?.sha256 };
    await putSigned(vault, keys.signer, getManifestKey(node, 41), twin);
    await expect(choose(vault, 'node-1/41')).rejects.toThrow('was stored twice');
  });

  test('restoring an expired backup fails with a message that it has expired', async () => {
    await expect(choose(small, 'node-1/5')).rejects.toThrow('retention has removed its files');
  });

  test('restore planning reads older, expired backups only around the point where the ledger went back', async () => {
    const options = { vault: small, ...trusted, accept: [], now: NOW };
    const sets = (await readStoredSets(new Set([node]), options, undefined)).backups.get(node);
    expect(sets?.map(({ seq }) => seq)).toEqual([9, 10, 38, 39, 40]);
  });
});
