/** Each setting of both accounts' functions, from their environment to the files that are left. */

import { describe, expect, test } from '@jest/globals';
import { FORGOTTEN_TEXT } from '#core/decision/keep-reasons.ts';
import { HISTORY_GAP_FOUND, POLICY_WAITS } from '#core/sets/retention-state.ts';
import { VaultUnavailable } from '#core/vault.ts';
import type { CopyRetention } from '#lambdas/prune-copies/contract.ts';
import { createInspector } from '#vault/checks/inspect.ts';
import type { VaultCheckPorts } from '#vault/checks/ports.ts';
import { retentionWaitCheck } from '#vault/checks/retention.ts';
import { requireSetBySelector } from '#vault/logs/manifests.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { expireSet } from '#vault/sets/expire.ts';
import { computeVaultDigest } from '#vault/sets/summary.ts';
import {
  createAccounts,
  denyWrites,
  fillSecondAccount,
  followWeek,
  HALF_DAYS,
  LAST,
  NEW_YEAR,
  SECOND,
  YEARLY,
} from '../../support/retention/accounts.ts';
import { backUpParticipant, NODE } from '../../support/retention/site.ts';
import { keys } from '../../support/retention/use-site.ts';

const DAILY = { keep: { daily: 14 }, timeZone: 'UTC' };

describe.each<[string, string[], CopyRetention, CopyRetention, number[], number[]]>([
  ['the policy', NEW_YEAR, YEARLY, LAST, [2, 3], [3]],
  ['the time zone', NEW_YEAR, YEARLY, { ...YEARLY, timeZone: 'Pacific/Auckland' }, [2, 3], [3]],
  ['the pruning window', HALF_DAYS, { ...DAILY, pruningWindows: { bank: 18 } }, DAILY, [1, 2, 3], [1, 3]],
])('a change of %s', (_, times, before, after, keptBefore, keptAfter) => {
  test('waits a week in the first account', async () => {
    const accounts = createAccounts();
    await accounts.backUp(times);
    await accounts.retain(before);

    expect(await followWeek(accounts, accounts.first, () => accounts.retain(after))).toEqual([
      keptBefore,
      keptBefore,
      keptAfter,
    ]);
  });

  test('waits a week in the second account, which logs it', async () => {
    const accounts = await fillSecondAccount(times);
    await accounts.prune(before);
    expect(accounts.notes).not.toContain(POLICY_WAITS);

    expect(await followWeek(accounts, accounts.second, () => accounts.prune(after))).toEqual([
      keptBefore,
      keptBefore,
      keptAfter,
    ]);
    expect(accounts.notes.filter((event) => event === POLICY_WAITS)).toHaveLength(2);
  });
});

test('both accounts count their periods in the config’s time zone', async () => {
  const inAuckland = { ...YEARLY, timeZone: 'Pacific/Auckland' };
  const accounts = createAccounts();
  await accounts.backUp(NEW_YEAR);
  await accounts.retain(inAuckland);
  expect(accounts.listStored(accounts.first)).toEqual([1, 3]);

  const copied = await fillSecondAccount(NEW_YEAR);
  await copied.prune(inAuckland);
  expect(copied.listStored(copied.second)).toEqual([1, 3]);
});

test('the second account keeps the backups of what a node had pruned', async () => {
  const accounts = createAccounts();
  await accounts.backUp(HALF_DAYS, { notes: { pruningSeconds: String(18 * 3600) } });
  await accounts.backUp(['2027-01-02T12:00:00Z']);
  await accounts.retain(LAST);
  await accounts.copy();

  await accounts.prune(DAILY);
  expect(accounts.listStored(accounts.second)).toEqual([1, 2, 3, 4]);
});

test('a year that the second account keeps by the times of arrival waits too', async () => {
  const accounts = createAccounts();
  await accounts.backUp(['2026-12-24T08:00:00Z']);
  await accounts.backUp(['2026-12-25T08:00:00Z'], { isCopied: false });
  accounts.setTime('2027-01-01T04:00:00Z');
  await accounts.copy();
  await accounts.backUp(['2027-01-01T08:00:00Z']);
  await accounts.retain(LAST);
  await accounts.copy();
  await accounts.prune(YEARLY);

  expect(await followWeek(accounts, accounts.second, () => accounts.prune(LAST))).toEqual([[1, 2, 3], [1, 2, 3], [3]]);
});

test('the second account trusts no record of settings that the first account can write', async () => {
  const accounts = await fillSecondAccount(NEW_YEAR);
  await accounts.prune(YEARLY);
  for (const [key, body] of accounts.first.objects)
    if (key.startsWith('evidence/')) accounts.second.overwrite(key, body);

  expect(await followWeek(accounts, accounts.second, () => accounts.prune(LAST))).toEqual([[2, 3], [2, 3], [3]]);
});

test('a stack that adopts the second account’s vault keeps that account’s years for a week', async () => {
  const accounts = createAccounts();
  await accounts.backUp(NEW_YEAR);
  await accounts.prune(YEARLY);

  const week = await followWeek(accounts, accounts.second, () => accounts.retain(LAST, accounts.second));
  expect(week).toEqual([[2, 3], [2, 3], [3]]);
});

test('the first account keeps a backup for the second until the copy has recorded it', async () => {
  const accounts = createAccounts();
  const policy = { ...LAST, second: SECOND };
  await accounts.backUp(NEW_YEAR, { isCopied: false });
  await accounts.retain(policy);
  expect(accounts.listStored(accounts.first)).toEqual([2, 3]);

  await accounts.copy();
  await accounts.retain(policy);
  expect([accounts.listStored(accounts.first), accounts.listStored(accounts.second)]).toEqual([[3], [2, 3]]);
});

test('a backup whose copy has failed on a damaged file waits until that is repaired and copied', async () => {
  const accounts = createAccounts();
  const { first, second, dumps } = accounts;
  await accounts.backUp(NEW_YEAR, { isCopied: false });
  const [, year = ''] = dumps;
  const bytes = first.objects.get(year) ?? Buffer.of();

  first.objects.set(year, new Uint8Array(bytes.length));
  await expect(accounts.copy()).rejects.toMatchObject({ name: 'CopyRefused' });
  first.objects.set(year, bytes);

  await accounts.retain({ ...LAST, second: SECOND });
  expect([accounts.listStored(first), accounts.listStored(second)]).toEqual([
    [2, 3],
    [1, 3],
  ]);
});

test('a copy that may not record its progress still succeeds, and the first account only keeps more', async () => {
  const accounts = createAccounts();
  denyWrites(accounts.first, 'evidence/bank.copied/');
  await accounts.backUp(NEW_YEAR);

  await accounts.retain({ ...LAST, second: SECOND });
  expect([accounts.listStored(accounts.first), accounts.listStored(accounts.second)]).toEqual([
    [2, 3],
    [1, 2, 3],
  ]);
});

test('neither account deletes before it has recorded its settings', async () => {
  const accounts = createAccounts();
  await accounts.backUp(NEW_YEAR);
  denyWrites(accounts.first, 'evidence/bank.settings/');
  await expect(accounts.retain(LAST)).rejects.toThrow('denied');
  expect(accounts.listStored(accounts.first)).toEqual([1, 2, 3]);

  const copied = await fillSecondAccount(NEW_YEAR);
  denyWrites(copied.second, 'copy-drills/all.retention/settings/');
  await expect(copied.prune(LAST)).rejects.toThrow('denied');
  expect(copied.listStored(copied.second)).toEqual([1, 2, 3]);
});

test('a node that the second account cannot read in the week of a change gets its own week', async () => {
  const accounts = await fillSecondAccount(NEW_YEAR);
  const { first, second, setTime, prune } = accounts;
  await backUpParticipant(first, keys, accounts.clock.now(), 1, { name: 'other' });
  await accounts.copy();
  await prune(YEARLY);

  const list = second.list.bind(second);
  second.list = (prefix, after) => {
    if (prefix === 'sets/bank/runs/') throw new VaultUnavailable('denied', 'Allow it.');
    return list(prefix, after);
  };
  for (const time of ['2027-01-02T00:00:00Z', '2027-01-09T01:00:00Z']) {
    setTime(time);
    await expect(prune(LAST)).rejects.toThrow('denied');
  }

  second.list = list;
  await prune(LAST);
  expect([accounts.listStored(second), accounts.notes.includes(POLICY_WAITS)]).toEqual([[2, 3], true]);
});

test('the copy withholds a node’s last tombstone, unless a person has forgotten that backup', async () => {
  for (const [reason, isCopied] of [
    ['no rule keeps it', false],
    [FORGOTTEN_TEXT, true],
  ] as const) {
    const { first, second, clock, backUp, copy } = createAccounts();
    await backUp(NEW_YEAR.slice(0, 1));
    const stored = await requireSetBySelector(first, 'bank/1');
    await expireSet({ stored, snapshots: new Map() }, [reason], {
      vault: first,
      janitor: first,
      signer: keys.signer,
      clock,
    });

    await copy();
    expect(second.objects.has('sets/bank/tombstones/00000001.json')).toBe(isCopied);
  }
});

test('the second account logs a gap in its history once', async () => {
  const accounts = await fillSecondAccount(NEW_YEAR.slice(1), { depth: 0.5 });
  for (let hour = 0; hour < 2; hour += 1) await accounts.prune({ ...LAST, keep: { history: 'forever' } });

  expect(accounts.notes.filter((event) => event === HISTORY_GAP_FOUND)).toHaveLength(1);
});

test('a backup whose replacement is cold stays, and raises no alarm that no budget could end', async () => {
  const accounts = createAccounts();
  const { first, dumps, clock } = accounts;
  await accounts.backUp(NEW_YEAR);
  const list = first.list.bind(first);
  first.list = async function* (...range) {
    for await (const object of list(...range)) yield { ...object, isArchived: dumps.includes(object.key) };
  };

  const week = await followWeek(accounts, first, () => accounts.retain({ ...LAST, keep: { history: 'forever' } }));
  expect(week.at(-1)).toEqual([1, 2, 3]);

  const node = { name: NODE, kind: 'sets' } as const;
  const ports = { vault: first, now: clock.now(), readTrust: () => resolveTrustedKeys(first, [keys.publicKey]) };
  expect(await retentionWaitCheck.run(node, createInspector([node], ports as unknown as VaultCheckPorts))).toEqual([]);
});

test('the first pass after a move reads no expired backup, but deletes the files that one has there', async () => {
  const accounts = createAccounts();
  const { first, dumps } = accounts;
  const times = Array.from({ length: 40 }, (_, n) => new Date(Date.UTC(2026, 11, 1, 4 * n)).toISOString());
  await accounts.backUp(times, { isCopied: false });
  const [oldest = ''] = dumps;
  const bytes = first.objects.get(oldest) ?? Buffer.of();
  await accounts.retain(LAST);

  const moved = Object.assign(first.copy(), { url: 'memory://moved' });
  moved.overwrite(oldest, bytes);
  const read = moved.read.bind(moved);
  const manifests = new Set<string>();
  moved.read = (key, range) => (/manifests\/\d+\.json/.test(key) && manifests.add(key), read(key, range));

  await accounts.retain(LAST, moved);
  expect(accounts.listStored(moved)).toEqual([40]);
  expect(manifests.size).toBeLessThanOrEqual(4);
});

test('later passes after a move take no more requests than before it, whichever summary is listed first', async () => {
  const { first, backUp, retain } = createAccounts();
  const times = Array.from({ length: 34 }, (_, n) => new Date(Date.UTC(2026, 11, 1, 4 * n)).toISOString());
  await backUp(times, { isCopied: false });
  await retain(LAST);
  const usual = await first.count(() => retain(LAST));

  const moveTo = (n: number) => Object.assign(first.copy(), { url: `memory://moved-${n}` });
  const byOrder = new Map(
    Array.from({ length: 16 }, (_, n) => moveTo(n)).map((each) => [
      computeVaultDigest(each) < computeVaultDigest(first),
      each,
    ]),
  );
  expect(byOrder.size).toBe(2);

  for (const moved of byOrder.values()) {
    await retain(LAST, moved);
    expect(await moved.count(() => retain(LAST, moved))).toBe(usual);
  }
});
