import { describe, expect, test } from '@jest/globals';
import { toInstant } from '#core/names.ts';
import { findFirstStuckBackup } from '#core/retention/standstill.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { listCopiedFiles } from '#vault/copies/copied-files.ts';
import { isKeyOfKind } from '#vault/layout/parse-key.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { planRetention } from '#vault/retention/retain.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { listProtectedBackups } from '../../support/decision/second-account.ts';
import { NETWORK } from '../../support/growth/long-histories.ts';
import { createPruningNode, DAY_MS } from '../../support/history/node.ts';
import { buildReading, generateKeys } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();

function createNode(start: string) {
  const vault = new CountingVault();
  const node = createPruningNode(vault, vault, keys, Date.parse(start));
  const listKeptInSecondAccount = async (keep: { keepLast: number; yearly?: number }) => {
    const request = { vault, network: NETWORK, now: new Date(node.time.ms), pruningWindows: undefined, keep };
    const journal = { note: () => {}, failure: () => {} };
    const copies = await listCopiedFiles(vault, 'bank', new Date(-1));
    return [...(await listProtectedBackups(copies, { ...request, journal }))];
  };
  const loseReceipt = async (seq: number) => {
    for (const { end } of (await readManifest(vault, 'bank', seq))?.value.components ?? []) await vault.remove(end.key);
  };
  return { ...node, vault, listKeptInSecondAccount, loseReceipt };
}

describe('periods count by the time of the data', () => {
  async function importYearEnds() {
    const node = createNode('2026-06-01T00:00:00Z');
    const days = ['2023-06-30', '2023-12-31', '2024-12-31', '2025-11-30', '2025-12-31', undefined];
    for (const [index, day] of days.entries()) {
      node.time.ms += 1000;
      await node.backUp({ bound: 0, end: index + 1, dumpedAt: day === undefined ? undefined : new Date(day) });
    }
    return node;
  }

  test.each([
    [{ yearly: 7 }, [2, 3, 5, 6]],
    [{ yearly: 2 }, [5, 6]],
    [{ monthly: 3 }, [4, 5, 6]],
    [{ daily: 7 }, [6]],
  ])('of imported dumps, %j keeps %j in every pass', async (keep, kept) => {
    const node = await importYearEnds();
    for (const pass of [1, 2]) expect([pass, (await node.prune(keep)).kept]).toEqual([pass, kept]);
  });

  test('the loss of one raises its alarm for as long as the policy wants it', async () => {
    const node = await importYearEnds();
    await node.prune({ yearly: 7 });
    await node.vault.remove(node.getDumpKey(3));
    await node.prune({ yearly: 7 });
    node.time.ms += 7.5 * DAY_MS;
    expect((await node.prune({ yearly: 7 })).plan).toMatchObject({ damaged: [{ set: { seq: 3 } }], outlived: [] });
    expect((await node.prune({ yearly: 1 })).plan).toMatchObject({ damaged: [], outlived: [{ seq: 3 }] });
  });

  test('one whose receipt is lost stays in both accounts', async () => {
    const node = await importYearEnds();
    await node.loseReceipt(3);

    expect((await node.prune({ yearly: 7 })).kept).toEqual([2, 3, 5, 6]);
    expect(await node.listKeptInSecondAccount({ keepLast: 1, yearly: 7 })).toContain('bank/3');
  });

  test('the second account keeps them too', async () => {
    const kept = await (await importYearEnds()).listKeptInSecondAccount({ keepLast: 1, yearly: 7 });
    expect(kept).toEqual(expect.arrayContaining(['bank/2', 'bank/3', 'bank/5']));
  });
});

describe('a participant that stands still', () => {
  /** Takes a backup every 12 hours, each with a pass of retention. Resolves to what each pass has kept. */
  async function live(node: ReturnType<typeof createNode>, ends: readonly number[]) {
    const passes: number[][] = [];
    for (const end of ends) {
      node.time.ms += DAY_MS / 2;
      await node.backUp({ bound: 0, end });
      passes.push((await node.prune({ keepLast: 3 })).kept);
    }
    return passes;
  }

  test('keeps its earlier backups until they are too old to restore, and the vault does not grow', async () => {
    const passes = await live(createNode('2026-01-01T00:00:00Z'), [1, 2, 3, ...Array<number>(62).fill(4)]);
    expect(passes[20]).toEqual([2, 3, 4, 19, 20, 21]);
    // The third backup is 30 days old at the 63rd.
    expect(passes.slice(61, 63)).toEqual([
      [3, 4, 60, 61, 62],
      [61, 62, 63],
    ]);
    expect(Math.max(...passes.map(({ length }) => length))).toBe(6);
  });

  test('keeps its only earlier backup although that has lost its receipt', async () => {
    const node = createNode('2026-01-01T00:00:00Z');
    await live(node, [1, 2, 2, 2, 2]);
    await node.loseReceipt(1);

    expect(await live(node, [2])).toEqual([[1, 2, 4, 5, 6]]);
  });

  test('loses that protection when it moves again', async () => {
    const passes = await live(createNode('2026-01-01T00:00:00Z'), [1, 2, 2, 2, 2, 3]);
    expect(passes.slice(-2)).toEqual([
      [1, 2, 3, 4, 5],
      [4, 5, 6],
    ]);
  });

  test.each([
    [48, [4, 5, 6]],
    [1000, [1, 2, 4, 5, 6]],
  ])('with a `maxSetAge` of %i hours, keeps %j', async (maxSetAgeHours, kept) => {
    const node = createNode('2026-01-01T00:00:00Z');
    await live(node, [1, 2, 2, 2, 2, 2]);
    expect((await node.prune({ keepLast: 3 }, { maxSetAgeHours })).kept).toEqual(kept);
  });

  test('keeps nothing more if it has never moved', async () => {
    expect((await live(createNode('2026-01-01T00:00:00Z'), [1, 1, 1, 1, 1])).at(-1)).toEqual([3, 4, 5]);
  });

  test('keeps them in the second account', async () => {
    const node = createNode('2026-01-01T00:00:00Z');
    await live(node, [1, 2, 2, 2, 2]);
    expect(await node.listKeptInSecondAccount({ keepLast: 1 })).toContain('bank/1');
  });

  const eventMs = Date.UTC(2026, 0, 1);
  const capture = (seq: number, atMs: number, lastMs: number) => ({
    seq,
    startedAt: toInstant(new Date(atMs)),
    reading: { ...buildReading('participant', 'ledger-end', seq), eventTime: String(lastMs * 1000) },
  });

  test.each([
    [1, undefined],
    [3, 2],
  ])('a validator whose last event is %i hours old is stuck since the backup %s', async (hours, first) => {
    const captures = [capture(2, eventMs + hours * 3_600_000, eventMs), capture(1, eventMs - DAY_MS, eventMs - DAY_MS)];
    expect(await findFirstStuckBackup(captures.map((each) => async () => each))).toBe(first);
  });

  test.each([0, 1, 2, 90, 177, 179])('among 180 backups, few requests find a stall after %i of them', async (moved) => {
    let requests = 0;
    const captures = Array.from({ length: 180 }, (_, n) => async () => {
      requests += 1;
      // Rejected commands raise the ledger end of a stuck validator too. Every seventh position is not known.
      const read = capture(n + 1, eventMs + (n + 1) * DAY_MS, eventMs + Math.min(n, moved) * DAY_MS);
      return n % 7 === 3 ? undefined : read;
    });
    expect(await findFirstStuckBackup(captures.toReversed())).toBe(moved === 0 ? undefined : moved + 1);
    expect(requests).toBeLessThanOrEqual(14);
  });
});

test('cold receipts stop expiry, unless the first vault has them, or a person names the backup', async () => {
  const node = createNode('2026-01-01T00:00:00Z');
  await node.backUp({ bound: 0, end: 1 });

  const refuse = (key: string) =>
    new ColdObject('memory://second', key, { command: 'thaw', name: key, isUnderWay: false });
  const second: Vault = {
    ...forwardVault(node.vault),
    url: 'memory://second',
    get: (key, limit) => (isKeyOfKind(key, 'receipt') ? Promise.reject(refuse(key)) : node.vault.get(key, limit)),
    async *read(key, range) {
      if (isKeyOfKind(key, 'receipt')) throw refuse(key);
      yield* node.vault.read(key, range);
    },
  };
  const request = {
    vault: second,
    network: NETWORK,
    node: 'bank',
    keep: { keepLast: 1 },
    timeZone: 'UTC',
    publicKeys: [keys.publicKey],
    now: new Date(node.time.ms),
    maxSetAgeHours: 720,
  };

  expect((await planRetention(request)).coldRecord).toContain('/receipts/');
  expect((await planRetention({ ...request, firstVault: node.vault })).coldRecord).toBeUndefined();
  expect((await planRetention({ ...request, forgotten: new Set([1]) })).sets).toMatchObject([{ keep: false }]);
});
