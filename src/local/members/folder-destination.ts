import { createHash } from 'node:crypto';
import { lstat } from 'node:fs/promises';
import { resolve } from 'node:path';
import {
  type Deliverable,
  type Destination,
  MemberRefused,
  MemberUnavailable,
  type Stored,
  tampered,
} from '../../core/members/delivery.ts';
import type { MemberFault } from '../../core/members/members.ts';
import { memberPrefix } from '../../core/names.ts';
import { type Vault, VaultUnavailable, VaultUnfit } from '../../core/vault.ts';
import { stuckAt } from '../../io/stuck-calls.ts';
import { InvalidKey } from '../../vault/keys.ts';
import { machineTimer, type Timer, unlessSilent } from '../../vault/members/unless-silent.ts';
import { isFull, onDisk, unless } from '../disk-errors.ts';
import { hashed } from '../folder-fill.ts';
import { type FolderTree, folderTree, GONE } from '../folder-tree.ts';
import { vaultIn } from '../folder-vault.ts';
import { type Fill, store, tryToWrite } from '../folder-write.ts';
import { realPathOf } from '../real-path.ts';
import { tryDisk } from '../try-disk.ts';
import type { SealedFiles } from './sealed-files.ts';

/** This file shows that a folder is the one that was checked, not an empty mount point. */
const CANARY = 'canary/folder.txt';

export interface FolderOptions {
  /** An earlier check has left its canary there. */
  readonly wasSound?: boolean | undefined;
  readonly timer?: Timer;
  /** The vault's folder, if it is one on this machine. */
  readonly files?: SealedFiles | undefined;
}

/**
 * A member's folder on this machine, such as a mounted share. It must exist: nothing is written if its disk is missing.
 * Every call has a time limit. While a call that ran out of time still hangs, no new one is started.
 */
export function folderDestination(
  path: string,
  network: string,
  member: string,
  options: FolderOptions = {},
): Destination {
  const { wasSound = false, timer = machineTimer, files } = options;
  return unlessSilent(folderThatAnswers(path, { network, member, wasSound }, files), { timer, stuck: stuckAt(path) });
}

interface Share {
  readonly network: string;
  readonly member: string;
  readonly wasSound: boolean;
}

function folderThatAnswers(path: string, share: Share, files: SealedFiles | undefined): Destination {
  let known: Promise<void> | undefined;
  const below = memberPrefix(share.network, share.member);
  const tree = folderTree(`${path}/${below}`, () => guard(path, below, known !== undefined));
  const vault = vaultIn(tree);
  const seeCanary = async (): Promise<void> => {
    if ((await atMember(vault.get(CANARY))) === undefined) throw new MemberRefused(anotherFolder(path));
  };
  // One check for all files that are written at the same time: on a hanging mount it blocks only one thread.
  const expectCanary = (): Promise<void> => {
    known ??= seeCanary().catch((error: unknown) => {
      known = undefined;
      throw error;
    });
    return known;
  };
  return {
    url: vault.url,
    put: async (item, body, signal) => {
      await expectCanary();
      return put({ tree, vault, files }, item, body, signal);
    },
    read: async (key) => {
      await expectCanary();
      return (await atMember(vault.stat(key))) === undefined ? undefined : atMembers(vault.read(key));
    },
    mayRead: async () => true,
    check: () => check(path, tree, share),
  };
}

/** Refuses symbolic links, and a folder whose disk is no longer mounted. */
async function guard(path: string, below: string, wasThere: boolean): Promise<void> {
  const root = resolve(path, below);
  const [real, leads] = [await onDisk(path, realPathOf(path)), await onDisk(path, realPathOf(root))];
  if (leads !== resolve(real, below)) throw new MemberRefused(ledElsewhere(path));
  if (wasThere && (await unless(path, GONE, lstat(root))) === undefined) throw new MemberRefused(anotherFolder(path));
}

async function check(path: string, tree: FolderTree, { network, member, wasSound }: Share): Promise<MemberFault[]> {
  const stats = await lstat(path).catch(() => undefined);
  if (stats?.isDirectory() !== true) return [missing(path)];
  const vault = vaultIn(tree);
  const words = Buffer.from(`Files of ${network} for ${member} go here.\n`);
  try {
    await tree.guard();
    // If an earlier check left a canary, a folder without one is a different folder.
    if (wasSound && (await vault.stat(CANARY)) === undefined) return [anotherFolder(path)];
    // Tries the names and links that a delivery needs, before anything is written.
    await tryDisk(tree.root);
    if (await vault.putOnce(CANARY, words)) return [];
    const there = await vault.get(CANARY);
    if (there === undefined || Buffer.compare(there, words) !== 0) return [anothers(path)];
    // The canary may be old: only a new file shows that the folder can be written now.
    await tryToWrite(tree);
    return [];
  } catch (error) {
    if (error instanceof MemberRefused) return [error.fault];
    if (error instanceof InvalidKey) return [inTheWay(error)];
    if (!(error instanceof VaultUnavailable || error instanceof VaultUnfit)) throw error;
    const { message, remedy } = ofFullDisk(error, vault.url) ?? error;
    return [{ name: 'NOT_WRITABLE', message, remedy }];
  }
}

interface Folder {
  readonly tree: FolderTree;
  readonly vault: Vault;
  readonly files: SealedFiles | undefined;
}

async function put(
  { tree, vault, files }: Folder,
  item: Deliverable,
  body: () => AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<Stored> {
  // Errors of the source are ours; errors of the disk are the member's.
  let ofSource: unknown;
  const note = (error: unknown): never => {
    ofSource = error;
    throw error;
  };
  async function* source(): AsyncGenerator<Uint8Array> {
    try {
      yield* body();
    } catch (error) {
      note(error);
    }
  }
  const copied: Fill<object> = async (file, path) => {
    await files?.prove(item).catch(note);
    signal.throwIfAborted();
    await files?.copy(item, path);
    await onDisk(tree.root, file.sync());
    signal.throwIfAborted();
    return {};
  };
  try {
    signal.throwIfAborted();
    const written = await store(tree, item.key, files?.has(item) === true ? copied : hashed(tree, source(), signal));
    if (written !== undefined) return { outcome: 'written' };
  } catch (error) {
    if (error === ofSource || signal.aborted) throw error;
    throw ofFullDisk(error, vault.url) ?? unavailable(error);
  }
  return sameOrTampered(vault, item.key, item.sha256);
}

async function sameOrTampered(vault: Vault, key: string, sha256: string): Promise<Stored> {
  const hash = createHash('sha256');
  for await (const chunk of atMembers(vault.read(key))) hash.update(chunk);
  if (hash.digest('hex') === sha256) return { outcome: 'same' };
  throw new MemberRefused(tampered(vault.url, key));
}

/** The error of a full disk, in words for a member's folder instead of a vault. Undefined for any other error. */
export function ofFullDisk(error: unknown, url: string): MemberUnavailable | undefined {
  if (!(error instanceof VaultUnavailable) || !isFull(error.cause)) return undefined;
  const remedy =
    'Free space on the disk of that member, or raise the quota there. The delivery then continues by itself.';
  return new MemberUnavailable(`the disk of the member’s folder ${url} is full`, remedy, { cause: error });
}

const unavailable = (error: unknown): unknown => {
  if (error instanceof InvalidKey) return new MemberRefused(inTheWay(error));
  return error instanceof VaultUnavailable
    ? new MemberUnavailable(error.message, error.remedy, { cause: error })
    : error;
};

const atMember = <T>(answer: Promise<T>): Promise<T> =>
  answer.catch((error: unknown) => {
    throw unavailable(error);
  });

async function* atMembers(bytes: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  try {
    yield* bytes;
  } catch (error) {
    throw unavailable(error);
  }
}

const missing = (path: string): MemberFault => ({
  name: 'NO_SUCH_FOLDER',
  message: `${path} is not a folder on this machine`,
  remedy: 'Create it, or mount its disk. Then run the check again.',
});

const inTheWay = ({ message }: InvalidKey): MemberFault => ({
  name: 'IN_THE_WAY',
  message: `something else is in the place of a folder or file of the delivery: ${message}`,
  remedy: 'Remove it, and run the check again. Missing files are then sent again.',
});

const anothers = (path: string): MemberFault => ({
  name: 'ANOTHER_FOLDER',
  message: `${path} holds a canary that is not ours`,
  remedy: 'Give each member and network a folder of its own.',
});

const ledElsewhere = (path: string): MemberFault => ({
  name: 'ANOTHER_FOLDER',
  message: `a symbolic link below ${path} points to another place`,
  remedy: 'Remove the link, or register the folder that it points to.',
});

const anotherFolder = (path: string): MemberFault => ({
  name: 'ANOTHER_FOLDER',
  message: `${path} is not the folder that was checked: its canary is missing`,
  remedy: 'Mount its disk. If you want to use a new folder, register the member again.',
});
