import { createHash } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { crc32 } from 'node:zlib';
import pLimit from 'p-limit';
import type { Sha256 } from '#core/names.ts';
import { freeBuffer } from '../streams/chunks.ts';
import { startThread } from '../threads/thread.ts';

/** One block is filled while another is hashed. A stream of one block is not worth a thread. */
const BLOCK_BYTES = 2 * 1024 * 1024;
/** Each thread takes about 10 MB. Further streams are hashed on the calling thread. */
const MAX_THREADS = 2;
/** A thread waits this long for the next stream, because starting one costs as much as hashing 50 MB. */
const IDLE_MS = 2000;
/** The size of an upload's first parts. */
const MIN_THREAD_BYTES = 16 * 1024 * 1024;

/** With one core, a thread only adds a copy. */
const isWorthThread = (bytes: number): boolean => bytes >= MIN_THREAD_BYTES && availableParallelism() > 1;

/**
 * Passes a stream on. `atEnd` gets its SHA-256 and size after the last chunk, and may throw to fail the stream. If
 * `expectedBytes` is large, another thread hashes it.
 */
export async function* tapSha256(
  source: AsyncIterable<Uint8Array>,
  atEnd: (digest: Sha256, size: number) => void,
  expectedBytes = 0,
): AsyncGenerator<Uint8Array, void> {
  const hasFreeThread = countBusyThreads() < MAX_THREADS;
  const onThread = hasFreeThread && isWorthThread(expectedBytes) ? hashStream(source) : undefined;
  const hash = createHash('sha256');
  let size = 0;

  for await (const chunk of onThread?.bytes ?? source) {
    if (onThread === undefined) hash.update(chunk);
    size += chunk.length;
    yield chunk;
  }

  atEnd(onThread?.getDigest() ?? (hash.digest('hex') as Sha256), size);
}

export interface PartChecksums {
  readonly sha256: Sha256;
  readonly crc32: number;
  /** Of the earlier parts and this one together. */
  readonly totalCrc32: number;
}

const onePartAtATime = pLimit(1);

/** The checksums of an upload's part. Large parts take turns on one further thread, because streams may hold all others. */
export function hashPart(part: Uint8Array, earlierCrc32: number): Promise<PartChecksums> {
  if (!isWorthThread(part.length)) return hashPartInBlocks(part, earlierCrc32);

  return onePartAtATime(() => hashPartInBlocks(part, earlierCrc32, acquireThreadHasher(MAX_THREADS + 1)));
}

async function hashPartInBlocks(
  part: Uint8Array,
  earlierCrc32: number,
  hasher: Hasher = createLocalHasher(),
): Promise<PartChecksums> {
  let state: HashedBlock = { block: new Uint8Array(Math.min(part.length, BLOCK_BYTES)), crcs: [0, earlierCrc32] };

  for (let at = 0; at < part.length; at += BLOCK_BYTES) {
    const bytes = part.subarray(at, at + BLOCK_BYTES);
    state.block.set(bytes);
    state = await hasher.update({ ...state, block: state.block.subarray(0, bytes.length) });
  }

  const sha256 = (await hasher.digest()) as Sha256;
  hasher.release(true);
  freeBuffer(state.block.buffer);

  const [own = 0, total = 0] = state.crcs;
  return { sha256, crc32: own, totalCrc32: total };
}

export interface HashedStream {
  /** The source's chunks, unchanged. Fails if the thread that hashes them fails. */
  readonly bytes: AsyncIterable<Uint8Array>;
  /** Call it after `bytes` has ended. */
  getDigest(): Sha256;
}

/** Computes the SHA-256 of a stream while it is read: on another thread, if the stream is large. */
export function hashStream(source: AsyncIterable<Uint8Array>): HashedStream {
  let digest: Sha256 | undefined;
  async function* copyToHasher(): AsyncGenerator<Uint8Array, void> {
    let block = allocateBlock();
    let used = 0;
    let hasher: Hasher | undefined;
    let hashing: Promise<HashedBlock> | undefined;
    try {
      for await (const bytes of source) {
        for (let at = 0; at < bytes.length;) {
          if (used === BLOCK_BYTES) {
            const spare = (await hashing)?.block ?? allocateBlock();
            hasher ??= acquireThreadHasher(MAX_THREADS) ?? createLocalHasher();
            hashing = hasher.update({ block, crcs: [] });
            // Avoids an unhandled rejection. The next block awaits this one.
            hashing.catch(() => {});
            [block, used] = [spare, 0];
          }
          const part = bytes.subarray(at, at + BLOCK_BYTES - used);
          block.set(part, used);
          used += part.length;
          at += part.length;
        }
        yield bytes;
      }
      // The blocks are freed at once: with many files, collecting them would take longer than hashing.
      freeBuffer((await hashing)?.block.buffer);
      hasher ??= createLocalHasher();
      freeBuffer((await hasher.update({ block: block.subarray(0, used), crcs: [] })).block.buffer);
      digest = (await hasher.digest()) as Sha256;
    } finally {
      hasher?.release(digest !== undefined);
    }
  }
  const getDigest = () => {
    if (digest === undefined) throw new TypeError('the digest of a stream that has not ended');
    return digest;
  };
  return { bytes: copyToHasher(), getDigest };
}

type Block = Uint8Array<ArrayBuffer>;

const allocateBlock = (): Block => Buffer.allocUnsafeSlow(BLOCK_BYTES);

interface HashedBlock {
  readonly block: Block;
  /** Each CRC-32 is continued over the block. */
  readonly crcs: readonly number[];
}

/** Answers one call at a time. */
interface Hasher {
  /** Takes the block's buffer away, and resolves to the block when it is hashed. */
  update(next: HashedBlock): Promise<HashedBlock>;
  digest(): Promise<string>;
  release(isFinished: boolean): void;
}

function createLocalHasher(): Hasher {
  const hash = createHash('sha256');
  return {
    update: async ({ block, crcs }) => {
      hash.update(block);
      return { block, crcs: crcs.map((crc) => crc32(block, crc)) };
    },
    digest: async () => hash.digest('hex'),
    release: () => {},
  };
}

/** Source text, so that no bundle or package needs a file for it. */
const THREAD_SOURCE = `
  const { createHash } = require('node:crypto');
  const { parentPort } = require('node:worker_threads');
  const { crc32 } = require('node:zlib');
  let hash = createHash('sha256');
  parentPort.on('message', (message) => {
    if (message === 'digest') {
      parentPort.postMessage(hash.digest('hex'));
      hash = createHash('sha256');
    } else {
      const { block, crcs } = message;
      hash.update(block);
      parentPort.postMessage({ block, crcs: crcs.map((crc) => crc32(block, crc)) }, [block.buffer]);
    }
  });`;

let threadCount = 0;
/** The threads without a stream, each with the timer that ends it. */
const idle = new Map<Hasher, NodeJS.Timeout>();

const countBusyThreads = (): number => threadCount - idle.size;

function acquireThreadHasher(maxThreads: number): Hasher | undefined {
  if (countBusyThreads() >= maxThreads) return undefined;

  for (const [hasher, timer] of idle) {
    clearTimeout(timer);
    idle.delete(hasher);
    return hasher;
  }
  return startThreadHasher();
}

function startThreadHasher(): Hasher {
  const worker = startThread({ source: THREAD_SOURCE }, { env: {} });
  threadCount += 1;
  let failure: Error | undefined;
  let answer = Promise.withResolvers<unknown>();
  const ask = async <T>(message: HashedBlock | 'digest'): Promise<T> => {
    if (failure !== undefined) throw failure;
    answer = Promise.withResolvers();
    worker.postMessage(message, message === 'digest' ? [] : [message.block.buffer]);
    // Only a thread that owes an answer keeps the process alive.
    worker.ref();
    return (await answer.promise.finally(() => worker.unref())) as T;
  };
  const end = (cause?: unknown) => {
    if (failure !== undefined) return;
    failure = new Error('the thread that computes SHA-256 has ended', { cause });
    threadCount -= 1;
    idle.delete(hasher);
    answer.reject(failure);
    void worker.terminate();
  };
  const hasher: Hasher = {
    update: ask<HashedBlock>,
    digest: () => ask<string>('digest'),
    release: (isFinished) => {
      if (isFinished && failure === undefined) idle.set(hasher, setTimeout(end, IDLE_MS).unref());
      else end();
    },
  };
  worker.on('message', (message) => answer.resolve(message));
  worker.on('error', end).once('exit', () => end());
  return hasher;
}
