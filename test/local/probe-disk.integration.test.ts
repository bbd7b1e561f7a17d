import { execFile, execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, readdir, rm, symlink, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { createFolderDestination } from '../../src/local/members/folder-destination.ts';
import { assertFileSystemSupportsVault } from '../../src/local/probe-disk.ts';

const run = promisify(execFile);

let home: string;
beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), 'ledgerhold-disk-'));
});
afterEach(() => rm(home, { recursive: true }));

test('checking that a file system can store backups leaves no files behind', async () => {
  await assertFileSystemSupportsVault(join(home, 'vault'));
  expect(await readdir(home)).toEqual([]);
  await mkdir(join(home, 'vault/.ledgerhold-tmp'), { recursive: true });
  await assertFileSystemSupportsVault(join(home, 'vault'));
  expect(await readdir(join(home, 'vault/.ledgerhold-tmp'))).toEqual([]);
});

test('a vault path gets a specific error if it is a file, or a link to an unmounted disk', async () => {
  await writeFile(join(home, 'file'), '');
  await symlink(join(home, 'unmounted/disk'), join(home, 'link'));
  await expect(assertFileSystemSupportsVault(join(home, 'file/vault'))).rejects.toThrow(
    `${join(home, 'file')} is a file, not a folder`,
  );
  await expect(assertFileSystemSupportsVault(join(home, 'link'))).rejects.toThrow(
    /link is a symbolic link to .*unmounted\/disk, which does not exist/,
  );
  expect(await readdir(home)).toEqual(['file', 'link']);
});

/** Mounts an NTFS that takes the names of Windows alone; false where this process may not, or has no such program. */
async function mountNtfs(folder: string): Promise<(() => Promise<unknown>) | undefined> {
  const disk = join(home, 'disk');
  await writeFile(disk, '');
  await truncate(disk, 16 * 2 ** 20);
  try {
    await run('/usr/sbin/mkntfs', ['-F', '-Q', disk]);
    const loop = execFileSync('losetup', ['-f', '--show', disk], { encoding: 'utf8' }).trim();
    const release = () => run('losetup', ['-d', loop]);
    await run('ntfs-3g', ['-o', 'windows_names', loop, folder]).catch((error: unknown) =>
      release().then(() => Promise.reject(error)),
    );
    return () => run('umount', [folder]).then(release);
  } catch {
    return undefined;
  }
}

test('a disk that forbids colons in names is refused, for a vault and for a consortium member’s copy', async () => {
  const folder = join(home, 'windows');
  await mkdir(folder);
  const unmount = await mountNtfs(folder);
  if (unmount === undefined) return;
  try {
    const colon = expect.stringContaining('no colon');
    await expect(assertFileSystemSupportsVault(folder)).rejects.toMatchObject({ name: 'VaultUnfit', message: colon });
    const found = await createFolderDestination(folder, 'acme', 'bank-a').check();
    expect(found).toMatchObject([{ name: 'NOT_WRITABLE', message: colon }]);
  } finally {
    await unmount();
  }
});
