import { expect, test } from '@jest/globals';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { createReadBackSite } from '../support/read-back/site.ts';
import { testInLongRun } from '../support/seeds.ts';

/** A backup is overdue after 35 days, and the next daily check says so. */
const LONGEST_SILENCE_DAYS = 36;

/**
 * Plays a year of daily dumps that are twice the budget. Every ten days, a bit flips in an old backup of one vault.
 * With `followsAdvice`, the operator sets the budget that the first notification names.
 */
async function playYear(keep: RetentionPolicy, { secondKeepsAll = false, followsAdvice = false } = {}) {
  const site = await createReadBackSite(keep, { secondKeepsAll });
  const rotten = new Set<{ day: number; key: string; isThere: () => boolean }>();
  const year = { repaired: 0, alarmDays: [] as number[] };
  let advised: number | undefined;

  for (let day = 1; day <= 365; day += 1) {
    const kept = await site.backUp();
    if (day % 10 === 0) {
      const vault = day % 20 === 0 ? site.vault : site.second;
      const key = site.getDumpKey(kept[(day / 10) % 4] ?? 0);
      const changed = Buffer.from(vault.objects.get(key) ?? []).fill(day % 32, 0, 1);
      vault.objects.set(key, changed);
      rotten.add({ day, key, isThere: () => vault.objects.get(key) === changed });
    }

    const dumpBytes = site.vault.objects.get(site.getDumpKey(day))?.length ?? 0;
    const budget = advised ?? dumpBytes / 2;
    const { bytes, repaired, damaged, failure } = await site.read(budget);
    expect({ day, failure, isInBudget: bytes < budget + dumpBytes }).toEqual({ day, isInBudget: true });
    year.repaired += repaired.length;
    for (const each of rotten) if (damaged.some((text) => text.startsWith(each.key))) rotten.delete(each);

    const hasAlarm = (await site.check()).length > 0;
    const unnoticed = [...rotten].filter((each) => each.isThere() && day - each.day > LONGEST_SILENCE_DAYS);
    if (hasAlarm) year.alarmDays.push(day);
    else expect(unnoticed).toEqual([]);

    if (hasAlarm && followsAdvice) advised ??= (await site.readAdvice()) ?? undefined;
  }
  return year;
}

test('a year with dumps of twice the daily budget finds rot in either vault, or says which budget keeps up', async () => {
  const { repaired, alarmDays } = await playYear({ daily: 7, weekly: 4, monthly: 12 }, { followsAdvice: true });
  const [firstAlarm = 0] = alarmDays;

  expect(repaired).toBeGreaterThan(15);
  // Half of 35 reads is enough for the first months.
  expect(firstAlarm).toBeGreaterThan(150);
  expect(alarmDays.at(-1)).toBeLessThan(firstAlarm + 14);
});

testInLongRun('a year with few long-kept backups needs no larger budget, and is quiet', async () => {
  const { repaired, alarmDays } = await playYear({ daily: 7, monthly: 5 });
  expect(repaired).toBeGreaterThan(15);
  expect(alarmDays).toEqual([]);
});

testInLongRun('the advised budget lasts the year if the second vault keeps every backup', async () => {
  const { alarmDays } = await playYear({ daily: 7, monthly: 12 }, { secondKeepsAll: true, followsAdvice: true });
  expect(alarmDays[0]).toBeLessThan(60);
  expect(alarmDays.at(-1)).toBeLessThan(70);
});
