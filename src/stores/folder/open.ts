import { createFolderJanitor, createFolderVault } from '#local/folder/folder-vault.ts';
import { assertOnlyVaultFiles, FolderTaken } from '#local/folder/foreign-files.ts';
import { assertRecordedDiskStillMounted, recordMountPoint } from '#local/folder/mounted.ts';
import { assertFileSystemSupportsVault, testLargeFile } from '#local/folder/probe-disk.ts';
import { findStateFolders } from '#local/state/state-folder.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import type { StoreOpener, StoreSources } from '../kind.ts';
import { withResumedReads } from '../resumed-reads.ts';

type ToAbsolutePath = StoreSources['path'];

/**
 * What a command has seen in its folder vaults, by path. `serve` opens a vault anew for each run, and must not take one
 * that has vanished for a new one. The key is the path resolver, which lives as long as the command's config.
 */
const seenByCommand = new WeakMap<ToAbsolutePath, Map<string, Set<string>>>();

export const openStore: StoreOpener<string> = (folder, { path: toAbsolutePath, convertFileTime }) => {
  const path = toAbsolutePath(folder);
  const seenByPath = seenByCommand.getOrInsertComputed(toAbsolutePath, () => new Map());
  const seenNames = seenByPath.getOrInsertComputed(path, () => new Set());
  return {
    vault: withResumedReads(createFolderVault(path, seenNames, convertFileTime)),
    janitor: createFolderJanitor(path, convertFileTime),
    probe: () => probeFolder(folder, toAbsolutePath),
    testUpload: async () => ({ bytes: await testLargeFile(path) }),
  };
};

async function probeFolder(folder: string, toAbsolutePath: ToAbsolutePath): Promise<boolean> {
  const target = toAbsolutePath(folder);
  await assertFileSystemSupportsVault(target);
  if ((await createFolderVault(target).stat(FORMAT_KEY)) !== undefined) return true;
  if (/^(\w+:\/\/|\$)/.test(folder)) {
    const remedy = 'Write a plain path. For a bucket, write `s3`, `gcs` or `azure` in place of `folder`.';
    throw new FolderTaken(
      `the folder ${folder} is an address or a variable, and would be created as ${target}`,
      remedy,
    );
  }
  await assertFolderStillMounted(folder, toAbsolutePath);
  await assertOnlyVaultFiles(target);
  return true;
}

const findMountStateFolders = (toAbsolutePath: ToAbsolutePath) => findStateFolders(toAbsolutePath('.'), 'mounts');

export const recordFolderMount = (folder: string, toAbsolutePath: ToAbsolutePath): Promise<void> =>
  recordMountPoint(findMountStateFolders(toAbsolutePath).current, toAbsolutePath(folder));

/** Rejects with `VaultUnavailable` if the folder was on a disk that is not mounted now. */
export async function assertFolderStillMounted(folder: string, toAbsolutePath: ToAbsolutePath): Promise<void> {
  const { current, others } = findMountStateFolders(toAbsolutePath);
  for (const each of [current, ...others]) await assertRecordedDiskStillMounted(each, toAbsolutePath(folder));
}
