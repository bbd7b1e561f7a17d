import { lstat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import {
  createTamperedFault,
  type Deliverable,
  type Destination,
  MemberRefused,
  MemberUnavailable,
  type Stored,
} from '#core/members/delivery.ts';
import type { MemberFault } from '#core/members/members.ts';
import { getMemberPrefix } from '#core/names.ts';
import { SWEEP_GRACE_HOURS } from '#core/sets/leftovers.ts';
import { VaultUnavailable, VaultUnfit } from '#core/vault.ts';
import { computeStreamSha256 } from '#io/crypto/digest.ts';
import { getStuckCalls } from '#io/threads/stuck-calls.ts';
import { InvalidKey, UNFINISHED } from '#vault/layout/keys.ts';
import { systemTimer, type Timer, withIdleTimeout } from '#vault/members/idle-timeout.ts';
import { toMemberError } from '#vault/members/store-destination.ts';
import { readFreeBytes } from '../disk/disk.ts';
import { hasDiskFullCode, ignoreMissing, translateDiskErrors } from '../disk/disk-errors.ts';
import { MAX_HEADROOM_BYTES } from '../disk/free-space.ts';
import { resolveRealPath } from '../disk/real-path.ts';
import { createDurableWriter } from '../folder/folder-fill.ts';
import { createFolderTree, type FolderTree } from '../folder/folder-tree.ts';
import { createTreeVault, removeAbandonedTempFiles } from '../folder/folder-vault.ts';
import { type ContentWriter, probeWriteAccess, writeObjectIfAbsent } from '../folder/folder-write.ts';
import { assertFileSystemSupportsVault } from '../folder/probe-disk.ts';
import type { SealedFiles } from './sealed-files.ts';

/** This file shows that a folder is the one that was checked, not an empty mount point. */
const CANARY = 'canary/folder.txt';

export interface FolderOptions {
  /** An earlier check succeeded, so the folder must already have its canary file. */
  readonly wasSound?: boolean | undefined;
  readonly timer?: Timer;
  /** The vault's files, if the vault is a folder on this machine. */
  readonly files?: SealedFiles | undefined;
}

/**
 * A member's folder on this machine, such as a mounted share. It must exist: nothing is written if its disk is missing.
 * Every call has a time limit. While a call that has timed out still hangs, no new one is started.
 */
export function createFolderDestination(
  path: string,
  network: string,
  member: string,
  options: FolderOptions = {},
): Destination {
  const { wasSound = false, timer = systemTimer, files } = options;
  let known: Promise<void> | undefined;
  const memberPrefix = getMemberPrefix(network, member);
  const tree = createFolderTree(`${path}/${memberPrefix}`, () =>
    assertFolderSafe(path, memberPrefix, known !== undefined),
  );
  const vault = createTreeVault(tree);
  const assertCanaryExists = async (): Promise<void> => {
    if ((await translateMemberErrors(vault.get(CANARY))) === undefined)
      throw new MemberRefused(createMissingCanaryFault(path));
  };
  // Concurrent writes share one check, so that a hanging mount blocks only one thread.
  const assertCanaryOnce = (): Promise<void> => {
    known ??= assertCanaryExists().catch((error: unknown) => {
      known = undefined;
      throw error;
    });
    return known;
  };
  const readSize = async (key: string): Promise<number | undefined> => {
    await assertCanaryOnce();
    return (await translateMemberErrors(vault.stat(key)))?.size;
  };
  let swept: Promise<void> | undefined;
  const destination: Destination = {
    url: vault.url,
    put: async (item, body, signal) => {
      await assertCanaryOnce();
      await (swept ??= sweepUnfinishedFiles(tree));
      return putDeliverable(tree, files, item, body, signal);
    },
    read: async (key) =>
      (await readSize(key)) === undefined ? undefined : translateMemberStreamErrors(vault.read(key)),
    readSize,
    list: () => translateMemberStreamErrors(vault.list('')),
    mayRead: async () => true,
    check: () => checkMemberFolder(path, tree, `Files of ${network} for ${member} go here.\n`, wasSound),
  };
  return withIdleTimeout(destination, { timer, stuck: getStuckCalls(path) });
}

/** Removes what killed deliveries have left. A failure is ignored: the write that follows reports a faulty disk. */
async function sweepUnfinishedFiles(tree: FolderTree): Promise<void> {
  try {
    await tree.guard();
    // The member owns this folder, so follow no link out of it.
    if (!(await lstat(join(tree.root, UNFINISHED))).isDirectory()) return;
    await removeAbandonedTempFiles(tree, new Date(Date.now() - SWEEP_GRACE_HOURS * 3_600_000));
  } catch {
    // The next delivery or check tries again.
  }
}

/** Refuses symbolic links, and a folder whose disk is no longer mounted. */
async function assertFolderSafe(path: string, memberPrefix: string, existedBefore: boolean): Promise<void> {
  const root = resolve(path, memberPrefix);
  const real = await translateDiskErrors(path, resolveRealPath(path));
  const realRoot = await translateDiskErrors(path, resolveRealPath(root));
  if (realRoot !== resolve(real, memberPrefix)) throw new MemberRefused(createSymlinkFault(path));
  if (existedBefore && (await ignoreMissing(path, lstat(root))) === undefined)
    throw new MemberRefused(createMissingCanaryFault(path));
}

async function checkMemberFolder(
  path: string,
  tree: FolderTree,
  canary: string,
  wasSound: boolean,
): Promise<MemberFault[]> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the next line reports a fault
  const stats = await lstat(path).catch(() => undefined);
  if (stats?.isDirectory() !== true) return [createMissingFolderFault(path)];
  const vault = createTreeVault(tree);
  const canaryText = Buffer.from(canary);
  try {
    await tree.guard();
    // If an earlier check left a canary, a folder without one is a different folder.
    if (wasSound && (await vault.stat(CANARY)) === undefined) return [createMissingCanaryFault(path)];
    await sweepUnfinishedFiles(tree);
    // Probe the file names and hard links that a delivery needs, before anything is written.
    await assertFileSystemSupportsVault(tree.root);
    if (await vault.putOnce(CANARY, canaryText)) return [];
    const stored = await vault.get(CANARY);
    if (stored === undefined || Buffer.compare(stored, canaryText) !== 0) return [createForeignCanaryFault(path)];
    // The canary may be old: only a new file shows that the folder can be written now.
    await probeWriteAccess(tree);
    return [];
  } catch (error) {
    if (error instanceof MemberRefused) return [error.fault];
    if (error instanceof InvalidKey) return [createPathConflictFault(error)];
    if (!(error instanceof VaultUnavailable || error instanceof VaultUnfit)) throw error;
    const { message, remedy } = toMemberDiskFullError(error, vault.url) ?? error;
    return [{ name: 'NOT_WRITABLE', message, remedy }];
  }
}

async function putDeliverable(
  tree: FolderTree,
  files: SealedFiles | undefined,
  item: Deliverable,
  body: () => AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<Stored> {
  const vault = createTreeVault(tree);
  // Remembers an error from reading our own data, so that it is not reported as a failure of the member's disk.
  let sourceError: unknown;
  const failFromSource = (error: unknown): never => {
    sourceError = error;
    throw error;
  };
  async function* streamBodyRecordingErrors(): AsyncGenerator<Uint8Array> {
    try {
      yield* body();
    } catch (error) {
      failFromSource(error);
    }
  }
  const copyFromVault: ContentWriter<object> = async (file, path) => {
    await files?.verifyDigestOnce(item).catch(failFromSource);
    signal.throwIfAborted();
    await files?.copyVerifiedFile(item, path);
    await translateDiskErrors(tree.root, file.sync());
    signal.throwIfAborted();
    return {};
  };
  try {
    signal.throwIfAborted();
    const mayCopy = files?.isSmallUncachedFile(item) === true && (await hasAmpleSpace(tree, item));
    const write = mayCopy ? copyFromVault : createDurableWriter(tree, streamBodyRecordingErrors(), signal);
    const written = await writeObjectIfAbsent(tree, item.key, write);
    if (written !== undefined) return { outcome: 'written' };
  } catch (error) {
    if (error === sourceError || signal.aborted) throw error;
    throw toMemberDiskFullError(error, vault.url) ?? toFolderError(error);
  }
  const existing = await computeStreamSha256(translateMemberStreamErrors(vault.read(item.key)));
  if (existing === item.sha256) return { outcome: 'same' };
  throw new MemberRefused(createTamperedFault(vault.url, item.key));
}

/** Four files for each of 16 members whose folders are on one disk. */
const CONCURRENT_COPIES = 64;

/** Unlike a stream, the kernel's copy cannot stop at the headroom of the nodes. */
const hasAmpleSpace = async (tree: FolderTree, { size }: Deliverable): Promise<boolean> =>
  (await readFreeBytes(tree.root)) >= MAX_HEADROOM_BYTES + CONCURRENT_COPIES * size;

/** Rewords a vault's full-disk error for a member's folder. Returns undefined for any other error. */
export function toMemberDiskFullError(error: unknown, url: string): MemberUnavailable | undefined {
  if (!(error instanceof VaultUnavailable) || !hasDiskFullCode(error.cause)) return undefined;
  const remedy = 'Free space on the disk of that member, or raise the quota there.';
  return new MemberUnavailable(`the disk of the member’s folder ${url} is full`, remedy, { cause: error });
}

const toFolderError = (error: unknown): unknown =>
  error instanceof InvalidKey ? new MemberRefused(createPathConflictFault(error)) : toMemberError(error);

const translateMemberErrors = <T>(operation: Promise<T>): Promise<T> =>
  operation.catch((error: unknown) => {
    throw toFolderError(error);
  });

async function* translateMemberStreamErrors<T>(chunks: AsyncIterable<T>): AsyncGenerator<T> {
  try {
    yield* chunks;
  } catch (error) {
    throw toFolderError(error);
  }
}

const createMissingFolderFault = (path: string): MemberFault => ({
  name: 'NO_SUCH_FOLDER',
  message: `${path} is not a folder on this machine`,
  remedy: 'Create it, or mount its disk.',
});

const createPathConflictFault = ({ message }: InvalidKey): MemberFault => ({
  name: 'IN_THE_WAY',
  message: `a file or folder is in the way of the delivery: ${message}`,
  remedy: 'Remove it, and run the check again. Missing files are then sent again.',
});

const createForeignCanaryFault = (path: string): MemberFault => ({
  name: 'ANOTHER_FOLDER',
  message: `${path} has the test file of another member or network`,
  remedy: 'Give each member and network a folder of its own.',
});

const createSymlinkFault = (path: string): MemberFault => ({
  name: 'ANOTHER_FOLDER',
  message: `a symbolic link below ${path} points to another place`,
  remedy: 'Remove the link, or register the folder that it points to.',
});

const createMissingCanaryFault = (path: string): MemberFault => ({
  name: 'ANOTHER_FOLDER',
  message: `${path} is missing, emptied or replaced: Ledgerhold’s test file in it is gone`,
  remedy: 'Mount its disk. If you want to use a new folder, register the member again.',
});
