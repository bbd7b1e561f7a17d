import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, test } from '@jest/globals';
import { readFreeBytes } from '#local/disk/disk.ts';
import { assertSpaceForNextSet, computeHeadroom, DiskTooFull } from '#local/disk/free-space.ts';
import { hasOwnDisk } from '#local/disk/own-disk.ts';
import { isVaultDiskFullError } from '#local/disk/reserve.ts';
import { createFolderJanitor, createFolderVault } from '#local/folder/folder-vault.ts';
import { createFolderDestination } from '#local/members/folder-destination.ts';
import { SealedFiles } from '#local/members/sealed-files.ts';
import { UNFINISHED } from '#vault/layout/keys.ts';
import { captureRejection } from '../../support/errors.ts';
import { describeWithMount, withSmallDisk } from '../../support/small-disk.ts';

const MIB = 2 ** 20;
const createBody = (bytes: number) => Readable.from([Buffer.alloc(bytes)]);

test.each([
  ['keys', 20_000, 1e12, 0],
  ['a small backup', 2 * MIB, 1e12, 50 * MIB],
  ['a large backup', 1e11, 1e12, 1024 * MIB],
  ['a large backup on a disk of 2 GB', 1e9, 2e9, 1e8],
  ['a backup on a tiny disk', 2 * MIB, 16 * MIB, 4 * MIB],
])('the space that %s must leave', (_, bytes, diskSize, headroom) => {
  expect(computeHeadroom(bytes, diskSize)).toBe(headroom);
});

/** A disk of 16 MiB, of which backups leave 4 MiB to a node. */
async function withDisk(user: 'node' | 'vault alone', work: (disk: string, outside: string) => Promise<void>) {
  const outside = await mkdtemp(join(tmpdir(), 'ledgerhold-space-'));
  const disk = join(outside, 'disk');
  try {
    await withSmallDisk(disk, '16m', async () => {
      await mkdir(join(disk, user === 'node' ? 'postgres/base' : 'secrets'), { recursive: true });
      await work(disk, outside);
    });
  } finally {
    await rm(outside, { recursive: true });
  }
}

describeWithMount('the space that backups leave to a node', () => {
  test('a large file stops before the disk is full, and leaves nothing behind', () =>
    withDisk('node', async (disk) => {
      const path = join(disk, 'vault');
      const error = await captureRejection(createFolderVault(path).writeOnce('a/dump', createBody(14 * MIB)));

      expect(error).toMatchObject({ message: expect.stringMatching(/must stay free/) });
      expect(isVaultDiskFullError(error)).toBe(true);
      expect(await readdir(join(path, UNFINISHED))).toEqual([]);
      expect(await readFreeBytes(disk)).toBe(16 * MIB);
    }));

  test('many small files stop there too', () =>
    withDisk('node', async (disk) => {
      const vault = createFolderVault(join(disk, 'vault'));
      const writeAll = async () => {
        for (let index = 0; index < 120; index += 1) await vault.writeOnce(`a/${index}`, createBody(MIB / 8));
      };

      await expect(writeAll()).rejects.toThrow(/must stay free/);
      expect(await readFreeBytes(disk)).toBe(4 * MIB);
    }));

  test('records, a backup of keys and deletions work on a nearly full disk', () =>
    withDisk('node', async (disk) => {
      const path = join(disk, 'vault');
      await writeFile(join(disk, 'postgres/base/table'), Buffer.alloc(15 * MIB));

      expect(await createFolderVault(path).putOnce('a/record', Buffer.alloc(MIB / 2))).toBe(true);
      expect(await createFolderVault(path).writeOnce('a/keys', createBody(20_000))).toMatchObject({ size: 20_000 });
      expect(await createFolderJanitor(path).remove('a/record')).toBe(true);
    }));

  test('a delivery to a member’s folder stops there too', () =>
    withDisk('node', async (disk, outside) => {
      const source = createFolderVault(join(outside, 'vault'));
      const file = await source.writeOnce('chain/file', createBody(14 * MIB));
      const files = new SealedFiles(join(outside, 'vault'));
      const destination = createFolderDestination(disk, 'acme', 'bank-a', { files });
      await destination.check();

      const delivery = destination.put({ ...file, kind: 'file' }, () => source.read(file.key), AbortSignal.any([]));
      await expect(delivery).rejects.toThrow(/is full/);
    }));

  test('a vault may fill a disk of its own', () =>
    withDisk('vault alone', async (disk) => {
      const written = await createFolderVault(join(disk, 'vault')).writeOnce('a/dump', createBody(15 * MIB));
      expect(written.size).toBe(15 * MIB);
    }));

  test.each([
    ['database', 'CURRENT'],
    ['bitcoin', 'lightningd.sqlite3'],
  ])('a disk that is a node’s data directory, with %s/%s, is not the vault’s own', (folder, file) =>
    withDisk('vault alone', async (disk) => {
      await mkdir(join(disk, folder));
      await writeFile(join(disk, folder, file), '');

      expect(await hasOwnDisk(join(disk, 'vault'))).toBe(false);
    }),
  );

  test('a folder that is mounted as a container’s volume has no disk of its own', () =>
    withDisk('node', async (disk, outside) => {
      const folder = join(disk, 'vault');
      const volume = join(outside, 'volume');
      for (const each of [folder, volume]) await mkdir(each);
      execFileSync('mount', ['--bind', folder, volume]);
      try {
        expect(await hasOwnDisk(volume)).toBe(false);
      } finally {
        execFileSync('umount', [volume]);
      }
    }));

  test.each([
    ['vault alone', 16],
    ['node', 12],
  ] as const)('a backup starts only if 1.2 times the previous one fits (%s)', (user, usable) =>
    withDisk(user, async (disk) => {
      const path = join(disk, 'not-yet-there');
      const largest = Math.floor((usable * MIB) / 1.2);

      await assertSpaceForNextSet(path, undefined);
      await assertSpaceForNextSet(path, largest);
      await expect(assertSpaceForNextSet(path, largest + 1)).rejects.toThrow(DiskTooFull);
    }),
  );
});
