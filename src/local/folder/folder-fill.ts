import type { FileHandle } from 'node:fs/promises';
import { splitIntoBlocks } from '#vault/transfer/blocks.ts';
import { withPooledBuffer } from '../disk/block-buffers.ts';
import { translateDiskErrors } from '../disk/disk-errors.ts';
import { assertHeadroom } from '../disk/free-space.ts';
import type { FolderTree } from './folder-tree.ts';

/** Bytes between two flushes while a file is written, so that little is left to flush at its end. */
const SYNC_INTERVAL_BYTES = 8 * 1024 * 1024;

/** Returns a writer that stores a small record durably. It may use the last byte of the disk: retention needs that. */
export const createRecordWriter =
  (tree: FolderTree, body: Uint8Array) =>
  async (file: FileHandle): Promise<object> => {
    await translateDiskErrors(tree.root, writeAll(file, body));
    await translateDiskErrors(tree.root, file.sync());
    return {};
  };

/**
 * Returns a writer that stores `body` durably, and leaves the nodes their headroom on the disk. It rejects with the
 * body's error or the abort reason.
 */
export const createDurableWriter =
  (tree: FolderTree, body: AsyncIterable<Uint8Array>, signal: AbortSignal = AbortSignal.any([])) =>
  (file: FileHandle): Promise<{ readonly size: number }> =>
    withPooledBuffer((even) =>
      withPooledBuffer((odd) => writeAndSync(tree, file, body, signal, (index) => (index % 2 === 0 ? even : odd))),
    );

/** Writes one block while the next is produced, so that the disk and the body's filters do not wait for each other. */
async function writeAndSync(
  tree: FolderTree,
  file: FileHandle,
  body: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
  getBuffer: (index: number) => Buffer,
): Promise<{ readonly size: number }> {
  // Flushes run in the background, one at a time, so a slow disk is flushed less often.
  let flushing: Promise<void> | undefined;
  let size = 0;
  let begun = 0;
  let writing = Promise.resolve();
  try {
    for await (const block of splitIntoBlocks(body, getBuffer, signal)) {
      await writing;
      if (size - begun >= SYNC_INTERVAL_BYTES) {
        begun = size;
        flushing ??= translateDiskErrors(tree.root, file.datasync()).then(() => {
          flushing = undefined;
        });
        // Avoids an unhandled rejection. A failed flush is kept, and awaited at the end.
        flushing.catch(() => {});
      }
      writing = writeBlockIfRoom(tree, file, block);
      // Avoids an unhandled rejection. The next iteration awaits the write.
      writing.catch(() => {});
      size += block.length;
    }
    await writing;
  } finally {
    // Wait for the write even after an error: only then may the buffer be reused and the file closed.
    await Promise.allSettled([writing]);
  }
  await flushing;
  await translateDiskErrors(tree.root, file.sync());
  signal.throwIfAborted();
  return { size };
}

async function writeBlockIfRoom(tree: FolderTree, file: FileHandle, block: Uint8Array): Promise<void> {
  tree.backupBytes += block.length;
  await assertHeadroom(tree.root, tree.backupBytes, block.length);
  await translateDiskErrors(tree.root, writeAll(file, block));
}

/** Writes the block in as few calls as possible: each one waits for a thread of the pool. */
async function writeAll(file: FileHandle, block: Uint8Array): Promise<void> {
  for (let done = 0; done < block.length;) {
    const { bytesWritten } = await file.write(block, done, block.length - done);
    done += bytesWritten;
  }
}
