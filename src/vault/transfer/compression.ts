import type { Transform } from 'node:stream';
import {
  constants,
  createGunzip,
  createGzip,
  createZstdCompress,
  createZstdDecompress,
  zstdCompressSync,
} from 'node:zlib';
import type { ByteFilter } from '#core/ports.ts';
import { detachChunkBuffer } from '#io/streams/chunks.ts';

/** Large enough that passing a block to another thread costs little compared to compressing it. */
const BLOCK_BYTES = 512 * 1024;
/** The thread waits for the main thread whenever it has filled this much. */
const COMPRESSED_BYTES = 1024 * 1024;

/**
 * Level 1 with a match table of 32 KiB, which fits into a core's cache. For database dumps, level 3 takes two to three
 * times as long and saves nothing: half of a dump is hexadecimal text without matches.
 */
const ZSTD_PARAMS = {
  [constants.ZSTD_c_compressionLevel]: 1,
  [constants.ZSTD_c_hashLog]: 13,
  // Half of the level's window: up to a quarter faster, for a file that is about 1 % larger.
  [constants.ZSTD_c_windowLog]: 18,
  // Lets `zstd -t` find damage.
  [constants.ZSTD_c_checksumFlag]: 1,
};

/**
 * Buffers four blocks of output; with fewer, the thread would often stall. Object mode avoids that Node
 * concatenates buffered blocks on read, which leaves the originals in memory until garbage collection.
 */
const READ_AHEAD_OPTIONS = { readableObjectMode: true, readableHighWaterMark: 4 };

/** Compresses a few kilobytes to zstd synchronously. For so little data, setting up a stream costs the most. */
export const compressZstdSync = (bytes: Uint8Array): Uint8Array => zstdCompressSync(bytes, { params: ZSTD_PARAMS });

/** Compresses in Node's thread pool. */
export const createCompressor = (format: 'zstd' | 'gzip'): ByteFilter =>
  createTransformFilter(
    () =>
      format === 'gzip'
        ? createGzip({ ...READ_AHEAD_OPTIONS, chunkSize: BLOCK_BYTES })
        : createZstdCompress({ ...READ_AHEAD_OPTIONS, chunkSize: COMPRESSED_BYTES, params: ZSTD_PARAMS }),
    BLOCK_BYTES,
  );

/** `wrapError` creates the error for incomplete or changed bytes. Errors of the source are thrown unchanged. */
export const createDecompressor = (format: 'zstd' | 'gzip', wrapError: (cause: unknown) => Error): ByteFilter =>
  createTransformFilter(
    () =>
      format === 'gzip'
        ? createGunzip({ ...READ_AHEAD_OPTIONS, chunkSize: BLOCK_BYTES })
        : createZstdDecompress({ ...READ_AHEAD_OPTIONS, chunkSize: BLOCK_BYTES }),
    // Every chunk is copied, so that the source can decrypt the next one meanwhile.
    Infinity,
    wrapError,
  );

function createTransformFilter(
  createTransform: () => Transform,
  minUncopiedBytes: number,
  wrapError = (cause: unknown) => cause,
): ByteFilter {
  return async function* (source) {
    const transform = createTransform();
    let failure: { readonly cause: unknown } | undefined;
    const fed = writeSourceToTransform(transform, source, minUncopiedBytes).catch((cause: unknown) => {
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

/**
 * Gathers chunks in one block while the transform reads the other. A chunk of at least `minUncopiedBytes` is written as
 * it is, so the source must not free it when it is closed early: the thread may still be reading it.
 */
async function writeSourceToTransform(
  transform: Transform,
  source: AsyncIterable<Uint8Array>,
  minUncopiedBytes: number,
): Promise<void> {
  const blocks: Buffer[] = [];
  let turn = 0;
  let used = 0;
  let written: PromiseWithResolvers<void> | undefined;
  // A destroyed transform does not call its write callback.
  transform.once('close', () => written?.resolve());
  // Free the blocks only on success: after an error, the thread may still be reading one.
  transform.once('finish', () => blocks.forEach(detachChunkBuffer));
  const getBlock = () => (blocks[turn] ??= Buffer.allocUnsafeSlow(BLOCK_BYTES));
  const startWrite = async (bytes: Uint8Array) => {
    await written?.promise;
    if (transform.destroyed || transform.readableEnded) return;
    const { resolve } = (written = Promise.withResolvers<void>());
    transform.write(bytes, () => resolve());
  };
  const flushBlock = async () => {
    if (used === 0) return;
    await startWrite(getBlock().subarray(0, used));
    [turn, used] = [1 - turn, 0];
  };
  for await (const bytes of source) {
    if (bytes.length >= minUncopiedBytes) {
      await flushBlock();
      await startWrite(bytes);
      await written?.promise;
    } else {
      for (let at = 0; at < bytes.length;) {
        const part = bytes.subarray(at, at + BLOCK_BYTES - used);
        getBlock().set(part, used);
        at += part.length;
        used += part.length;
        if (used === BLOCK_BYTES) await flushBlock();
      }
    }
    if (transform.destroyed && !transform.readableEnded) return;
  }
  await flushBlock();
  transform.end();
}
