import { expect, test } from '@jest/globals';
import type { Vault } from '#core/vault.ts';
import { viewVaultAsOf } from '#vault/access/as-of.ts';
import { listKeys } from '#vault/access/listing.ts';
import { VersionedVault } from '../../fakes/versioned-vault.ts';

const readText = async (vault: Vault, key: string) => Buffer.from((await vault.get(key)) ?? 'absent').toString();

test('a bucket as of a time has what was deleted or overwritten since, but not what was deleted before', async () => {
  const bucket = new VersionedVault();
  for (const key of ['deleted', 'expired', 'overwritten', 'put-back', 'untouched'])
    await bucket.putOnce(key, Buffer.from(key));
  await bucket.removeAll(/expired|put-back/);
  await bucket.putOnce('put-back', Buffer.from('again'));
  const view = viewVaultAsOf(bucket, bucket.now.toISOString());
  await bucket.remove('deleted');
  bucket.overwrite('overwritten', 'pay us');
  for (const key of ['expired', 'forged']) await bucket.putOnce(key, Buffer.from('pay us'));

  const keys = ['deleted', 'overwritten', 'put-back', 'untouched'];
  expect(await listKeys(view, '')).toEqual(keys);
  const texts = await Promise.all([...keys, 'expired', 'forged'].map((key) => readText(view, key)));
  expect(texts).toEqual(['deleted', 'overwritten', 'again', 'untouched', 'absent', 'absent']);
});

test('a large bucket is read in any order with few listings, and each listing is complete', async () => {
  const bucket = new VersionedVault();
  const keys = Array.from({ length: 1500 }, (_, n) => `${'abc'[n % 3]}/${String(n).padStart(5, '0')}.json`).sort();
  for (const key of keys) await bucket.putOnce(key, Buffer.from(key));
  const view = viewVaultAsOf(bucket, bucket.now.toISOString());
  await bucket.removeAll();

  for (const key of keys.toReversed()) expect(await readText(view, key)).toBe(key);
  expect(bucket.listings).toBeLessThan(30);
  for (const prefix of ['', 'a/', 'b/00', 'b/014', 'c/01499.json', 'd'])
    for (const after of ['', 'a/00300.json', 'b/01200.json', 'c/']) {
      const listed = await Array.fromAsync(view.list(prefix, after), ({ key }) => key);
      expect(listed).toEqual(keys.filter((key) => key.startsWith(prefix) && key > after));
    }
});

test('if versions cannot be listed, the view has the unchanged objects, and says so once', async () => {
  const bucket = new VersionedVault();
  bucket.isListable = false;
  await bucket.putOnce('a', Buffer.from('a'));
  const warnings: string[] = [];
  const asOf = new Date(bucket.modifiedAt.getTime() + 1).toISOString();
  const view = viewVaultAsOf(bucket, asOf, (message) => warnings.push(message));
  expect([await readText(view, 'a'), await listKeys(view, '')]).toEqual(['a', ['a']]);
  expect(warnings).toEqual([expect.stringContaining('s3:ListBucketVersions')]);
});
