import { expect, test } from '@jest/globals';
import { assessHistory } from '#core/history/gaps.ts';
import { requireSetBySelector } from '#vault/logs/manifests.ts';
import { expireSet } from '#vault/sets/expire.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { createPruningNode, DAY_MS } from '../../support/history/node.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const notes = { identity: 'PAR::bank' };

/** Daily backups of 20 offsets each, which begin 10 apart. The first has offsets 6 to 25. */
async function backUpDaily(count = 4) {
  const vault = new CountingVault();
  const node = createPruningNode(vault, vault, keys);
  for (let n = 0; n < count; n += 1) {
    node.time.ms += DAY_MS;
    await node.backUp({ bound: 10 * n + 5, end: 10 * n + 25, notes });
  }
  const expire = async (seq: number, reason: string) => {
    const ports = { vault, janitor: vault, signer: keys.signer, clock: { now: () => new Date(node.time.ms) } };
    await expireSet(
      { stored: await requireSetBySelector(vault, `bank/${seq}`), snapshots: new Map() },
      [reason],
      ports,
    );
  };
  return { ...node, vault, expire };
}

async function judge(node: Pick<Awaited<ReturnType<typeof backUpDaily>>, 'readFacts'>, days = 30) {
  const { status, gaps } = assessHistory(await node.readFacts(days * 86_400));
  return [status, ...gaps.map(({ text }) => text)];
}

test('a beginning that was pruned before the first backup, or has expired by the policy, is no gap', async () => {
  const node = await backUpDaily();
  expect(await judge(node)).toEqual(['connected']);
  await node.expire(1, 'no rule keeps it');
  expect(await judge(node)).toEqual(['connected']);
});

test('a beginning that was lost is a gap, also after it was given up, until its period has ended', async () => {
  const node = await backUpDaily();
  const lost = ['gaps', expect.stringMatching(/^offsets 6 to 15 of participant are only in .* damaged.*: bank\/1$/)];
  node.vault.objects.delete(node.getDumpKey(1));
  expect(await judge(node)).toEqual(lost);
  await node.prune({ keepLast: 9 }, { inspected: new Map() });
  expect(await requireSetBySelector(node.vault, 'bank/1')).toMatchObject({ tombstone: expect.anything() });
  expect(await judge(node)).toEqual(lost);
  expect(await judge(node, 2)).toEqual(['connected']);
});

test('a beginning whose manifests are missing is not known', async () => {
  const node = await backUpDaily();
  for (const key of node.vault.objects.keys()) if (/manifests\/0000000[12]/.test(key)) node.vault.objects.delete(key);
  expect(await judge(node)).toEqual([
    'unknown',
    'offsets 1 to 25 of participant may have been in bank/1-2, whose manifests are missing',
  ]);
});

test.each([
  [55, notes, ['connected']],
  [70, notes, ['gaps', 'offsets 56 to 70 of participant were pruned, and are in no backup']],
  [70, { identity: 'PAR::another' }, ['connected']],
])(
  'a new name whose first bound is %i continues the old one if it has its identity (%j)',
  async (bound, own, result) => {
    const { vault, time } = await backUpDaily();
    const renamed = createPruningNode(vault, vault, keys, time.ms + DAY_MS, 'bank-2');
    await renamed.backUp({ bound, end: 90, notes: own });
    expect(await judge(renamed)).toEqual(result);
  },
);

test('a backup that a renamed node has lost under its old name is a gap', async () => {
  const { vault, time, getDumpKey } = await backUpDaily();
  const renamed = createPruningNode(vault, vault, keys, time.ms + DAY_MS, 'bank-2');
  await renamed.backUp({ bound: 50, end: 90, notes });
  vault.objects.delete(getDumpKey(1));
  expect(await judge(renamed)).toEqual(['gaps', expect.stringMatching(/^offsets 6 to 15 .*: bank\/1$/)]);
});

test('a backup whose place outside the vault was not listed proves nothing, and the cause is named', async () => {
  const node = await backUpDaily(0);
  await node.backUp({ bound: 0, end: 9, notes: { volumeSnapshot: 'ns/one' } });
  expect(assessHistory(await node.readFacts())).toMatchObject({
    status: 'unknown',
    notChecked: [expect.stringContaining('its place was not listed')],
  });
});

test('the requests for a history grow with its kept backups, not with those that have expired', async () => {
  const count = async (backupsADay: number) => {
    const vault = new CountingVault();
    const node = createPruningNode(vault, vault, keys);
    for (let end = 1; end <= 20 * backupsADay; end += 1) {
      node.time.ms += DAY_MS / backupsADay;
      await node.backUp({ bound: Math.max(0, end - 7 * backupsADay), end });
    }
    await node.prune({ keepLast: 1, history: 'forever' });
    return vault.count(() => node.readFacts('forever'));
  };
  expect(await count(8)).toBeLessThanOrEqual(await count(4));
});
