import * as fs from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';

const { mkdir, mkdtemp, readdir, rm, symlink, writeFile } = fs;
const open = jest.fn(fs.open);
jest.unstable_mockModule('node:fs/promises', () => ({ ...fs, open }));
const { createFolderDestination } = await import('#local/members/folder-destination.ts');
const { assertFileSystemSupportsVault } = await import('#local/folder/probe-disk.ts');

let home: string;
beforeEach(async () => {
  open.mockImplementation(fs.open);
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

test('a disk that forbids colons in names is refused, for a vault and for a consortium member’s copy', async () => {
  // As NTFS does when it is mounted with `windows_names`.
  open.mockImplementation((path, ...rest) =>
    String(path).includes(':')
      ? Promise.reject(Object.assign(new Error('invalid argument'), { code: 'EINVAL' }))
      : fs.open(path, ...rest),
  );
  const colon = expect.stringContaining('no colon');
  await expect(assertFileSystemSupportsVault(home)).rejects.toMatchObject({ name: 'VaultUnfit', message: colon });
  const found = await createFolderDestination(home, 'acme', 'bank-a').check();
  expect(found).toMatchObject([{ name: 'NOT_WRITABLE', message: colon }]);
});
