import { expect, test } from '@jest/globals';
import { viewListedVault } from '#vault/catch-up/listed-copy.ts';
import { readHistories } from '#vault/catch-up/versions.ts';
import { VersionedVault } from '../../fakes/versioned-vault.ts';

test('a listing from the versions has the current objects, and no deleted one', async () => {
  const bucket = new VersionedVault();
  for (const key of ['a/1', 'b/1', 'b/2', 'b/3', 'c/1']) await bucket.putOnce(key, Buffer.from('old'));
  await bucket.remove('b/2');
  bucket.overwrite('b/3', 'newer');

  const view = viewListedVault(bucket, await readHistories(bucket));
  const list = (startAfter?: string) => Array.fromAsync(view.list('b/', startAfter), ({ key, size }) => [key, size]);

  expect(await list()).toEqual([
    ['b/1', 3],
    ['b/3', 5],
  ]);
  expect(await list('b/1')).toEqual([['b/3', 5]]);
});
