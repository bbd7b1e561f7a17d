import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { getManifestKey, getManifestsPrefix, getSignatureKey } from '#vault/layout/layout.ts';
import { appendRecord, appendToLog, findNewestNumber, toLog } from '#vault/logs/numbered.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';

const numbered = { prefix: getManifestsPrefix('n'), keyOf: (n: number) => getManifestKey('n', n) };

function filled(numbers: readonly number[]) {
  const vault = new MemoryVault();
  for (const n of numbers) vault.objects.set(getManifestKey('n', n), new Uint8Array());
  // A crash left a signature behind the newest.
  vault.objects.set(
    getSignatureKey(getManifestKey('n', Math.min(Math.max(0, ...numbers) + 1, 99_999_999)), 'a'.repeat(64)),
    new Uint8Array(),
  );
  let listings = 0;
  const { list, stat } = vault;
  // In a bucket, `stat` is a listing too.
  vault.stat = (key) => {
    listings += 1;
    return stat.call(vault, key);
  };
  vault.list = (...asked) => {
    listings += 1;
    return list.apply(vault, asked);
  };
  return { vault, listings: () => listings };
}

test('the highest sequence number among a vault’s files is found despite gaps', async () => {
  const numbers = fc.uniqueArray(fc.integer({ min: 1, max: 3000 }), { maxLength: 40 });
  await fc.assert(
    fc.property(numbers, fc.integer({ min: 0, max: 3100 }), async (some, near) => {
      expect(await findNewestNumber(filled(some).vault, numbered, near)).toBe(Math.max(0, ...some));
    }),
    { numRuns: 200 },
  );
});

test('the highest sequence number in a vault is found even at the limit of 99,999,999', async () => {
  for (const some of [[99_999_999], [1, 90_000_000], [7, 99_999_998, 99_999_999]]) {
    expect(await findNewestNumber(filled(some).vault, numbered)).toBe(Math.max(...some));
  }
});

test('finding the newest of 21,900 vault files takes at most 16 list requests', async () => {
  const { vault, listings } = filled(Array.from({ length: 21_900 }, (_, n) => n + 1));
  await findNewestNumber(vault, numbered);
  expect(listings()).toBeLessThanOrEqual(16);
  const before = listings();
  await findNewestNumber(vault, numbered, 21_899);
  expect(listings() - before).toBe(1);
});

test('a writer that loses its number reads again, and may then find that nothing is left to write', async () => {
  const vault = new MemoryVault();
  const log = toLog('settings/one/');
  const fillUpToTwo = () =>
    appendToLog(vault, async (put) => {
      const n = (await findNewestNumber(vault, log)) + 1;
      return n > 2 ? 'nothing' : (await put(log.keyOf(n), { n })).key;
    });
  const results = await Promise.all([fillUpToTwo(), fillUpToTwo(), fillUpToTwo()]);
  expect(results.toSorted()).toEqual(['nothing', log.keyOf(1), log.keyOf(2)]);
  await expect(appendToLog(vault, () => Promise.reject(new Error('no conflict')))).rejects.toThrow('no conflict');
});

test('records that are appended at once each get a number of their own', async () => {
  const vault = new MemoryVault();
  const append = (by: string) => appendRecord(vault, toLog('holds/one/'), (n) => ({ n, by }));
  await Promise.all(['a', 'b', 'c'].map(append));
  expect([...vault.objects].map(([key, bytes]) => `${key} ${Buffer.from(bytes).toString()}`)).toEqual([
    'holds/one/00000001.json {"by":"a","n":1}',
    'holds/one/00000002.json {"by":"b","n":2}',
    'holds/one/00000003.json {"by":"c","n":3}',
  ]);
});
