import type { Transform } from 'node:stream';
import {
  constants,
  createGunzip,
  createGzip,
  createZstdCompress,
  createZstdDecompress,
  zstdCompressSync,
} from 'node:zlib';
import type { ByteFilter } from '../core/ports.ts';
import { detachChunkBuffer } from '../io/chunks.ts';
import { splitIntoBlocks } from './blocks.ts';

/** Large enough that passing a block to another thread costs little compared to compressing it. */
const BLOCK_BYTES = 512 * 1024;

/**
 * Level 1 with a match table of 32 KiB, which fits into a core's cache. For database dumps, level 3 takes two to three
 * times as long and saves nothing: half of a dump is hexadecimal text without matches.
 */
const ZSTD_PARAMS = {
  [constants.ZSTD_c_compressionLevel]: 1,
  [constants.ZSTD_c_hashLog]: 13,
  // Lets `zstd -t` find damage.
  [constants.ZSTD_c_checksumFlag]: 1,
};

/**
 * Buffers two blocks of output; with fewer, the thread would stall after every block. Object mode avoids that Node
 * concatenates buffered blocks on read, which leaves the originals in memory until garbage collection.
 */
const READ_AHEAD_OPTIONS = { readableObjectMode: true, readableHighWaterMark: 2 };

/** Compresses a few kilobytes to zstd synchronously. For so little data, setting up a stream costs the most. */
export const compressZstdSync = (bytes: Uint8Array): Uint8Array => zstdCompressSync(bytes, { params: ZSTD_PARAMS });

/** Compresses in Node's thread pool. */
export const createCompressor = (format: 'zstd' | 'gzip'): ByteFilter =>
  createTransformFilter(() =>
    format === 'gzip'
      ? createGzip({ ...READ_AHEAD_OPTIONS, chunkSize: BLOCK_BYTES })
      : createZstdCompress({ ...READ_AHEAD_OPTIONS, chunkSize: BLOCK_BYTES, params: ZSTD_PARAMS }),
  );

/** `wrapError` creates the error for incomplete or changed bytes. Errors of the source are thrown unchanged. */
export const createDecompressor = (format: 'zstd' | 'gzip', wrapError: (cause: unknown) => Error): ByteFilter =>
  createTransformFilter(
    () =>
      format === 'gzip'
        ? createGunzip({ ...READ_AHEAD_OPTIONS, chunkSize: BLOCK_BYTES })
        : createZstdDecompress({ ...READ_AHEAD_OPTIONS, chunkSize: BLOCK_BYTES }),
    wrapError,
  );

function createTransformFilter(createTransform: () => Transform, wrapError = (cause: unknown) => cause): ByteFilter {
  return async function* (source) {
    const transform = createTransform();
    let failure: { readonly cause: unknown } | undefined;
    const fed = writeSourceToTransformInBlocks(transform, source).catch((cause: unknown) => {
      failure = { cause };
      transform.destroy();
    });
    try {
      for await (const bytes of transform) yield bytes as Buffer;
      // Read the source to its end, even if the compressed data ends earlier.
      await fed;
      if (failure !== undefined) throw failure.cause;
    } catch (cause) {
      // Errors of the source are thrown unchanged.
      throw failure === undefined ? wrapError(cause) : failure.cause;
    } finally {
      transform.destroy();
      await fed;
    }
  };
}

/** Gives the transform two blocks at a time, while a third is being filled. So its thread never waits. */
async function writeSourceToTransformInBlocks(transform: Transform, source: AsyncIterable<Uint8Array>): Promise<void> {
  const buffers: Buffer[] = [];
  const getBuffer = (index: number) => (buffers[index % 3] ??= Buffer.allocUnsafeSlow(BLOCK_BYTES));
  const pendingWriteResolvers = new Set<() => void>();
  // A destroyed transform does not call its write callbacks, so resolve all pending writes.
  transform.once('close', () => pendingWriteResolvers.forEach((resolve) => resolve()));
  // Free the buffers only on success: after an error, the thread may still be reading one.
  transform.once('finish', () => buffers.forEach(detachChunkBuffer));
  let before = Promise.resolve();
  for await (const block of splitIntoBlocks(source, getBuffer, AbortSignal.any([]))) {
    if (transform.readableEnded) continue;
    if (transform.destroyed) return;
    const written = writeBlock(transform, block, pendingWriteResolvers);
    await before;
    before = written;
  }
  transform.end();
}

const writeBlock = (transform: Transform, block: Buffer, pendingWriteResolvers: Set<() => void>): Promise<void> =>
  new Promise((resolve) => {
    pendingWriteResolvers.add(resolve);
    transform.write(block, () => {
      pendingWriteResolvers.delete(resolve);
      resolve();
    });
  });
