import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { startServedChain } from '#bench/support/served-chain.ts';
import { startServedDays } from '#bench/support/served-days.ts';

type Site = Awaited<ReturnType<typeof startServedDays>>;
let site: Site;
let week: Awaited<ReturnType<Site['measureDay']>>;
let later: typeof week;

beforeAll(async () => {
  site = await startServedDays();
  week = await site.measureDay(7);
  later = await site.measureDay(60);
});
afterAll(() => site.stop());

const listAlarms = async () => (await site.check()).findings.flatMap(({ alarm }) => alarm ?? []);

function findNewest(pattern: RegExp): [string, Uint8Array] {
  const found = [...site.vault.objects].findLast(([key]) => pattern.test(key));
  if (found === undefined) throw new Error(`no key matches ${pattern}`);
  return found;
}

test('after two months, an idle check costs about as much as in the first week', () => {
  expect(later.idle.bytes / week.idle.bytes).toBeLessThanOrEqual(1.5);
  expect(later.idle.requests / week.idle.requests).toBeLessThanOrEqual(1.5);
  // The counts are about 20 and 249, and vary by a few requests on a busy machine.
  expect(later.idle.requests).toBeLessThanOrEqual(21);
  expect(later.cycle.requests).toBeLessThanOrEqual(260);
});

test.each([
  ['deleted', /app\.bin$/],
  ['deleted', /app\.end\.json$/],
  ['deleted', /manifests\/.*\.sig$/],
  ['overwritten', /app\.start\.json$/],
  ['overwritten', /manifests\/.*\.json$/],
])('the next check finds a file of the newest backup that was %s (%s)', async (how, pattern) => {
  const [key, bytes] = findNewest(pattern);
  expect(await listAlarms()).toEqual([]);
  if (how === 'deleted') await site.vault.remove(key);
  else site.vault.overwrite(key, bytes.toReversed());
  expect(await listAlarms()).toContain('SET_DAMAGED');
  site.vault.overwrite(key, bytes);
});

test('a document that changes without a new size or date is found within an hour', async () => {
  const [key, bytes] = findNewest(/app\.end\.json$/);
  expect(await listAlarms()).toEqual([]);
  site.vault.objects.set(key, bytes.toReversed());
  for (let minute = 5; minute < 60; minute += 5) await site.check();
  expect(await listAlarms()).toContain('SET_DAMAGED');
  site.vault.overwrite(key, bytes);
});

test('a chain’s idle check does not grow, and misses its newest file at once and an older one within a day', async () => {
  await using young = await startServedChain(7);
  await using old = await startServedChain(30);
  const first = await young.measureIdle(1);
  const last = await old.measureIdle(1);
  expect(Math.max(last.bytes / first.bytes, last.requests / first.requests)).toBeLessThanOrEqual(1.5);
  const isDamaged = async (minutes: number) =>
    (await young.check(minutes)).findings.some(({ alarm }) => alarm === 'SET_DAMAGED');
  const files = [...young.vault.objects].filter(([key]) => key.endsWith('.rlp'));
  for (const [at, minutes] of [
    [-1, 5],
    [0, 1440],
  ] as const) {
    const [key = '', bytes = new Uint8Array()] = files.at(at) ?? [];
    await young.vault.remove(key);
    expect(await isDamaged(minutes)).toBe(true);
    await young.vault.putOnce(key, bytes);
    expect(await isDamaged(5)).toBe(false);
  }
});
