import { describe, expect, test } from '@jest/globals';
import { getReadAt } from '#core/evidence/queries.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { readVaultFormat } from '#vault/logs/format.ts';
import { readCoverage } from '#vault/read-back/coverage.ts';
import { type ReadBackPorts, type ReadBackRequest, readBackNode } from '#vault/read-back/read-back.ts';
import { readEvidence } from '#vault/records/evidence.ts';
import { applyRetention, planRetention } from '#vault/retention/retain.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createHistoryFixture } from '../../support/chain/toy-history.ts';
import { buildBranch, extendChain } from '../../support/chain/toy-network.ts';
import { Bucket } from '../../support/read-back/site.ts';
import { generateKeys, type Keys, runToyBackup } from '../../support/sets/toy-sets.ts';

const day = (n: number): Date => new Date(Date.UTC(2027, 0, n, 12));
const findKey = ({ objects }: MemoryVault, pattern: RegExp) =>
  [...objects.keys()].find((key) => pattern.test(key)) ?? '';
const listFiles = ({ objects }: MemoryVault) => new Map([...objects].filter(([key]) => !key.startsWith('evidence/')));

function flipBit({ objects }: MemoryVault, key: string): void {
  const bytes = Uint8Array.from(objects.get(key) ?? []);
  bytes[bytes.length >> 1] = (bytes[bytes.length >> 1] ?? 0) ^ 1;
  objects.set(key, bytes);
}

async function copyAndOpen(vault: MemoryVault, keys: Keys, kind: ReadBackRequest['kind']) {
  const second = new MemoryVault();
  await copyMissingVaultObjects(vault, second);
  const node = findKey(vault, /\/manifests\//).split('/')[1] ?? '';
  const network = (await readVaultFormat(vault))?.network ?? '';
  const reader = { vault, network, trust: new Map([[await keys.signer.fingerprint(), keys.publicKey]]) };
  const read = (on: number, ports: Partial<ReadBackPorts> = {}, request: Partial<ReadBackRequest> = {}) =>
    readBackNode(
      {
        ...reader,
        janitor: vault,
        second: { vault: second, janitor: second },
        signer: keys.signer,
        clock: { now: () => day(on) },
        signal: AbortSignal.any([]),
        ...ports,
      },
      { node, kind, bytesPerDay: Infinity, ...request },
    );
  const load = () => readEvidence(reader, node, day(99));
  const cover = (on: number) => readCoverage({ ...reader, node, now: day(on), evidence: load() });
  return { vault, second, keys, read, load, cover };
}

describe('re-reading stored backups', () => {
  const DUMP = /^sets\/toy-1\/runs\/one\/1\/ledger\./;
  async function createBackups() {
    const fixture = { vault: new MemoryVault(), keys: generateKeys() };
    for (const slot of ['one', 'two', 'three']) await runToyBackup(fixture, slot);
    return copyAndOpen(fixture.vault, fixture.keys, 'sets');
  }

  test('backups in the main and off-site vaults are verified again every few days, not on every run', async () => {
    const { read, load } = await createBackups();
    const counts = [];
    for (const on of [1, 1, 5, 6]) counts.push((await read(on)).whole);
    expect(counts).toEqual([6, 0, 0, 6]);
    expect(getReadAt(await load(), { seq: 1 }, 'second')).toEqual(day(6));
  });

  test('with a tiny daily read limit, one backup a day is re-verified: the newest, then the oldest', async () => {
    const { read, load } = await createBackups();
    for (const on of [1, 1, 2]) await read(on, { second: undefined }, { bytesPerDay: 1 });
    const evidence = await load();
    expect([1, 2, 3].map((seq) => getReadAt(evidence, { seq }))).toEqual([day(2), undefined, day(1)]);
    expect((await read(3, {}, { bytesPerDay: 0 })).whole).toBe(0);
  });

  test.each([
    ['a dump', DUMP],
    ['a dump’s metadata', /one\/1\/receipts\/app\.end/],
    ['a manifest', /manifests\/00000001\.json/],
  ])('%s that is damaged or missing in the main or off-site vault is repaired from the other', async (_, pattern) => {
    const { vault, second, read, load } = await createBackups();
    const before = [listFiles(vault), listFiles(second)];
    const key = findKey(vault, pattern);
    const faults = [() => flipBit(vault, key), () => flipBit(second, key), () => second.objects.delete(key)];
    for (const [n, fault] of faults.entries()) {
      fault();
      expect(await read(1 + 10 * n)).toMatchObject({ whole: 6, repaired: [expect.stringContaining(key)], damaged: [] });
      expect([listFiles(vault), listFiles(second)]).toEqual(before);
    }
    expect((await load()).damage).toEqual([]);
  });

  test('a file damaged in both vaults is kept, and recorded as damaged until it is repaired', async () => {
    const { vault, second, read, load } = await createBackups();
    const key = findKey(vault, DUMP);
    for (const each of [vault, second]) flipBit(each, key);
    expect(await read(1)).toMatchObject({ whole: 4, repaired: [] });
    expect((await load()).damage).toMatchObject(
      ['first', 'second'].map((role) => ({ vault: role, seq: 1, file: key })),
    );
    flipBit(second, key);
    await read(1);
    expect((await load()).damage).toEqual([]);
  });

  test.each(['changed', 'missing'])(
    'a backup that only a second bucket keeps is damaged by a %s file, until none is left',
    async (how) => {
      const { vault, second, keys, read, load } = await createBackups();
      const request = { vault, network: 'toy-net', node: 'toy-1', timeZone: 'UTC', now: day(1) };
      const plan = await planRetention({ ...request, keep: { keepLast: 1 }, publicKeys: [keys.publicKey] });
      await applyRetention(plan, { vault, janitor: vault, signer: keys.signer, clock: { now: () => day(1) } });
      await copyMissingVaultObjects(vault, second);
      expect(await read(1)).toMatchObject({ whole: 4, damaged: [] });
      if (how === 'changed') flipBit(second, findKey(second, DUMP));
      else second.objects.delete(findKey(second, DUMP));
      for (const on of [6, 7]) await read(on, { second: { vault: second } });
      expect((await load()).damage).toMatchObject([{ vault: 'second', seq: 1 }]);
      for (const file of [DUMP, /one\/1\/app\./]) second.objects.delete(findKey(second, file));
      await read(7, { second: { vault: second } });
      expect((await load()).damage).toEqual([]);
    },
  );

  test('a network error while re-verifying a backup is not damage, and other backups are still checked', async () => {
    const { second, read, load } = await createBackups();
    const failing = Object.create(second) as MemoryVault;
    failing.read = async function* (key, range) {
      yield* second.read(key, range);
      if (DUMP.test(key)) throw new VaultUnavailable('connection reset', 'Try again.');
    };
    expect(await read(1, { second: { vault: failing } })).toMatchObject({ whole: 5, damaged: [] });
    expect(await load()).toMatchObject({ damage: [], failures: [{ task: 'read-back', message: 'connection reset' }] });
    expect((await read(1)).whole).toBe(1);
    expect((await load()).failures).toEqual([]);
  });

  test('damage is reported even if it cannot be recorded in the vault', async () => {
    const { vault, read } = await createBackups();
    flipBit(vault, findKey(vault, DUMP));
    vault.putOnce = () => Promise.reject(new VaultUnavailable('read-only', 'Mount it read-write.'));
    const report = await read(1, { second: undefined });
    expect(report).toMatchObject({ damaged: [expect.any(String)], failure: { message: 'read-only' } });
  });

  test('a backup whose manifest is signed by an untrusted key never counts as verified', async () => {
    const { read } = await createBackups();
    expect(await read(1, { trust: new Map() })).toMatchObject({ whole: 0, damaged: [] });
  });

  test('re-verifying backups writes nothing to the vault of another network', async () => {
    const { vault, read } = await createBackups();
    await read(1, { network: 'other' });
    expect(findKey(vault, /^evidence/)).toBe('');
  });

  const SMALL_PASS = { bytesPerDay: 1, bytesPerPass: 7 };
  const NEWEST_DUMP = /^sets\/toy-1\/runs\/three\/1\/ledger\./;
  /** The reports of a day's passes, until one reads nothing. */
  async function readInPasses(read: Awaited<ReturnType<typeof createBackups>>['read'], on: number) {
    const reports = [];
    do reports.push(await read(on, { second: undefined }, SMALL_PASS));
    while (reports.at(-1)?.bytes !== 0);
    return reports;
  }

  test('a backup that is larger than a pass and the budget is read in several passes, each byte once', async () => {
    const { read, load } = await createBackups();
    const other = await createBackups();
    const atOnce = await other.read(1, { second: undefined }, { bytesPerDay: 1 });
    const bytes = (await readInPasses(read, 1)).map((report) => report.bytes);
    expect(bytes.length).toBeGreaterThan(3);
    expect([Math.max(...bytes), bytes.reduce((a, b) => a + b)]).toEqual([7, atOnce.bytes]);
    const evidence = await load();
    expect([2, 3].map((seq) => getReadAt(evidence, { seq }))).toEqual([undefined, day(1)]);
    expect(evidence).toMatchObject({ damage: [], failures: [] });
  });

  test('a flipped bit is found by a read that takes several passes', async () => {
    const { vault, read, load } = await createBackups();
    const file = findKey(vault, NEWEST_DUMP);
    flipBit(vault, file);
    await readInPasses(read, 1);
    expect((await load()).damage).toMatchObject([{ seq: 3, file }]);
    expect(getReadAt(await load(), { seq: 3 })).toBeUndefined();
  });

  test('a checkpoint without a trusted signature vouches for no byte', async () => {
    const { vault, read } = await createBackups();
    await read(1, { second: undefined }, SMALL_PASS);
    vault.objects.delete(findKey(vault, /\.read-back\/.*\.sig$/));
    expect((await read(1, { second: undefined }, SMALL_PASS)).bytes).toBe(0);
  });
});

describe('re-reading a stored chain', () => {
  async function createChain() {
    const fixture = await createHistoryFixture(10);
    await fixture.run('one');
    await fixture.run('empty');
    fixture.node.chain = await extendChain(fixture.node.chain, 10, buildBranch(5, 1));
    await fixture.run('two');
    return copyAndOpen(fixture.vault, fixture.keys, 'chain');
  }

  test('files with a retrieval fee are read after 28 days, and those in the other vault after 22', async () => {
    const { vault, read, cover } = await createChain();
    const second = Object.assign(new Bucket(), { charged: /\.rlp/ });
    await copyMissingVaultObjects(vault, second);

    const counts = [];
    for (const on of [1, 23, 23, 28, 29]) counts.push((await read(on, { second: { vault: second } })).whole);
    const files = Number(counts[0]) / 2;
    expect(counts).toEqual([2 * files, files, 0, 0, files]);
    expect((await cover(29)).figures).toMatchObject([{ oldestReadSeconds: 6 * 86_400 }, { oldestReadSeconds: 0 }]);
  });

  test('blocks that a small budget leaves unread become overdue, until they are read', async () => {
    const { read, cover } = await createChain();
    for (const on of [1, 37]) await read(on, {}, { bytesPerDay: 1 });
    expect((await cover(37)).figures).toMatchObject([{ overdue: 15 }, { overdue: 13 }]);

    await read(38);
    const allRead = { overdue: 0, unread: 0 };
    expect((await cover(38)).figures).toMatchObject([allRead, allRead]);
  });

  test.each([
    ['a chain’s first block file', /one-block-0-[^/]*\.rlp(\.gz|\.zst)?$/],
    ['a block file’s metadata', /records\/one-block-0-/],
    ['a manifest without block files', /manifests\/00000002\.json/],
  ])('a flipped bit in %s is found and repaired within a month', async (_, pattern) => {
    const { vault, read, load } = await createChain();
    const before = listFiles(vault);
    await read(1);
    expect(getReadAt(await load(), { blocks: [0, 14] })).toEqual(day(1));
    flipBit(vault, findKey(vault, pattern));
    expect((await read(2)).whole).toBe(0);
    expect(await read(23)).toMatchObject({ repaired: [expect.any(String)], damaged: [] });
    expect(listFiles(vault)).toEqual(before);
  });

  test.each([/one-block-0-[^/]*\.rlp(\.gz|\.zst)?$/, /manifests\/00000002\.json/])(
    'without an off-site vault, a corrupt file matching %s is listed as damaged until it is repaired',
    async (pattern) => {
      const { vault, read, load } = await createChain();
      const file = findKey(vault, pattern);
      flipBit(vault, file);
      await read(1, { second: undefined });
      expect((await load()).damage).toMatchObject([{ file }]);
      flipBit(vault, file);
      await read(2, { second: undefined });
      expect((await load()).damage).toEqual([]);
    },
  );
});
