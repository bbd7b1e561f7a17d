import { describe, expect, test } from '@jest/globals';
import { findKeyTest, findLastGoodRestore, getReadAt, listDamage } from '#core/evidence/queries.ts';
import type { Result } from '#core/evidence/record.ts';
import { MAX_SEQ } from '#core/names.ts';
import { isVaultKey } from '#vault/files/uncited.ts';
import { getEvidenceKey, getTombstoneKey } from '#vault/layout/layout.ts';
import { readEvidence, recordResults } from '#vault/records/evidence.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const day = (n: number): Date => new Date(Date.UTC(2026, 10, n));
const read = (seq: number): Result => ({ kind: 'read', seq, files: [] });
const damaged = (seq: number, file = `dump-${seq}`): Result => ({ kind: 'damaged', seq, file, text: 'changed' });

async function createRecords() {
  const vault = new MemoryVault();
  const reader = { vault, network: 'toy', trust: new Map([[await keys.signer.fingerprint(), keys.publicKey]]) };
  return {
    vault,
    record: (on: number, results: Result[], { signer } = keys) =>
      recordResults({ ...reader, signer, clock: { now: () => day(on) }, by: 'test' }, 'node', results),
    load: (on = 28) => readEvidence(reader, 'node', day(on)),
  };
}

describe('records of reads and restore tests', () => {
  test('a backup found damaged in one vault still counts as verified in the other', async () => {
    const { record, load, vault } = await createRecords();
    await record(1, [read(1), read(2), { ...read(2), vault: 'second' } as Result]);
    await record(2, [damaged(2)]);
    expect(getReadAt(await load(), { seq: 1 })).toEqual(day(1));
    expect(getReadAt(await load(), { seq: 2 })).toBeUndefined();
    expect(getReadAt(await load(), { seq: 2 }, 'second')).toEqual(day(1));
    expect(listDamage(await load(), { seq: 2 })).toMatchObject([{ file: 'dump-2' }]);
    expect(listDamage(await load(), { seq: 2 }, 'second')).toEqual([]);
    await record(3, [read(2)]);
    expect((await load()).damage).toEqual([]);
    expect([...vault.objects.keys()].filter((key) => !isVaultKey(key))).toEqual([]);
  });

  test('a range of backed-up blocks is reported as last verified when its least recently verified block was', async () => {
    const { record, load } = await createRecords();
    await record(1, [{ kind: 'read', blocks: [0, 99], files: [] }]);
    await record(2, [{ kind: 'read', blocks: [200, 299], files: [] }]);
    expect(getReadAt(await load(), { blocks: [0, 299] })).toBeUndefined();
    await record(3, [{ kind: 'read', blocks: [50, 199], files: [] }]);
    expect(getReadAt(await load(), { blocks: [0, 299] })).toEqual(day(1));
    expect(getReadAt(await load(), { blocks: [50, 299] })).toEqual(day(2));
  });

  test('verification results that are recorded concurrently are all kept', async () => {
    const { record, load } = await createRecords();
    await Promise.all([1, 2, 3].map((seq) => record(1, [damaged(seq)])));
    expect((await load()).damage).toHaveLength(3);
  });

  test('finding the same damage in a backup again writes nothing new to the vault', async () => {
    const { record } = await createRecords();
    await record(1, [damaged(1)]);
    expect(await record(2, [damaged(1), { kind: 'task', task: 'retention' }])).toBeUndefined();
  });

  test('one successful decryption test is credited to every backup encrypted to the same keys', async () => {
    const { record, load } = await createRecords();
    await record(1, [
      { kind: 'key', seq: 1, opened: true },
      { kind: 'key', seq: 3, recipients: 'a', opened: true },
    ]);
    const evidence = await load();
    const backups = [{ seq: 1 }, { seq: 2 }, { seq: 9, recipients: 'a' }, { seq: 9, recipients: 'a b' }];
    expect(backups.map((each) => findKeyTest(evidence, each)?.opened)).toEqual([true, undefined, true, undefined]);
  });

  test('verification results dated in the future are ignored if they passed, but count if they found damage', async () => {
    const { record, load } = await createRecords();
    await record(20, [read(1), damaged(2), { kind: 'key', seq: 1, opened: true }, { kind: 'restore', seq: 1 }]);
    const evidence = await load(10);
    expect(evidence).toMatchObject({ read: { first: [] }, keys: [], damage: [{ seq: 2 }] });
    expect(findLastGoodRestore(evidence)).toBeUndefined();
  });

  test.each(['forged', 'damaged', 'replayed'])(
    'a %s record of a successful verification cannot make a damaged backup count as intact',
    async (kind) => {
      const { record, load, vault } = await createRecords();
      await record(1, [read(1), read(2), { kind: 'key', seq: 1, opened: true }, { kind: 'restore', seq: 1 }]);
      await record(2, [damaged(2)]);
      const key = getEvidenceKey('node', 3);
      if (kind === 'forged') await record(3, [read(2)], generateKeys());
      else
        await vault.putOnce(key, (kind === 'replayed' && (await vault.get(getEvidenceKey('node', 1)))) || Buffer.of(1));
      expect(await load()).toMatchObject({ unreadable: key, read: { first: [] }, damage: [{ seq: 2 }] });
      await record(4, [read(1)]);
      expect((await load()).unreadable).toBeUndefined();
      expect(await load()).toMatchObject({ keys: [], restores: [], damage: [{ seq: 2 }] });
    },
  );

  test('the vault keeps the failed restore test results of all 100 backups, not just the latest', async () => {
    const { record, load } = await createRecords();
    await record(
      1,
      Array.from({ length: 100 }, (_, n): Result => ({ kind: 'restore', seq: n + 1, failure: 'no' })),
    );
    expect((await load()).restores).toHaveLength(100);
  });

  test('saving a verification result fails if the vault’s log of results has reached its highest number', async () => {
    const { record, vault } = await createRecords();
    await vault.putOnce(getEvidenceKey('node', MAX_SEQ), Buffer.of(1));
    await expect(record(1, [read(1)])).rejects.toMatchObject({ name: 'EvidenceBlocked' });
  });

  test('damage to a file that backups share is still reported after one of them expires, until it is deleted', async () => {
    const { record, load, vault } = await createRecords();
    const chunk = 'sets/node/pieces/a/1/x';
    await record(1, [damaged(1), damaged(1, chunk)]);
    for (const key of [chunk, getTombstoneKey('node', 1)]) await vault.putOnce(key, Buffer.of(1));
    expect(listDamage(await load(), { seq: 2, files: [chunk] })).toHaveLength(1);
    await vault.remove(chunk);
    expect((await load()).damage).toEqual([]);
  });

  test('the stored verification history stays under 20 kB after 2,000 checks', async () => {
    const { record, vault } = await createRecords();
    const key = await record(
      1,
      Array.from({ length: 2000 }, (_, n) => read(2 * n + 1)),
    );
    expect((await vault.get(key ?? ''))?.length).toBeLessThan(20_000);
  });
});
