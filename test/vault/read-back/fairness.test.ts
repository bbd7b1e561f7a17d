import { describe, expect, test } from '@jest/globals';
import { createReadBackSite } from '../../support/read-back/site.ts';

/** A budget that any dump exceeds, so that one is read a day. */
const ONE_READ = 1;
const AMPLE = 1e9;

describe('a read-back whose budget is too small', () => {
  test.each(['read', 'readOnAws'] as const)(
    'shares it between new and old backups, and both vaults (%s)',
    async (how) => {
      const site = await createReadBackSite({});
      await site.backUp(4);
      site.vault.dumpsRead.length = 0;

      for (let day = 0; day < 8; day += 1) {
        await site.backUp();
        await site[how](ONE_READ);
        expect((await site[how](ONE_READ)).bytes).toBe(0);
      }
      expect(site.vault.dumpsRead).toEqual([5, 1, 9, 2]);
      expect(site.second.dumpsRead).toEqual([6, 1, 10, 2]);
    },
  );

  test('prefers the last backup of a day to a newer one that expires tomorrow, and counts those that expire unread', async () => {
    const site = await createReadBackSite({ keepLast: 2, daily: 14 }, { everyHours: 6 });
    await site.backUp(4);
    site.vault.dumpsRead.length = 0;
    await site.read(ONE_READ);
    expect(site.vault.dumpsRead).toEqual([3]);

    await site.backUp(2);
    await site.read(ONE_READ);
    expect(await site.readFigures()).toMatchObject([
      { text: 'oldest read 12 h ago; 2 backups not read yet; 100 % of backups expire unread', expiredUnreadShare: 1 },
      { vault: 'second', unread: 3, expiredUnreadShare: 1 },
    ]);
    expect(await site.check()).toEqual([]);
  });

  test('prefers a held backup, although the policy would drop it tomorrow', async () => {
    const site = await createReadBackSite({ keepLast: 6 });
    await site.backUp(6);
    await site.hold(1);
    for (let day = 0; day < 4; day += 1) {
      await site.read(ONE_READ);
      site.wait(1);
    }
    expect(site.second.dumpsRead).toEqual([6, 1]);
  });

  test('reaches every backup even if a round takes longer than the evidence remembers', async () => {
    const site = await createReadBackSite({});
    await site.backUp(5);
    for (let pass = 0; pass < 10; pass += 1) {
      site.wait(40);
      await site.read(ONE_READ);
    }
    expect(site.second.dumpsRead).toEqual([5, 1, 2, 3, 4]);
  });

  test('reads the backups that only the second vault keeps, also in passes that are smaller than one', async () => {
    const site = await createReadBackSite({ keepLast: 1 }, { secondKeepsAll: true });
    await site.backUp(4);
    while ((await site.read(AMPLE, { bytesPerPass: 20 })).bytes > 0);
    expect(new Set(site.second.dumpsRead)).toEqual(new Set([1, 2, 3, 4]));
  });
});

describe('an overdue read', () => {
  async function createUpgradedSite() {
    const site = await createReadBackSite({});
    await site.backUp(3);
    site.wait(100);
    await site.read(ONE_READ);
    return site;
  }

  test('is reported 35 days after the first pass, makes the integrity unknown, and ends with the read', async () => {
    const site = await createUpgradedSite();
    site.wait(35);
    await site.read(ONE_READ);
    expect(await site.vault.count(async () => expect(await site.check()).toEqual([]))).toBeLessThanOrEqual(8);
    expect(await site.assessIntegrity()).toMatchObject({ result: 'met' });

    site.wait(0.1);
    const finding = { alarm: 'READ_BACK_OVERDUE', level: 'notify', remedy: expect.stringMatching(/perDay: \d+ kB`/) };
    expect(await site.check()).toMatchObject([finding, finding]);
    expect(await site.assessIntegrity()).toMatchObject({ result: 'unknown' });

    await site.record([1, 2, 3].map((seq) => ({ kind: 'read', seq, files: [] })));
    expect(await site.check()).toMatchObject([{ message: expect.stringMatching(/second vault .*bank\/1, bank\/2\)/) }]);

    await site.read(AMPLE);
    expect(await site.assessIntegrity()).toMatchObject({ result: 'met' });
  });

  test('is reported if the read-back has stopped, but not for backups that have expired since', async () => {
    const site = await createUpgradedSite();
    site.wait(36);
    await site.prune({ keepLast: 1 });
    expect((await site.check())[0]).toMatchObject({
      message: 'bank: 1 backup has not been read back from the first vault for more than 35 days (bank/3)',
      remedy: expect.stringContaining('last reached this vault'),
    });
  });

  test('is not reported while the read-back is off, nor right after it is turned on again', async () => {
    const site = await createUpgradedSite();
    await site.read(0);
    site.wait(50);
    expect(await site.readFigures()).toMatchObject([{ isOff: true }]);
    expect(await site.assessIntegrity()).toMatchObject({ result: 'met' });

    await site.read(ONE_READ);
    expect(await site.check()).toEqual([]);
  });

  test('is not reported for a copy whose deletion has removed its read from the evidence', async () => {
    const site = await createUpgradedSite();
    site.wait(50);
    await site.read(AMPLE);
    await site.record([{ kind: 'deleted', vault: 'second', seq: 1 }]);
    expect(await site.check()).toEqual([]);
  });

  test('is not reported for cold backups, which are stated as unread until they are restored', async () => {
    const site = await createReadBackSite({ keepLast: 2 }, { secondKeepsAll: true });
    await site.backUp(5);
    site.vault.cold.add(site.getDumpKey(4));
    for (const seq of [1, 2, 4]) site.second.cold.add(site.getDumpKey(seq));

    for (const days of [0, 1, 40]) {
      site.wait(days);
      expect(await site.read(AMPLE)).not.toHaveProperty('failure');
      expect(await site.readFigures()).toMatchObject([1, 3].map((cold) => ({ cold, unread: 0, overdue: 0 })));
    }

    site.wait(1);
    for (const { cold } of [site.vault, site.second]) cold.clear();
    expect(await site.read(AMPLE)).toMatchObject({ whole: 4 });
  });
});

test('an idle pass writes nothing, and its requests do not grow with the kept backups', async () => {
  const site = await createReadBackSite({});
  const requests = [];
  for (const count of [9, 6]) {
    await site.backUp(count);
    await site.read(AMPLE);
    const objects = site.vault.objects.size;
    requests.push(await site.vault.count(() => site.read(AMPLE)));
    expect(site.vault.objects.size).toBe(objects);
  }
  expect(requests[1]).toBe(requests[0]);
});
