import { mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { refillReserveFile, withReserveReleaseOnDiskFull } from '#local/disk/reserve.ts';
import { createFolderJanitor, createFolderVault } from '#local/folder/folder-vault.ts';
import { describeWithMount, withSmallDisk } from '../../support/small-disk.ts';

let folder = '';
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ledgerhold-reserve-'));
});
afterAll(() => rm(folder, { recursive: true, force: true }));

const fill = (disk: string) =>
  writeFile(join(disk, 'filler'), Buffer.alloc(9 * 2 ** 20)).catch((error: NodeJS.ErrnoException) => {
    expect(error.code).toBe('ENOSPC');
  });

describeWithMount('a vault’s reserved disk space', () => {
  test('on a full disk, a vault gives up its emergency space for small writes, and reserves it again later', () => {
    const disk = join(folder, 'disk');
    return withSmallDisk(disk, '8m', async () => {
      const path = join(disk, 'vault');
      const vault = createFolderVault(path);
      await vault.putOnce('a/first', Buffer.from('x'));
      await refillReserveFile(path);
      await fill(disk);
      await expect(vault.putOnce('b/second', Buffer.from('x'))).rejects.toThrow(/ENOSPC/);
      const writing = withReserveReleaseOnDiskFull(vault, path);
      for (let n = 0; n < 8; n += 1) expect(await writing.putOnce(`b/${n}`, Buffer.alloc(2000))).toBe(true);
      expect(await writing.putOnce('b/1', Buffer.alloc(2))).toBe(false);

      const kept = async () => (await stat(join(path, '.ledgerhold-tmp/reserve'))).size;
      const left = await kept();
      await refillReserveFile(path);
      expect(await kept()).toBe(left);
      await rm(join(disk, 'filler'));
      await refillReserveFile(path);
      expect(await kept()).toBeGreaterThan(left);
      // It is no unfinished write.
      expect(await createFolderJanitor(path).sweepUnfinished(new Date(Date.now() + 60_000))).toBe(0);
      expect(await kept()).toBe(2 ** 20);
    });
  });

  test('a write to a vault on a full disk fails with ENOSPC if no emergency space was reserved', () => {
    const disk = join(folder, 'none');
    return withSmallDisk(disk, '8m', async () => {
      const path = join(disk, 'vault');
      await createFolderVault(path).putOnce('a', Buffer.from('x'));
      await fill(disk);
      await expect(
        withReserveReleaseOnDiskFull(createFolderVault(path), path).putOnce('b', Buffer.from('x')),
      ).rejects.toThrow(/ENOSPC/);
    });
  });
});
