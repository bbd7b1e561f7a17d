import type { FileHandle } from 'node:fs/promises';
import type { Sha256 } from '../core/names.ts';
import { hashStream } from '../io/hash-stream.ts';
import { splitIntoBlocks } from '../vault/blocks.ts';
import { withPooledBuffer } from './block-buffers.ts';
import { translateDiskErrors } from './disk-errors.ts';
import type { FolderTree } from './folder-tree.ts';

/** Bytes between two flushes while a file is written, so that little is left to flush at its end. */
const SYNC_INTERVAL_BYTES = 8 * 1024 * 1024;

/** Returns a writer that stores `body` durably. It rejects with the body's error or the abort reason. */
export const createDurableWriter =
  (tree: FolderTree, body: AsyncIterable<Uint8Array>, signal: AbortSignal = AbortSignal.any([])) =>
  (file: FileHandle): Promise<{ readonly size: number }> =>
    withPooledBuffer((even) =>
      withPooledBuffer((odd) => writeAndSync(tree, file, body, signal, (index) => (index % 2 === 0 ? even : odd))),
    );

/** Like `createDurableWriter`, and hashes the body. */
export const createHashingWriter =
  (tree: FolderTree, body: AsyncIterable<Uint8Array>, signal?: AbortSignal) =>
  async (file: FileHandle): Promise<{ readonly size: number; readonly sha256: Sha256 }> => {
    const hashed = hashStream(body);
    const { size } = await createDurableWriter(tree, hashed.bytes, signal)(file);
    return { size, sha256: hashed.getDigest() };
  };

/** Writes one block while the next is produced, so that the disk and the body's filters do not wait for each other. */
async function writeAndSync(
  tree: FolderTree,
  file: FileHandle,
  body: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
  getBuffer: (index: number) => Buffer,
): Promise<{ readonly size: number }> {
  const flush = createBackgroundFlusher(() => translateDiskErrors(tree.root, file.datasync()));
  let size = 0;
  let begun = 0;
  let writing = Promise.resolve();
  try {
    for await (const block of splitIntoBlocks(body, getBuffer, signal)) {
      await writing;
      if (size - begun >= SYNC_INTERVAL_BYTES) {
        begun = size;
        flush.begin();
      }
      writing = translateDiskErrors(tree.root, writeAll(file, block));
      // Avoids an unhandled rejection. The next iteration awaits the write.
      writing.catch(() => {});
      size += block.length;
    }
    await writing;
  } finally {
    // Wait for the write even after an error: only then may the buffer be reused and the file closed.
    await Promise.allSettled([writing]);
  }
  await flush.done();
  await translateDiskErrors(tree.root, file.sync());
  signal.throwIfAborted();
  return { size };
}

/** Flushes in the background, one flush at a time, so a slow disk is flushed less often. */
function createBackgroundFlusher(flush: () => Promise<void>) {
  let running: Promise<void> | undefined;
  return {
    begin: () => {
      if (running !== undefined) return;
      running = flush().then(() => {
        running = undefined;
      });
      // Avoids an unhandled rejection. The caller gets the flush error when it awaits `done()`.
      running.catch(() => {});
    },
    done: () => running ?? Promise.resolve(),
  };
}

/** Writes the block in as few calls as possible: each one waits for a thread of the pool. */
async function writeAll(file: FileHandle, block: Uint8Array): Promise<void> {
  for (let done = 0; done < block.length; ) {
    const { bytesWritten } = await file.write(block, done, block.length - done);
    done += bytesWritten;
  }
}
