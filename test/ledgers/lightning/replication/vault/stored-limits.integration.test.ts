import { expect, test } from '@jest/globals';
import type { Entry } from '#ledgers/lightning/replication/vault/entry.ts';
import { MAX_ENTRY_BYTES, putEntryIfAbsent } from '#ledgers/lightning/replication/vault/log.ts';
import { MAX_FRAME_BYTES } from '#ledgers/lightning/replication/wire.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';

test('a Lightning entry has room for the largest write, and a larger entry is refused', async () => {
  const stored: number[] = [];
  const vault = Object.assign(new MemoryVault(), {
    putOnce: async (_: string, { length }: Uint8Array) => stored.push(length) > 0,
  });
  // The pages of these buffers are never touched, so they take no memory.
  const put = (bytes: number) =>
    putEntryIfAbsent({ vault }, { header: { node: 'shop', n: 1 }, bytes: new Uint8Array(bytes) } as Entry);

  await put(MAX_ENTRY_BYTES);
  await expect(put(MAX_ENTRY_BYTES + 1)).rejects.toMatchObject({
    name: 'StoredLimitExceeded',
    message: expect.stringContaining('an entry of a Lightning log is 512 MiB'),
  });
  expect(stored).toEqual([MAX_ENTRY_BYTES]);
  // Compression and encryption add less than 1 % to bytes that do not compress.
  expect(MAX_FRAME_BYTES * 1.01).toBeLessThan(MAX_ENTRY_BYTES);
});
