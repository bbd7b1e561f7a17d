import { createHash } from 'node:crypto';
import type { Stats } from 'node:fs';
import { copyFile, lstat } from 'node:fs/promises';
import { join } from 'node:path';
import { type Deliverable, notAsSealed } from '../../core/members/delivery.ts';
import { withBlock } from '../block-buffers.ts';
import { onDisk } from '../disk-errors.ts';
import { openObject } from '../folder-read.ts';
import { type FolderTree, folderTree } from '../folder-tree.ts';

/** Larger files are sent in pieces: on a slow disk one copy would take so long that it seems to hang. */
const MOST_BYTES = 256 * 1024 * 1024;
/** How many proofs are remembered: enough for members that are filled at the same time. */
const MOST_PROOFS = 10_000;

/**
 * Copies chain files from a vault's folder to members' folders on the same machine. The system copies them, in half the CPU
 * time of reading and writing here. Each file is hashed once for all members.
 */
export class SealedFiles {
  readonly #tree: FolderTree;
  /** By key: size and times of the file when it was hashed. */
  readonly #proofs = new Map<string, Promise<string>>();

  constructor(path: string) {
    this.#tree = folderTree(path);
  }

  has({ size, bytes }: Deliverable): boolean {
    return bytes === undefined && size <= MOST_BYTES;
  }

  /** Resolves if the file is what was sealed. Else rejects with the damage, or an error of the vault. */
  prove(item: Deliverable): Promise<string> {
    const known = this.#proofs.get(item.key);
    if (known !== undefined) return known;
    const proof = this.#hash(item);
    this.#proofs.set(item.key, proof);
    const [oldest] = this.#proofs.keys();
    if (this.#proofs.size > MOST_PROOFS && oldest !== undefined) this.#proofs.delete(oldest);
    return proof;
  }

  /** Copies the file to `target`, which is overwritten. Rejects with `HistoryDamaged` if it has changed since the proof. */
  async copy(item: Deliverable, target: string): Promise<void> {
    const proved = await this.prove(item);
    const source = join(this.#tree.root, item.key);
    await copyFile(source, target);
    if (stateOf(await onDisk(this.#tree.root, lstat(source))) !== proved) throw notAsSealed(item);
  }

  async #hash({ key, sha256 }: Deliverable): Promise<string> {
    const { file, stats } = await openObject(this.#tree, key);
    try {
      const hash = createHash('sha256');
      await withBlock(async (block) => {
        for (;;) {
          const { bytesRead } = await onDisk(this.#tree.root, file.read(block, 0, block.length));
          if (bytesRead === 0) return;
          hash.update(block.subarray(0, bytesRead));
        }
      });
      if (hash.digest('hex') !== sha256) throw notAsSealed({ key });
      return stateOf(stats);
    } finally {
      await file.close();
    }
  }
}

const stateOf = ({ ino, size, mtimeMs }: Stats): string => `${ino} ${size} ${mtimeMs}`;
