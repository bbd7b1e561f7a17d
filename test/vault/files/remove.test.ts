import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { assertNotCached } from '#vault/access/cached-view.ts';
import { withRequestLimit } from '#vault/access/request-limit.ts';
import { REMOVAL_CODES, removeObject } from '#vault/files/remove.ts';
import { withReadCache } from '#vault/verify/read-cache.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';

const held = [{ node: 'bank', slot: 'a', fence: 1 }];

test.each([
  ['expired', 'runs'],
  ['remains', 'runs'],
  ['failed-run', 'runs'],
  ['unused-chunk', 'pieces'],
] as const)('the reason %s deletes no file of a held backup', async (code, folder) => {
  const vault = new MemoryVault();
  const keys = ['a', 'b'].map((slot) => `sets/bank/${folder}/${slot}/1/app.bin`);
  for (const key of keys) await vault.putOnce(key, Buffer.of());

  for (const key of keys) await removeObject(vault, key, { code, held });
  expect([...vault.objects.keys()]).toEqual(keys.slice(0, 1));
});

test.each(['sets/bank/manifests/00000001.json', 'sets/bank/runs/b/1/receipts/app.end.json', 'keys/a.pem'])(
  'neither expiry nor the removal of states can delete %s',
  async (key) => {
    for (const reason of [{ code: 'expired', held }, { code: 'stored-state' }] as const)
      await expect(removeObject(new MemoryVault(), key, reason)).rejects.toThrow('cannot be deleted');
  },
);

test('the specification lists exactly the reasons for a deletion', () => {
  const page = readFileSync(join(import.meta.dirname, '../../../spec/retention.md'), 'utf8');
  const section = page.split('## Every reason for a deletion')[1]?.split('\n## ')[0] ?? '';
  expect(Array.from(section.matchAll(/^\| `([a-z-]+)`/gm), ([, code]) => code)).toEqual(REMOVAL_CODES);
});

test('a cached view writes nothing, and nothing is deleted by it, even through a wrapper', async () => {
  const view = withRequestLimit(withReadCache(new MemoryVault()));
  await expect(view.putOnce('a', Buffer.of())).rejects.toThrow('cached view');
  expect(() => assertNotCached(view)).toThrow('cached view');
});
