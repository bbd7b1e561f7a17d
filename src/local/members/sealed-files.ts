import { createHash } from 'node:crypto';
import type { Stats } from 'node:fs';
import { copyFile, lstat } from 'node:fs/promises';
import { join } from 'node:path';
import { createChangedObjectError, type Deliverable } from '#core/members/delivery.ts';
import { withPooledBuffer } from '../disk/block-buffers.ts';
import { translateDiskErrors } from '../disk/disk-errors.ts';
import { openObject } from '../folder/folder-read.ts';
import { createFolderTree, type FolderTree } from '../folder/folder-tree.ts';

/** Larger files are streamed: on a slow disk a single copy call would take so long that it seems to hang. */
const MAX_COPY_BYTES = 256 * 1024 * 1024;
/** Size of the digest cache: enough for the files of all members that receive deliveries at the same time. */
const MAX_CACHED_VERIFICATIONS = 10_000;

/**
 * Copies chain files from a vault's folder to members' folders on the same machine. The kernel copies them, in half the
 * CPU time of reading and writing in this process. Each file is hashed once for all members.
 */
export class SealedFiles {
  readonly #tree: FolderTree;
  /** Maps a vault object's key to its digest check, which resolves to the file's inode, size and mtime when hashed. */
  readonly #verifications = new Map<string, Promise<string>>();

  constructor(path: string) {
    this.#tree = createFolderTree(path);
  }

  isSmallUncachedFile({ size, bytes }: Deliverable): boolean {
    return bytes === undefined && size <= MAX_COPY_BYTES;
  }

  /** Checks the file against its sealed digest. Rejects with `HistoryDamaged`, or an error of the vault. */
  verifyDigestOnce(item: Deliverable): Promise<string> {
    const known = this.#verifications.get(item.key);
    if (known !== undefined) return known;
    const verification = this.#verifyDigest(item);
    this.#verifications.set(item.key, verification);
    const [oldest] = this.#verifications.keys();
    if (this.#verifications.size > MAX_CACHED_VERIFICATIONS && oldest !== undefined) this.#verifications.delete(oldest);
    return verification;
  }

  /** Copies the file to `target`, overwriting it. Rejects with `HistoryDamaged` if it changed after it was verified. */
  async copyVerifiedFile(item: Deliverable, target: string): Promise<void> {
    const verifiedState = await this.verifyDigestOnce(item);
    const source = join(this.#tree.root, item.key);
    await copyFile(source, target);
    if (formatFileStamp(await translateDiskErrors(this.#tree.root, lstat(source))) !== verifiedState)
      throw createChangedObjectError(item);
  }

  async #verifyDigest({ key, sha256 }: Deliverable): Promise<string> {
    const { file: opened, stats } = await openObject(this.#tree, key);
    await using file = opened;
    const hash = createHash('sha256');
    await withPooledBuffer(async (block) => {
      for (;;) {
        const { bytesRead } = await translateDiskErrors(this.#tree.root, file.read(block, 0, block.length));
        if (bytesRead === 0) return;
        hash.update(block.subarray(0, bytesRead));
      }
    });
    if (hash.digest('hex') !== sha256) throw createChangedObjectError({ key });
    return formatFileStamp(stats);
  }
}

const formatFileStamp = ({ ino, size, mtimeMs }: Stats): string => `${ino} ${size} ${mtimeMs}`;
