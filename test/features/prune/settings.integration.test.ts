import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { formatPruneResult } from '#cli/render/sets/prune.ts';
import { toInstant } from '#core/names.ts';
import { NO_SETTINGS_RECORD, SettingsRecord } from '#core/retention/settings-record.ts';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import { assessNetwork } from '#features/checks/assess.ts';
import { pruneBackups } from '#features/prune/prune.ts';
import { expireBackupsInSecondVault } from '#features/prune/retention.ts';
import { openVault } from '#features/shared/vaults.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { openTaskState } from '#vault/records/task-state.ts';
import type { RetentionSite, SiteConfig } from '../../support/retention/site.ts';
import { keys, takeVaultAway, useRetentionSites } from '../../support/retention/use-site.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const createSite = useRetentionSites();

/** In Auckland, the second backup is already of the new year. */
const NEW_YEAR = ['2026-12-30T08:00Z', '2026-12-31T20:00Z', '2027-01-01T08:00Z'];
const countWaiting = async (site: RetentionSite, role?: 'second') =>
  (await site.listWaits(role)).map(({ backups }) => backups);

/** After the change, `before` must stay for a week with a notification, and then only `after`. */
async function expectWeek(site: RetentionSite, before: number[], after: number[], role?: 'second'): Promise<void> {
  const folder = role ?? 'vault';

  await site.passAt('2027-01-02T00:00Z');
  expect([site.listStored(folder), await countWaiting(site, role)]).toEqual([before, [before.length - after.length]]);
  await site.passAt('2027-01-08T23:00Z');
  expect(site.listStored(folder)).toEqual(before);
  await site.passAt('2027-01-09T01:00Z');
  expect([site.listStored(folder), await countWaiting(site, role)]).toEqual([after, []]);
}

type Change = [what: string, before: SiteConfig, after: SiteConfig, keptBefore: number[], keptAfter: number[]];

const CHANGES: Change[] = [
  ['a first policy', {}, { retention: 'keepLast: 1' }, [1, 2, 3], [3]],
  ['another time zone', { retention: 'yearly: 7' }, { timeZone: 'Pacific/Auckland' }, [2, 3], [3]],
  ['a policy of the node’s own', { retention: 'yearly: 7' }, { node: 'retention: { keepLast: 1 }' }, [2, 3], [3]],
];

describe('under serve', () => {
  test.each(CHANGES)('%s waits a week in the first vault', async (_, before, after, keptBefore, keptAfter) => {
    const site = createSite(before);
    await site.live(NEW_YEAR);

    site.configure(after);
    await expectWeek(site, keptBefore, keptAfter);
  });

  test('each vault counts its periods in the config’s time zone, and another zone waits in the second too', async () => {
    const second = { folder: 'second', retention: 'yearly: 7' };
    const inAuckland = createSite({ retention: 'monthly: 2', second, timeZone: 'Pacific/Auckland' });
    await inAuckland.live(NEW_YEAR);
    expect([inAuckland.listStored(), inAuckland.listStored('second')]).toEqual([
      [1, 3],
      [1, 3],
    ]);

    const site = createSite({ retention: 'keepLast: 1', second });
    await site.live(NEW_YEAR);
    site.configure({ timeZone: 'Pacific/Auckland' });
    await expectWeek(site, [2, 3], [3], 'second');
  });

  test.each(['pruningWindow', 'maxSetAge'])(
    'the backups that closed gaps for `%s` wait when it is removed',
    async (key) => {
      const site = createSite({ retention: 'daily: 14', node: `${key}: 18 hours` });
      await site.live(['2026-12-31T12:00Z', '2027-01-01T00:00Z', '2027-01-01T12:00Z']);

      site.configure({ node: undefined });
      await expectWeek(site, [1, 2, 3], [1, 3]);
    },
  );

  test('a node that stops pruning keeps the backups of what it had pruned', async () => {
    const site = createSite({ retention: 'daily: 14' });
    const notes = { pruningSeconds: String(18 * 3600) };
    await site.live(['2026-12-31T12:00Z', '2027-01-01T00:00Z', '2027-01-01T12:00Z'], { notes });

    await site.live(['2027-01-02T00:00Z', '2027-01-02T12:00Z', '2027-01-03T00:00Z', '2027-01-03T12:00Z']);
    expect([site.listStored(), await countWaiting(site)]).toEqual([[1, 2, 3, 4, 5, 7], []]);
  });

  test.each<[string, string, number[]]>([
    ['keepLast: 3, yearly: 7', 'keepLast: 1, yearly: 7', [2, 4]],
    ['yearly: 7', 'yearly: 2', [2, 4]],
    ['yearly: 7', 'monthly: 12, history: forever', [2, 4]],
  ])('{ %s } changed to { %s } drops nothing lasting, and notifies nobody', async (before, after, kept) => {
    const site = createSite({ retention: before });
    await site.live(NEW_YEAR);

    site.configure({ retention: after });
    await site.live(['2027-01-02T00:00Z']);
    expect([site.listStored(), await countWaiting(site)]).toEqual([kept, []]);
  });

  test('a year that a short rule still keeps gets its whole week when that rule ends', async () => {
    const site = createSite({ retention: 'keepLast: 4, yearly: 7' });
    await site.live(NEW_YEAR);
    site.configure({ retention: 'keepLast: 4' });
    await site.live(['2027-01-04T00:00Z', '2027-01-11T12:00Z']);
    expect(await countWaiting(site)).toEqual([]);

    await site.live(['2027-01-18T00:00Z']);
    expect([site.listStored(), await countWaiting(site)]).toEqual([[2, 3, 4, 5, 6], [1]]);
    await site.passAt('2027-01-25T01:00Z');
    expect(site.listStored()).toEqual([3, 4, 5, 6]);
  });

  test('status names a wait that no shortened rule explains', async () => {
    const site = createSite({});
    await site.live(NEW_YEAR);
    site.configure({ retention: 'keepLast: 1' });
    await site.passAt('2027-01-02T00:00Z');

    const { findings } = await assessNetwork(await site.load(), { reach: ['vault'] });
    const message = findings.find(({ alarm }) => alarm === 'POLICY_SHORTENED')?.message;
    expect(message).toMatch(/settings of retention have changed.* until 2027-01-09T00:00.*; 2 backups/);
  });

  test('a full second folder gives up recent backups, but neither its history nor its years', async () => {
    const second = { folder: 'second' };
    const site = createSite({ retention: 'keepLast: 9, yearly: 7, history: forever', second });
    const days = ['2026-12-29', '2026-12-30', '2026-12-31', '2027-01-01', '2027-01-02', '2027-01-03', '2027-01-04'];
    await site.live(days, { depth: 2 });

    // The first vault lets them go, so that only the second vault's policy keeps them.
    const usual = site.getConfig();
    site.configure({ retention: 'keepLast: 1', second: undefined });
    await pruneBackups(await site.load(), {});
    site.configure(usual);
    const ctx = await site.load();
    const vault = await openVault({ folder: './second' }, ctx);
    await copyMissingVaultObjects(ctx.vault, vault);

    await expireBackupsInSecondVault(ctx, vault, { folder: './second' }, ctx.signal, { isFull: true });
    expect([site.listStored('second'), await countWaiting(site, 'second')]).toEqual([[2, 3, 4, 6, 7], []]);
  });

  test('a full second folder records the config’s policy, and not the thinned one', async () => {
    const site = createSite({ retention: 'keepLast: 9, yearly: 7', second: { folder: 'second' } });
    await site.live(NEW_YEAR.slice(0, 1));
    const listRecords = () => readdirSync(site.resolve('second/evidence/bank.settings'), { recursive: true });
    const records = listRecords();

    const ctx = await site.load();
    const vault = await openVault({ folder: './second' }, ctx);
    await expireBackupsInSecondVault(ctx, vault, { folder: './second' }, ctx.signal, { isFull: true });
    expect(listRecords()).toEqual(records);
  });

  test('with two disks in turn, each has its week, and then the wait ends', async () => {
    const site = createSite({ retention: 'yearly: 7', second: { folder: 'second' } });
    await site.live(NEW_YEAR);
    renameSync(site.resolve('second'), site.resolve('shelf'));
    await site.runPass();

    const swapAndPass = async (days: readonly string[]) => {
      for (const day of days) {
        renameSync(site.resolve('second'), site.resolve('hand'));
        renameSync(site.resolve('shelf'), site.resolve('second'));
        renameSync(site.resolve('hand'), site.resolve('shelf'));
        await site.passAt(`2027-01-${day}T00:00Z`);
      }
      return [site.listStored('second'), site.listStored('shelf'), await countWaiting(site, 'second')];
    };

    site.configure({ retention: 'keepLast: 1' });
    expect(await swapAndPass(['02', '05', '08'])).toEqual([
      [2, 3],
      [2, 3],
      [1, 1],
    ]);
    expect(await swapAndPass(['11', '14', '17'])).toEqual([[3], [3], []]);
  });

  test.each(['runs', 'pieces'])('a foreign file in a slot’s folder below %s does not stop expiry', async (folder) => {
    const site = createSite({ retention: 'keepLast: 1' });
    await site.live(NEW_YEAR.slice(0, 1));
    const slot = site.dumps[0]?.split('/')[3];
    await (await site.load()).vault.putOnce(`sets/bank/${folder}/${slot}/notes.txt`, Buffer.of(1));

    await site.live(NEW_YEAR.slice(2));
    expect(site.listStored()).toEqual([2]);
  });
});

describe('the record of settings', () => {
  const NEWEST = 'vault/evidence/bank.settings/99999/998.json';

  async function keepTwoYears(): Promise<RetentionSite> {
    const site = createSite({ retention: 'yearly: 7' });
    await site.live(NEW_YEAR);
    return site;
  }

  const openRecord = (site: RetentionSite, { signer, publicKey } = keys) => {
    const vault = createFolderVault(site.resolve('vault'));
    const open = async () => ({
      vault,
      name: 'bank.settings',
      keys: { signer, trust: await resolveTrustedKeys(vault, [publicKey]) },
    });
    return open().then((place) => openTaskState(place, SettingsRecord, NO_SETTINGS_RECORD));
  };

  const AUCKLAND = { policy: { yearly: 7 }, timeZone: 'Pacific/Auckland', role: 'first', pruningWindows: {} } as const;

  test.each<[string, (site: RetentionSite) => unknown]>([
    ['damaged', (site) => (rmSync(site.resolve(NEWEST)), writeFileSync(site.resolve(NEWEST), '{'))],
    [
      'forged',
      async (site) => (await openRecord(site, generateKeys())).replace({ ...NO_SETTINGS_RECORD, settings: AUCKLAND }),
    ],
    [
      'of a later release',
      (site) => writeFileSync(site.resolve(NEWEST.replace('998', '997')), '{"format":"ledgerhold/task-state/2"}'),
    ],
  ])('that is %s deletes nothing sooner, and stops expiry for only a week', async (_, spoil) => {
    const site = await keepTwoYears();
    await spoil(site);

    site.configure({ timeZone: 'Pacific/Auckland' });
    await expectWeek(site, [2, 3], [3]);
  });

  test('with a wait that is dated in the future starts that week again', async () => {
    const site = await keepTwoYears();
    const at = toInstant(new Date('2099-01-01'));
    const earlier = {
      settings: { ...AUCKLAND, timeZone: 'UTC' },
      origin: 'recorded',
      since: at,
      announcedAt: at,
    } as const;
    const record = { settings: AUCKLAND, earlier: [{ ...earlier, backups: { bank: [[2, 2]] as [number, number][] } }] };
    await (await openRecord(site)).replace({ ...NO_SETTINGS_RECORD, ...record });

    site.configure({ timeZone: 'Pacific/Auckland' });
    await expectWeek(site, [2, 3], [3]);
  });

  test('is not needed for the first pass after an upgrade, which is guarded and otherwise raises nothing', async () => {
    const site = await keepTwoYears();
    const forgetRecord = () => rmSync(site.resolve('vault/evidence/bank.settings'), { recursive: true });
    forgetRecord();
    await site.passAt('2027-01-01T12:00Z');
    expect(await countWaiting(site)).toEqual([]);

    forgetRecord();
    site.configure({ retention: 'keepLast: 1' });
    await expectWeek(site, [2, 3], [3]);
  });

  test('is not needed for a week that release 0.9.0 has begun', async () => {
    const site = await keepTwoYears();
    site.configure({ retention: 'keepLast: 1' });
    await site.passAt('2027-01-02T00:00Z');

    rmSync(site.resolve('vault/evidence/bank.settings'), { recursive: true });
    await expectWeek(site, [2, 3], [3]);
  });

  test('that a second vault refuses is replaced by a notification, even while a short rule keeps the year', async () => {
    const second = { folder: 'second', retention: 'yearly: 7' };
    const site = createSite({ retention: 'keepLast: 1', second });
    await site.live(NEW_YEAR);
    rmSync(site.resolve('second/evidence'), { recursive: true });

    const passWithoutRecord = async (time: string) => {
      await site.setTime(time);
      const ctx = await site.load();
      const vault = await openVault({ folder: './second' }, ctx);
      const putOnce: Vault['putOnce'] = (key, body) =>
        key.startsWith('evidence/')
          ? Promise.reject(new VaultUnavailable('denied', 'Allow it.'))
          : vault.putOnce(key, body);

      await expireBackupsInSecondVault(
        ctx,
        { ...forwardVault(vault), putOnce },
        { folder: './second' },
        ctx.signal,
        {},
      );
      return [site.listStored('second'), await countWaiting(site, 'second')];
    };

    site.configure({ second: { ...second, retention: 'keepLast: 2' } });
    expect(await passWithoutRecord('2027-01-02T00:00Z')).toEqual([[2, 3], [2]]);

    site.configure({ second: { ...second, retention: 'keepLast: 1' } });
    expect(await passWithoutRecord('2027-01-08T23:00Z')).toEqual([[2, 3], [2]]);
    expect(await passWithoutRecord('2027-01-09T01:00Z')).toEqual([[3], []]);
  });

  test('is not copied, and a promoted vault without one keeps its expired backups for a week', async () => {
    const site = createSite({
      folder: 'lost',
      retention: 'keepLast: 1',
      second: { folder: 'vault', retention: 'yearly: 7' },
    });
    await site.live(NEW_YEAR);
    expect(readFileSync(site.resolve(NEWEST), 'utf8')).toContain('"role":"second"');

    rmSync(site.resolve('vault/evidence'), { recursive: true });
    site.configure({ folder: 'vault', second: undefined });
    await expectWeek(site, [2, 3], [3]);
  });
});

describe('prune', () => {
  const second = { folder: 'second', retention: 'monthly: 12' };

  test('previews both vaults, and what a changed config would delete in each, without a write', async () => {
    const site = createSite({ retention: 'keepLast: 3, yearly: 7', second });
    await site.live(NEW_YEAR);
    const listFiles = () => ['vault', 'second'].map((each) => readdirSync(site.resolve(each), { recursive: true }));
    const files = listFiles();

    site.configure({ retention: 'keepLast: 1', second: { ...second, retention: 'keepLast: 1' } });
    const result = await pruneBackups(await site.load(), { dryRun: true });
    expect(result.nodes).toMatchObject([
      {
        expired: ['bank/1', 'bank/2'],
        changes: [
          {
            change: 'the policy was `keepLast: 3, yearly: 7`, and the second vault kept `monthly: 12`',
            backups: ['bank/2'],
          },
        ],
        secondVault: {
          expired: ['bank/1'],
          changes: [{ change: 'the policy was `monthly: 12`', backups: ['bank/2'] }],
        },
      },
    ]);
    expect(formatPruneResult(result, false, String)).toContain(
      'bank in the second vault: 1 backup to remove after the next copy, 2 kept',
    );
    expect(listFiles()).toEqual(files);

    await site.passAt('2027-01-02T00:00Z');
    expect([site.listStored(), site.listStored('second')]).toEqual([
      [2, 3],
      [2, 3],
    ]);
  });

  test('previews the first vault while the second is away', async () => {
    const site = createSite({ retention: 'keepLast: 3', second });
    await site.live(NEW_YEAR);
    takeVaultAway(site, 'second');

    const [node] = (await pruneBackups(await site.load(), { dryRun: true })).nodes;
    expect([node?.kept.length, node?.error, typeof node?.secondVault?.notShown]).toEqual([3, undefined, 'string']);
  });

  test('applies a changed time zone at once', async () => {
    const site = createSite({ retention: 'yearly: 7' });
    await site.live(NEW_YEAR);

    site.configure({ timeZone: 'Pacific/Auckland' });
    await pruneBackups(await site.load(), {});
    await site.runPass();
    expect([site.listStored(), await countWaiting(site)]).toEqual([[3], []]);
  });
});
