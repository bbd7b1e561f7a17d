import { describe, expect, test } from '@jest/globals';
import { assessNetwork } from '#features/checks/assess.ts';
import { holdBackup } from '#features/prune/hold.ts';
import { makeRoomForBackup } from '#features/prune/make-room.ts';
import { pruneBackups } from '#features/prune/prune.ts';
import { buildReport } from '#features/reports/report.ts';
import { serveOnce } from '#features/serve/serve.ts';
import { openVault } from '#features/shared/vaults.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { readNewGaps } from '#vault/history/new-gaps.ts';
import { countAwaitingCopy } from '#vault/policy/awaiting-copy.ts';
import { runCli } from '../../support/cli/cli.ts';
import { backUpParticipant, NODE, type RetentionSite } from '../../support/retention/site.ts';
import { keys, takeVaultAway, useRetentionSites } from '../../support/retention/use-site.ts';

const createSite = useRetentionSites();

const HISTORY = 'keepLast: 1, history: forever';

const listDays = (from: number, to: number): string[] =>
  Array.from({ length: to - from + 1 }, (_, n) => new Date(Date.UTC(2026, 11, from + n)).toISOString());

/** The first backup is copied, and then the second vault is away. */
async function beginOutage(retention: string | undefined, day = 1) {
  const site = createSite({ retention: 'keepLast: 1', second: { folder: 'second', retention } });
  await site.live(listDays(day, day), { depth: 1 });
  return { site, endOutage: takeVaultAway(site, 'second') };
}

const listAlarms = async (site: RetentionSite, alarm: string) =>
  (await assessNetwork(await site.load(), { reach: ['vault', 'config'] })).findings
    .filter((finding) => finding.alarm === alarm)
    .map(({ message }) => message);

const readControl = async (site: RetentionSite, id: string) =>
  (await buildReport(await site.load(), { from: '2026-12-01' })).controls.find((control) => control.id === id);

describe('while the second vault is away', () => {
  test.each<[string | undefined, number[]]>([
    [HISTORY, [2, 3, 4, 5]],
    ['monthly: 12', [3, 5]],
    ['yearly: 7', [3, 5]],
    ['daily: 30', [5]],
    [undefined, [5]],
  ])('the first keeps what { %s } would keep there, until it is copied', async (retention, kept) => {
    const { site, endOutage } = await beginOutage(retention, 29);
    await site.live(listDays(30, 33), { depth: 1 });
    await pruneBackups(await site.load(), {});
    expect(site.listStored()).toEqual(kept);

    endOutage();
    await site.runPass();
    await site.runPass();
    expect(site.listStored()).toEqual([5]);
    expect(site.listStored('second')).toEqual(expect.arrayContaining(kept));
    expect(await countAwaitingCopy((await site.load()).vault, NODE)).toBe(0);
  });

  test('ten backups wait, the alarm says so, and one more is told as a gap and stays in the report', async () => {
    const { site, endOutage } = await beginOutage(HISTORY);
    await site.live(listDays(2, 13), { depth: 1 });
    expect(site.listStored()).toEqual([2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 13]);
    expect(await listAlarms(site, 'SECOND_VAULT_BEHIND')).toEqual([
      expect.stringContaining('keeps 10 expired backups'),
    ]);

    endOutage();
    await site.passAt('2026-12-13T01:00Z');
    const gap = 'offsets 111 to 120 of participant were pruned, and are in no backup';
    expect(await listAlarms(site, 'HISTORY_GAP')).toEqual([`bank: in the second vault, ${gap}`]);
    expect(await readControl(site, 'history')).toMatchObject({
      result: 'not-met',
      rows: [{ details: expect.arrayContaining([gap]) }],
    });
    expect((await readControl(site, 'second-copy'))?.rows[0]?.details).toContain(
      'bank/12: expired before it was copied',
    );
  });

  test('its removal from the config is previewed and notified, and the waiting backups stay for a week', async () => {
    const { site } = await beginOutage(HISTORY);
    await site.live(listDays(2, 3), { depth: 1 });
    site.configure({ second: undefined });
    expect((await pruneBackups(await site.load(), { dryRun: true })).nodes[0]?.changes).toEqual([
      { change: 'the second vault kept `history: forever`', backups: ['bank/2'] },
    ]);

    await site.passAt('2026-12-04');
    expect([site.listStored(), (await listAlarms(site, 'POLICY_SHORTENED')).length]).toEqual([[2, 3], 1]);
    await site.passAt('2026-12-11T01:00Z');
    expect(site.listStored()).toEqual([3]);
  });

  test.each(['backup', 'prune'])(
    '`%s` gives up any node’s waiting backups, but only on a full disk',
    async (command) => {
      const { site } = await beginOutage(HISTORY);
      await site.live(listDays(2, 3), { depth: 1 });
      const other =
        'name: other, protocol: canton, components: { participant: { postgres: { url: "postgres://u@127.0.0.1:1/o" } } }';
      site.configure({ node: `}, { ${other}` });
      const run = async (seq: number, bytes: number): Promise<number[]> => {
        await site.setTime(`2026-12-03T0${seq}:00Z`);
        await backUpParticipant((await site.load()).vault, keys, site.now(), seq, {
          name: 'other',
          notes: { bytesAdded: String(bytes) },
        });
        await runCli([command, '--node', 'other'], { cwd: site.resolve('.'), now: site.now });
        return site.listStored();
      };

      expect([await run(1, 1), await run(2, 2 ** 52)]).toEqual([[2, 3], [3]]);
    },
  );

  test('a full disk gives up the backups that wait for a copy, but not one that waits for its week', async () => {
    const site = createSite({ retention: 'yearly: 7', second: { folder: 'second', retention: HISTORY } });
    await site.live(listDays(30, 30), { depth: 1 });
    takeVaultAway(site, 'second');
    await site.live(listDays(31, 33), { depth: 1 });
    site.configure({ retention: 'keepLast: 1' });
    await site.live(listDays(34, 34), { depth: 1 });
    await makeRoomForBackup(await site.load(), NODE, site.base.signal);
    expect(site.listStored()).toEqual([2, 3, 4, 5]);

    // No disk has room for another backup of this size.
    await site.backUp('2027-01-04', { depth: 1, notes: { bytesAdded: String(2 ** 52) } });
    await site.setTime('2027-01-04T04:00Z');
    await serveOnce(await site.load());
    // The notification covers the newest backup of each year, as they were then.
    expect(site.listStored()).toEqual([2, 5, 6]);
  });
});

test('a copy to one second vault does not count for another', async () => {
  const site = createSite({ retention: 'keepLast: 2', second: { folder: 'second', retention: 'yearly: 7' } });
  await site.live(listDays(31, 32));

  site.configure({ second: { folder: 'other', retention: 'yearly: 7' } });
  await site.live(listDays(33, 33));
  expect([site.listStored(), site.listStored('other')]).toEqual([
    [1, 2, 3],
    [1, 2, 3],
  ]);
});

test('a gap that both vaults have is told once', async () => {
  const site = createSite({ retention: HISTORY, second: { folder: 'second' } });
  await site.live(listDays(1, 1));
  await site.live(listDays(2, 2), { depth: 0.5 });

  expect(await readNewGaps((await site.load()).vault, NODE, site.now())).toEqual([
    expect.stringMatching(/^offsets 11 to 15/),
  ]);
});

test('status names an old backup that has only one copy, and the next copy brings it', async () => {
  const second = { folder: 'vault', retention: 'yearly: 7' };
  const site = createSite({ folder: 'lost', retention: 'keepLast: 1', second });
  await site.live(listDays(31, 32));
  site.configure({ folder: 'vault', retention: undefined, second: { ...second, folder: 'third' } });

  const ctx = await site.load();
  await copyMissingVaultObjects(ctx.vault, await openVault({ folder: './third' }, ctx), { tracking: 'record-only' });
  const listMessages = async () =>
    (await assessNetwork(ctx, { reach: ['config'] })).findings.map(({ message }) => message);
  const single = 'bank: only the first vault has 1 backup, beginning with bank/1';
  expect(await listMessages()).toContain(single);

  await site.runPass();
  expect(site.listStored('third')).toEqual([1, 2]);
  expect(await listMessages()).not.toContain(single);
});

test('a hold keeps a copy that the second vault’s policy has stopped keeping', async () => {
  const site = createSite({ retention: 'keepLast: 1', second: { folder: 'second', retention: 'keepLast: 2' } });
  await site.live(listDays(1, 2));
  await holdBackup(await site.load(), { backup: 'bank/1', reason: 'an audit' });

  await site.live(listDays(3, 4));
  expect(site.listStored('second')).toEqual([1, 3, 4]);
});
