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
import { free } from '../io/chunks.ts';
import { blocks } from './blocks.ts';

/** Large enough that passing a block to another thread costs little compared to compressing it. */
const BLOCK = 512 * 1024;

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
 * Two blocks of output may wait to be read. With less, the thread would stop after every block. As objects, because blocks
 * that wait as bytes are copied together when they are read, and the old ones fill the memory until they are collected.
 */
const AHEAD = { readableObjectMode: true, readableHighWaterMark: 2 };

/** The same form as `compressing('zstd')`, for a few kilobytes: a stream for them would take longer than the rest. */
export const compressSmall = (bytes: Uint8Array): Uint8Array => zstdCompressSync(bytes, { params: ZSTD_PARAMS });

/** Compresses in Node's thread pool. */
export const compressing = (format: 'zstd' | 'gzip'): ByteFilter =>
  through(() =>
    format === 'gzip'
      ? createGzip({ ...AHEAD, chunkSize: BLOCK })
      : createZstdCompress({ ...AHEAD, chunkSize: BLOCK, params: ZSTD_PARAMS }),
  );

/** `damaged` makes the error for incomplete or changed bytes. Errors of the source are thrown unchanged. */
export const decompressing = (format: 'zstd' | 'gzip', damaged: (cause: unknown) => Error): ByteFilter =>
  through(
    () =>
      format === 'gzip'
        ? createGunzip({ ...AHEAD, chunkSize: BLOCK })
        : createZstdDecompress({ ...AHEAD, chunkSize: BLOCK }),
    damaged,
  );

function through(make: () => Transform, damaged = (cause: unknown) => cause): ByteFilter {
  return async function* (source) {
    const transform = make();
    let failure: { readonly cause: unknown } | undefined;
    const fed = feed(transform, source).catch((cause: unknown) => {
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
      throw failure === undefined ? damaged(cause) : failure.cause;
    } finally {
      transform.destroy();
      await fed;
    }
  };
}

/** Gives the transform two blocks at a time, while a third is being filled. So its thread never waits. */
async function feed(transform: Transform, source: AsyncIterable<Uint8Array>): Promise<void> {
  const buffers: Buffer[] = [];
  const bufferFor = (index: number) => (buffers[index % 3] ??= Buffer.allocUnsafeSlow(BLOCK));
  const waiting = new Set<() => void>();
  // A destroyed transform does not call back, so release everybody who waits.
  transform.once('close', () => waiting.forEach((resolve) => resolve()));
  // Never after an error: the thread may still read one of them.
  transform.once('finish', () => buffers.forEach(free));
  let before = Promise.resolve();
  for await (const block of blocks(source, bufferFor, AbortSignal.any([]))) {
    if (transform.readableEnded) continue;
    if (transform.destroyed) return;
    const written = write(transform, block, waiting);
    await before;
    before = written;
  }
  transform.end();
}

const write = (transform: Transform, block: Buffer, waiting: Set<() => void>): Promise<void> =>
  new Promise((resolve) => {
    waiting.add(resolve);
    transform.write(block, () => {
      waiting.delete(resolve);
      resolve();
    });
  });
