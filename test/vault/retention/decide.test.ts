/** What postpones an expiry: earlier settings, and a missing copy. */

import { beforeEach, describe, expect, test } from '@jest/globals';
import { MAX_SEQ } from '#core/names.ts';
import type { RetainPolicy } from '#lambdas/retain-node/contract.ts';
import { openCopyProgress } from '#vault/copies/copied-backups.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { getEvidenceKey, getManifestKey } from '#vault/layout/layout.ts';
import { countAwaitingCopy, getAwaitingCopyPrefix, isAwaitingCopy } from '#vault/policy/awaiting-copy.ts';
import { endAnnouncedWeeks, openSettingsLogs } from '#vault/policy/settings.ts';
import { readNewestMarker } from '#vault/records/markers.ts';
import { acceptLoss } from '#vault/sets/accepted-losses.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import {
  type Accounts,
  createAccounts,
  DAYS,
  denyWrites,
  fillSecondAccount,
  followWeek,
  freeze,
  LAST,
  NEW_YEAR,
  SECOND,
  YEARLY,
} from '../../support/retention/accounts.ts';
import { NODE } from '../../support/retention/site.ts';

const WAITING = { ...LAST, second: SECOND };
const JUNK = Buffer.from('{');

let site: Accounts;
beforeEach(() => {
  site = createAccounts();
});

async function retain(policy: RetainPolicy, vault = site.first): Promise<number[]> {
  await site.retain(policy, vault);
  return site.listStored(vault);
}

const follow = (policy: RetainPolicy, vault = site.first) => followWeek(site, vault, () => site.retain(policy, vault));
const countNotified = (): number => site.notes.filter((name) => name === 'PolicyWaits').length;

describe.each<[string, RetainPolicy]>([
  ['the second vault is removed', LAST],
  ['its policy is shortened', { ...LAST, second: { ...SECOND, keep: { yearly: 1 } } }],
  ['the time zone changes', { ...WAITING, timeZone: 'Pacific/Auckland' }],
])('if %s', (_, after) => {
  test('a backup that waited for its copy stays for a week, with a notification', async () => {
    await site.backUp(NEW_YEAR, { isCopied: false });
    await retain(WAITING);
    expect([await follow(after), countNotified()]).toEqual([[[2, 3], [2, 3], [3]], 2]);
  });

  test('so does one that a short rule has kept so far', async () => {
    await site.backUp(NEW_YEAR, { isCopied: false });
    await retain({ ...WAITING, keep: { keepLast: 2 } });
    expect(await follow(after)).toEqual([[2, 3], [2, 3], [3]]);
  });

  test('a backup with a copy goes at once', async () => {
    await site.backUp(NEW_YEAR);
    await retain({ ...WAITING, keep: { keepLast: 2 } });
    expect([await retain(after), countNotified()]).toEqual([[3], 0]);
  });
});

describe('the wait for a copy', () => {
  test('does not apply to the backups after the second vault’s removal', async () => {
    await site.backUp(NEW_YEAR.slice(0, 1));
    await retain(WAITING);
    await retain(LAST);

    await site.backUp(NEW_YEAR.slice(1), { isCopied: false });
    expect([await retain(LAST), countNotified()]).toEqual([[3], 0]);
  });

  test('gets its week when a short rule ends, long after the second vault’s removal', async () => {
    await site.backUp(NEW_YEAR, { isCopied: false });
    await retain({ ...WAITING, keep: { keepLast: 2 } });
    await follow({ ...LAST, keep: { keepLast: 2 } });
    expect([countNotified(), await retain(LAST), countNotified()]).toEqual([0, [2, 3], 1]);
  });

  test.each([{ yearly: 2 }, { yearly: 9 }, { monthly: 3 }])('goes on without a notification under %j', async (keep) => {
    await site.backUp(NEW_YEAR, { isCopied: false });
    await retain(WAITING);

    const week = await follow({ ...LAST, second: { ...SECOND, keep } });
    expect([week.at(-1), countNotified(), await countAwaitingCopy(site.first, NODE)]).toEqual([[2, 3], 0, 1]);
  });

  test('counts no copy in an earlier second bucket, even after the new one is removed', async () => {
    await site.backUp(NEW_YEAR);
    expect(await retain({ ...LAST, second: { ...SECOND, url: 'memory://new' } })).toEqual([2, 3]);
    expect(await follow(LAST)).toEqual([[2, 3], [2, 3], [3]]);
  });

  test('counts no record that is ahead of the vault', async () => {
    await site.backUp(NEW_YEAR, { isCopied: false });
    await (await openCopyProgress(site.first, NODE, site.second)).record(4, []);
    expect(await retain(WAITING)).toEqual([2, 3]);
  });

  test('counts periods in the config’s time zone, and names only the waiting backup for the locks', async () => {
    await site.backUp(NEW_YEAR, { isCopied: false });
    expect(await retain({ ...WAITING, timeZone: 'Pacific/Auckland' })).toEqual([1, 3]);

    const marker = await readNewestMarker(site.first, getAwaitingCopyPrefix(NODE));
    expect(site.dumps.map((key) => isAwaitingCopy(marker, key))).toEqual([true, false, false]);
  });

  test('prefers a year to the history, if more than ten would wait', async () => {
    const days = Array.from({ length: 13 }, (_, n) => new Date(Date.UTC(2026, 11, 20 + n)).toISOString());
    await site.backUp(days, { isCopied: false, depth: 1 });
    const second = { ...SECOND, keep: { yearly: 7, history: 'forever' as const } };
    expect(await retain({ ...LAST, second })).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 12, 13]);
  });

  test.each(['00000000', '00000001', '50000000'])('is not blocked by the foreign marker %s', async (countdown) => {
    await site.first.putOnce(`evidence/bank.copied/${countdown}.junk`, Buffer.of());
    await site.backUp(NEW_YEAR);
    expect(await retain(WAITING)).toEqual([3]);
  });
});

describe('a change of settings', () => {
  beforeEach(async () => {
    await site.backUp(NEW_YEAR);
    await retain(YEARLY);
  });

  test.each([[[MAX_SEQ]], [Array.from({ length: 9 }, (_, n) => MAX_SEQ - 1 - n)], [[49_999_999]]])(
    'has its week and ends, in spite of foreign records with the numbers %j',
    async (numbers) => {
      for (const name of ['bank.settings', 'bank.retention'])
        for (const n of numbers) await site.first.putOnce(getEvidenceKey(name, n), JUNK);

      expect(await follow(LAST)).toEqual([[2, 3], [2, 3], [3]]);
    },
  );

  test('is not forgotten while a manifest is cold', async () => {
    let isCold = true;
    freeze(site.first, (key) => isCold && key === getManifestKey(NODE, 2));
    await follow({ ...YEARLY, keep: { yearly: 1 } });

    isCold = false;
    expect(await retain({ ...YEARLY, keep: { yearly: 1 } })).toEqual([2, 3]);
  });

  test('does not keep a damaged backup that a person gives up in its week', async () => {
    await retain(LAST);
    site.first.overwrite(site.getDump(2), JUNK);
    await acceptLoss(
      site.signing,
      { manifest: await site.readManifest(2), defects: [{ about: site.getDump(2) }] },
      'first',
      'ann',
    );
    expect(await retain(LAST)).toEqual([3]);
  });

  test('keeps the backup that a restore would choose in its week', async () => {
    await retain(LAST);
    await site.backUp(['2027-01-02', '2027-01-03']);
    site.first.overwrite(site.getReceipt(5), JUNK);
    expect(await retain(LAST)).toEqual([2, 3, 4, 5]);
  });

  test('costs one request in each pass of its week', async () => {
    const usual = await site.first.count(() => retain(YEARLY));
    await retain(LAST);
    expect(await site.first.count(() => retain(LAST))).toBe(usual + 1);
  });

  test('leaves release 0.9.0 the rules of today and of the week, also after a time without a policy', async () => {
    await retain({ ...LAST, keep: { monthly: 1 } });
    expect((await site.readState()).first).toMatchObject({
      rules: { monthly: 1 },
      earlier: [{ rules: { yearly: 7 }, backups: 1 }],
    });

    await retain({ ...LAST, keep: {} });
    expect((await site.readState()).first).toMatchObject({ rules: { monthly: 1 }, earlier: [] });
  });

  test('that nobody was told of still waits after the announced weeks were ended', async () => {
    await retain({ ...LAST, keep: { keepLast: 2 } });
    const endWeeks = () => endAnnouncedWeeks(openSettingsLogs(site.first, undefined, NODE, site.signing));
    await endWeeks();
    expect(await retain(LAST)).toEqual([2, 3]);

    await endWeeks();
    expect(await retain(LAST)).toEqual([3]);
  });

  test('deletes nothing in a second vault that has a record and refuses the next', async () => {
    await site.copy();
    await (await site.prepareSecond({ ...LAST, keep: { keepLast: 3 } })).apply();
    denyWrites(site.second, 'evidence/');

    await expect((await site.prepareSecond(LAST)).apply()).rejects.toThrow('denied');
    expect(site.listStored(site.second)).toEqual([1, 2, 3]);
  });
});

test('an unreadable record is replaced although the settings are the same, so it guards no later backup', async () => {
  await site.backUp(DAYS.slice(0, 1));
  await retain(LAST);
  await site.first.putOnce(getEvidenceKey('bank.settings', 2), JUNK);
  await retain(LAST);

  await site.backUp(DAYS.slice(1));
  expect([await retain(LAST), countNotified()]).toEqual([[4], 0]);
});

describe('a first vault without a record that has expired backups', () => {
  const withThird = { ...LAST, second: { url: 'memory:', keep: { yearly: 1 } } };
  const copyToThird = (tracking: 'complete' | 'record-only') =>
    copyMissingVaultObjects(site.second, new CountingVault(), { tracking });

  beforeEach(async () => {
    site = await fillSecondAccount(NEW_YEAR);
  });

  test('keeps them without a notification until the first copy, and no longer', async () => {
    expect((await follow(withThird, site.second)).at(-1)).toEqual([1, 2, 3]);
    await copyToThird('complete');
    expect([await retain(withThird, site.second), countNotified()]).toEqual([[3], 0]);
  });

  test('notifies if the first copy has left them out', async () => {
    await copyToThird('record-only');
    expect([await retain(withThird, site.second), countNotified()]).toEqual([[1, 2, 3], 1]);
  });

  test('counts no copy in a second vault that has left the config', async () => {
    await copyToThird('complete');
    expect(await retain(LAST, site.second)).toEqual([1, 2, 3]);
  });
});

describe('a backup whose copy is damaged waits until that is repaired', () => {
  beforeEach(() => site.backUp(NEW_YEAR));

  test('if the next copy has found the damage', async () => {
    site.second.objects.delete(site.getDump(2));
    await site.second.putOnce(site.getDump(2), JUNK);
    await expect(site.copy()).rejects.toMatchObject({ name: 'CopyDamaged' });
    expect(await retain(WAITING)).toEqual([2, 3]);

    site.second.objects.delete(site.getDump(2));
    await site.copy();
    expect(await retain(WAITING)).toEqual([3]);
  });

  test('if the read-back has found it', async () => {
    const file = site.getDump(2);
    await site.record({ kind: 'damaged', vault: 'second', seq: 2, file, text: 'its SHA-256 is different' });
    expect(await retain(WAITING)).toEqual([2, 3]);

    await site.record({ kind: 'read', vault: 'second', seq: 2, files: [file] });
    expect(await retain(WAITING)).toEqual([3]);
  });
});
