import { expect, test } from '@jest/globals';
import { describeKeepReason } from '#core/decision/keep-reasons.ts';
import { listHistoryGaps } from '#core/history/gaps.ts';
import { createCalendar } from '#core/time/calendar.ts';
import { describeHistoryOfPlan } from '#features/prune/history.ts';
import { listCopiedFiles } from '#vault/copies/copied-files.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { readNewGaps, recordNewGaps } from '#vault/history/new-gaps.ts';
import { getManifestKey } from '#vault/layout/layout.ts';
import { acceptGap } from '#vault/logs/gaps.ts';
import { planRetention } from '#vault/retention/retain.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { listProtectedBackups } from '../../support/decision/second-account.ts';
import { NETWORK } from '../../support/growth/long-histories.ts';
import { createPruningNode, DAY_MS, type LedgerState } from '../../support/history/node.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const FOREVER = { keepLast: 1, history: 'forever' } as const;

type Range = readonly [bound: LedgerState['bound'], end: number, more?: Partial<LedgerState>];

/** Each backup has 30 offsets, and the next one begins 10 later. */
const STEADY = Array.from({ length: 10 }, (_, n): Range => [Math.max(0, 10 * n - 20), 10 * n + 10]);

async function backUpDaily(ranges: readonly Range[]) {
  const vault = new CountingVault();
  const node = createPruningNode(vault, vault, keys, vault.modifiedAt.getTime() - ranges.length * DAY_MS);
  const add = async (more: readonly Range[]) => {
    for (const [bound, end, rest] of more) {
      node.time.ms += DAY_MS;
      await node.backUp({ bound, end, ...rest });
    }
  };
  await add(ranges);
  const rot = (seq: number) => {
    const key = node.getDumpKey(seq);
    vault.overwrite(key, vault.objects.get(key)?.toReversed() ?? new Uint8Array());
  };
  const listGaps = async () => listHistoryGaps(await node.readFacts('forever')).map(({ text }) => text);
  return { ...node, vault, add, rot, listGaps };
}

test('history keeps the fewest backups whose ranges connect, and says why', async () => {
  const node = await backUpDaily(STEADY);
  const { kept, plan } = await node.prune(FOREVER);
  expect(kept).toEqual([3, 6, 9, 10]);
  expect(plan.sets.find(({ set }) => set.seq === 6)?.reasons.map(describeKeepReason)).toEqual([
    'history: offsets 31 to 60 of participant',
  ]);
  expect(await node.listGaps()).toEqual([]);
});

test('the loss of a backup that the history needs raises its alarm beyond the first week', async () => {
  const node = await backUpDaily(STEADY);
  await node.prune(FOREVER);
  await node.vault.remove(node.getDumpKey(6));
  await node.prune(FOREVER);
  node.time.ms += 7.5 * DAY_MS;
  expect((await node.prune(FOREVER)).plan).toMatchObject({ damaged: [{ set: { seq: 6 } }], outlived: [] });
});

test('a node that has never pruned needs no backup for its history', async () => {
  const node = await backUpDaily([10, 20, 30].map((end) => [0, end]));
  expect((await node.prune(FOREVER)).kept).toEqual([3]);
});

test('without history, the plan says which pruned offsets will be in no backup', async () => {
  const { plan } = await (await backUpDaily(STEADY)).prune({ keepLast: 2 });
  expect(describeHistoryOfPlan(plan)).toEqual([expect.stringMatching(/^offsets 1 to 60 of participant were pruned/)]);
  const unpruned = await (await backUpDaily([10, 20].map((end) => [0, end]))).prune({ keepLast: 1 });
  expect(describeHistoryOfPlan(unpruned.plan)).toEqual([]);
});

test('nothing is deleted in favour of a backup that was not read back', async () => {
  const node = await backUpDaily(STEADY);
  const { kept, plan } = await node.prune(FOREVER, {}, 0);
  expect(kept).toHaveLength(10);
  expect(plan.sets.at(-1)?.reasons.map(describeKeepReason)).toEqual(['history: until the read-back of bank/3']);
  await node.record([3, 6, 9].map((seq) => ({ kind: 'read', seq, files: [] })));
  expect((await node.prune(FOREVER, {}, 0)).kept).toEqual([3, 6, 9, 10]);
});

test('passes that may read only one backup each reach the same cover', async () => {
  const node = await backUpDaily(STEADY);
  const bytes = node.vault.objects.get(node.getDumpKey(10))?.length ?? 0;
  const counts = [];
  for (let pass = 0; pass < 3; pass += 1) counts.push((await node.prune(FOREVER, {}, bytes)).kept.length);
  expect(counts.toSorted((a, b) => b - a)).toEqual(counts);
  expect((await node.prune(FOREVER, {}, bytes)).kept).toEqual([3, 6, 9, 10]);
});

test('a backup that has rotted since its last read connects nothing, and its neighbours take its place', async () => {
  const node = await backUpDaily(STEADY);
  await node.record([3, 6, 9].map((seq) => ({ kind: 'read', seq, files: [] })));
  node.rot(6);
  expect((await node.prune(FOREVER)).kept).toEqual([3, 5, 6, 8, 10]);
  expect(await node.listGaps()).toEqual([]);
});

test('a backup that has failed a restore test stays while it alone has some offsets', async () => {
  const node = await backUpDaily(STEADY);
  await node.prune(FOREVER);
  await node.record([{ kind: 'restore', seq: 6, failure: 'it did not load' }]);
  expect((await node.prune(FOREVER)).kept).toContain(6);
  expect(await node.listGaps()).toEqual([expect.stringMatching(/^offsets 31 to 60 .* failed a test: bank\/6$/)]);
});

test('a bound that is missing, or below an earlier one, displaces no backup in any later pass', async () => {
  const node = await backUpDaily([...STEADY, ['unknown', 110], [0, 120], [80, 130]]);
  for (const pass of [1, 2]) expect([pass, (await node.prune(FOREVER)).kept]).toEqual([pass, [3, 6, 9, 10, 12, 13]]);
});

test.each([
  [{ bank: 72 }, [1, 4, 7, 8]],
  [{}, [1, 2, 3, 4, 5, 6, 7, 8]],
])('where no bound is known, pruning windows of %j keep %j', async (pruningWindows, kept) => {
  const node = await backUpDaily(STEADY.slice(0, 8).map(([, end]) => ['unknown', end]));
  expect((await node.prune(FOREVER, { pruningWindows })).kept).toEqual(kept);
  expect(await node.listGaps()).toEqual([expect.stringContaining('may be in no backup')]);
});

test.each<[string, Range, Record<string, string>?]>([
  ['rollback', [0, 15]],
  ['identity', [0, 35, { notes: { identity: 'new' }, reason: 'config-change' }], { identity: 'old' }],
  ['migration', [0, 35, { notes: { migrationId: '1' } }], { migrationId: '0' }],
  ['synchronizer', [0, 35, { notes: { synchronizers: 'a::35-0 a::35-1' } }], { synchronizers: 'a::35-0' }],
  ['database', [0, 35, { notes: { resourceId: 'db-2' } }], { resourceId: 'db-1' }],
])('offsets after a %s never replace those before it', async (cause, first, notes = {}) => {
  const node = await backUpDaily([[0, 10, { notes }], [0, 30, { notes }], first]);
  await node.add([40, 50].map((end) => [0, end, { notes: first[2]?.notes ?? {} }]));
  const { plan } = await node.prune(FOREVER);
  const reasons = plan.sets.find(({ set }) => set.seq === 2)?.reasons.map(describeKeepReason);
  expect(reasons).toContainEqual(expect.stringMatching(new RegExp(`^history: from before a .*${cause}`)));
  expect(reasons).toContain('history: offsets 1 to 30 of participant');
});

test('after a recovery, offsets that were pruned before the next backup are a gap, although older backups have their numbers', async () => {
  const node = await backUpDaily(STEADY);
  node.time.ms += 1000;
  await node.recover('restored', 8);
  await node.add([[90, 150]]);
  expect((await node.prune(FOREVER)).kept).toEqual([3, 6, 8, 9, 10, 11]);
  expect(await node.listGaps()).toEqual(['offsets 81 to 90 of participant were pruned, and are in no backup']);
});

test('the history ends with its period, which a clock that has jumped ahead does not shorten', async () => {
  const node = await backUpDaily(STEADY);
  const policy = { keepLast: 1, history: 5 * 86_400 };
  expect((await node.prune(policy)).kept).toEqual([5, 8, 10]);
  node.time.ms += 3650 * DAY_MS;
  await node.add([[80, 110]]);
  node.time.ms += 30 * DAY_MS;
  expect((await node.prune(policy)).kept).toEqual([5, 8, 10, 11]);
});

test('a proven stretch replaces the gap rule after a pinned backup', async () => {
  const ranges = STEADY.map(([bound, end], n): Range => [bound, end, n === 0 ? { reason: 'pre-upgrade' } : {}]);
  const more = { pruningWindows: { bank: 24 } };
  expect((await (await backUpDaily(ranges)).prune({ keepLast: 1 }, more)).kept).toHaveLength(10);
  expect((await (await backUpDaily(ranges)).prune(FOREVER, more)).kept).toEqual([1, 3, 6, 9, 10]);
});

test('a new gap is recorded once, and a gap from before the first backup is not', async () => {
  const node = await backUpDaily([
    [5, 10],
    [15, 20],
  ]);
  const readNew = () => readNewGaps(node.vault, 'bank', new Date(node.time.ms));
  await node.prune({ keepLast: 5 });
  expect(await readNew()).toEqual([]);
  await node.prune(FOREVER);
  expect(await readNew()).toEqual(['offsets 11 to 15 of participant were pruned, and are in no backup']);
  await node.add([[18, 30]]);
  await node.prune(FOREVER);
  expect(await readNew()).toEqual([]);
});

test.each([
  ['shrinks is not new', [[2, 3], [3]], 1],
  ['grows at its start is new', [[3], [2, 3]], 2],
])('a gap that %s', async (_, losses, count) => {
  const node = await backUpDaily([
    [0, 10],
    [5, 20],
    [15, 30],
    [28, 40],
  ]);
  const now = new Date(node.time.ms);
  const whole = new Map(node.vault.objects);
  for (const lost of losses) {
    for (const seq of lost) await node.vault.remove(node.getDumpKey(seq));
    await recordNewGaps(node.vault, 'bank', await node.readFacts('forever'), now);
    for (const [key, body] of whole) await node.vault.putOnce(key, body);
  }
  expect(await readNewGaps(node.vault, 'bank', now)).toHaveLength(count);
});

test('a gap is not new when the good backup before it leaves the period', async () => {
  const node = await backUpDaily([
    [0, 10],
    [5, 20],
    [15, 30],
  ]);
  const now = new Date(node.time.ms);
  const keep = { keepLast: 1, history: (2.5 * DAY_MS) / 1000 };
  await node.vault.remove(node.getDumpKey(2));
  await node.prune(keep);
  await node.add([[25, 40]]);
  expect((await node.prune(keep)).kept).not.toContain(1);
  await recordNewGaps(node.vault, 'bank', await node.readFacts(keep.history), now);
  expect(await readNewGaps(node.vault, 'bank', now)).toEqual([expect.stringMatching(/^offsets 11 to 15 /)]);
});

test('a long pause before the period does not turn expired backups into a gap', async () => {
  const node = await backUpDaily([[0, 10]]);
  const keep = { keepLast: 1, monthly: 12, history: (1.5 * DAY_MS) / 1000 };
  node.time.ms += 150 * DAY_MS;
  for (let bound = 5; bound < 120; bound += 10) {
    await node.add([[bound, bound + 15]]);
    await node.prune(keep);
    expect(listHistoryGaps(await node.readFacts(keep.history)).map(({ text }) => text)).toEqual([]);
  }
  expect((await node.prune(keep)).kept).toEqual([1, 11, 12, 13]);
});

test('a backup from before a long pause that returns from an accepted gap does not extend the period', async () => {
  const node = await backUpDaily([[0, 10]]);
  const { vault } = node;
  const keep = { keepLast: 1, history: (1.5 * DAY_MS) / 1000 };
  node.time.ms += 150 * DAY_MS;
  await node.add([[5, 20]]);

  const key = getManifestKey('bank', 1);
  const manifest = vault.objects.get(key) ?? new Uint8Array();
  await vault.remove(key);
  const ports = { vault, signer: keys.signer, clock: { now: () => new Date(node.time.ms) } };
  await acceptGap(ports, { node: 'bank', from: 1, to: 1 }, NETWORK, 'ann');
  for (let bound = 15; bound < 60; bound += 10) {
    await node.add([[bound, bound + 15]]);
    await node.prune(keep);
  }

  await vault.putOnce(key, manifest);
  expect(listHistoryGaps(await node.readFacts(keep.history))).toEqual([]);
});

test('a damaged backup that is given up stays while it ends the period', async () => {
  const node = await backUpDaily([[0, 10]]);
  const keep = { keepLast: 1, monthly: 12, history: (1.5 * DAY_MS) / 1000 };
  node.time.ms += 150 * DAY_MS;
  for (let bound = 5; bound < 120; bound += 10) await node.add([[bound, bound + 15]]);
  expect((await node.prune(keep)).kept).toEqual([1, 11, 12, 13]);
  await node.vault.remove(node.getDumpKey(11));
  await node.prune(keep, { inspected: new Map() });
  expect(listHistoryGaps(await node.readFacts(keep.history)).map(({ text }) => text)).toEqual([]);
  await node.add([[125, 140]]);
  expect((await node.prune(keep, { inspected: new Map() })).kept).toEqual([1, 12, 13, 14]);
});

test('planning with history makes no more requests than without', async () => {
  const { vault, time } = await backUpDaily(STEADY);
  const request = { vault, network: NETWORK, node: 'bank', timeZone: 'UTC', publicKeys: [keys.publicKey] };
  const count = (keep: typeof FOREVER | { keepLast: 1 }) =>
    vault.count(() => planRetention({ ...request, keep, now: new Date(time.ms) }));
  const withHistory = await count(FOREVER);
  expect(withHistory).toBeLessThanOrEqual(await count({ keepLast: 1 }));
});

test('in the second account, ranges add backups, whatever dates the first account has written', async () => {
  const { vault, time } = await backUpDaily(STEADY);
  const copies = await listCopiedFiles(vault, 'bank', new Date(-1));
  const now = new Date(time.ms + DAY_MS);
  const request = { vault, network: NETWORK, now, pruningWindows: undefined, calendar: createCalendar('UTC') };
  const journal = { note: () => {}, failure: () => {} };
  const listKept = async (keep: { keepLast: 1; history?: number }) =>
    [...(await listProtectedBackups(copies, { ...request, keep, journal }))].map((id) => Number(id.slice(5)));
  expect(await listKept({ keepLast: 1 })).not.toContain(3);
  // By their own dates, only the last two are in the period. All have arrived today.
  expect(await listKept({ keepLast: 1, history: 86_400 })).toEqual(expect.arrayContaining([3, 6, 9, 10]));
});

test('the second account keeps a truncated backup that its history would keep whole', async () => {
  const { vault, time, getDumpKey } = await backUpDaily(STEADY);
  vault.overwrite(getDumpKey(6), Uint8Array.of(1));
  const copies = await listCopiedFiles(vault, 'bank', new Date(-1));
  const now = new Date(time.ms + DAY_MS);
  const request = { vault, network: NETWORK, now, pruningWindows: undefined, calendar: createCalendar('UTC') };
  const journal = { note: () => {}, failure: () => {} };

  expect(await listProtectedBackups(copies, { ...request, keep: FOREVER, journal })).toContain('bank/6');
});

test.each([
  { rule: 'stays if it has the only copy of a range', damaged: [3], kept: [2, 3, 4] },
  { rule: 'does not replace a whole backup', damaged: [2], kept: [1, 2, 3, 4] },
  { rule: 'does not replace another damaged backup', damaged: [1, 2], kept: [1, 2, 3, 4] },
  { rule: 'expires if a whole backup has its range', damaged: [1], kept: [2, 3, 4] },
])('a damaged backup that only the second vault has $rule', async ({ damaged, kept }) => {
  const node = await backUpDaily([
    [0, 10],
    [0, 20],
    [20, 30],
    [30, 40],
  ]);
  const second = new CountingVault();
  await copyMissingVaultObjects(node.vault, second);
  expect((await node.prune({ keepLast: 1 })).kept).toEqual([4]);
  await copyMissingVaultObjects(node.vault, second);

  await node.record([1, 2, 3, 4].map((seq) => ({ kind: 'read', vault: 'second', seq, files: [] })));
  await node.record(
    damaged.map((seq) => ({ kind: 'damaged', vault: 'second', seq, file: node.getDumpKey(seq), text: 'changed' })),
  );
  const request = { network: NETWORK, node: 'bank', timeZone: 'UTC', publicKeys: [keys.publicKey], keep: FOREVER };
  const { sets } = await planRetention({
    ...request,
    vault: second,
    firstVault: node.vault,
    now: new Date(node.time.ms),
  });

  expect(sets.flatMap(({ set, keep }) => (keep ? set.seq : [])).toReversed()).toEqual(kept);
});
