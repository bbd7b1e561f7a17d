import { createHash } from 'node:crypto';
import type { FileHandle } from 'node:fs/promises';
import type { Sha256 } from '../core/names.ts';
import { blocks } from '../vault/blocks.ts';
import { withBlock } from './block-buffers.ts';
import { onDisk } from './disk-errors.ts';
import type { FolderTree } from './folder-tree.ts';

/** Bytes between two flushes while a file is written, so that little is left to flush at its end. */
const SYNC_EVERY = 32 * 1024 * 1024;

/** Writes a body durably. Resolves to its size and digest; rejects with the error of the body, or the reason of `signal`. */
export const hashed =
  (tree: FolderTree, body: AsyncIterable<Uint8Array>, signal: AbortSignal = AbortSignal.any([])) =>
  (file: FileHandle): Promise<{ readonly size: number; readonly sha256: Sha256 }> =>
    withBlock((even) => withBlock((odd) => fill(tree, file, body, signal, (index) => (index % 2 === 0 ? even : odd))));

/** Writes one block while the next one is made, so that the disk and the filters of the body do not wait for each other. */
async function fill(
  tree: FolderTree,
  file: FileHandle,
  body: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
  bufferFor: (index: number) => Buffer,
): Promise<{ readonly size: number; readonly sha256: Sha256 }> {
  const hash = createHash('sha256');
  const flush = flusher(() => onDisk(tree.root, file.datasync()));
  let size = 0;
  let begun = 0;
  let writing = Promise.resolve();
  try {
    for await (const block of blocks(body, bufferFor, signal)) {
      await writing;
      if (size - begun >= SYNC_EVERY) {
        begun = size;
        flush.begin();
      }
      writing = onDisk(tree.root, writeAll(file, block));
      // Awaited in the next round.
      writing.catch(() => {});
      hash.update(block);
      size += block.length;
    }
    await writing;
  } finally {
    // After an error too: only then may others use the buffer, and close the file.
    await Promise.allSettled([writing]);
  }
  await flush.done();
  await onDisk(tree.root, file.sync());
  signal.throwIfAborted();
  return { size, sha256: hash.digest('hex') as Sha256 };
}

/** Flushes while writing goes on, one flush at a time. So a slow disk is flushed less often. */
function flusher(flush: () => Promise<void>) {
  let running: Promise<void> | undefined;
  return {
    begin: () => {
      if (running !== undefined) return;
      running = flush().then(() => {
        running = undefined;
      });
      // `done` reports the error.
      running.catch(() => {});
    },
    done: () => running ?? Promise.resolve(),
  };
}

/** A block at once: each call of the system is another wait for a thread. */
async function writeAll(file: FileHandle, block: Uint8Array): Promise<void> {
  for (let done = 0; done < block.length; ) {
    const { bytesWritten } = await file.write(block, done, block.length - done);
    done += bytesWritten;
  }
}
