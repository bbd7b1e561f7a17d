import { createHash } from 'node:crypto';
import type { Sha256 } from '../../core/names.ts';
import { startThread } from '../threads/thread.ts';

/** One block is filled while another is hashed. A stream of one block is not worth a thread. */
const BLOCK_BYTES = 2 * 1024 * 1024;
/** Each thread takes about 10 MB. Further streams are hashed on the calling thread. */
const MAX_THREADS = 2;
/** A thread waits this long for the next stream, because starting one costs as much as hashing 50 MB. */
const IDLE_MS = 2000;

/** Passes a stream on. `atEnd` gets its SHA-256 and size after the last chunk, and may throw to fail the stream. */
export async function* tapSha256(
  source: AsyncIterable<Uint8Array>,
  atEnd: (digest: Sha256, size: number) => void,
): AsyncGenerator<Uint8Array, void> {
  const hash = createHash('sha256');
  let size = 0;
  for await (const chunk of source) {
    hash.update(chunk);
    size += chunk.length;
    yield chunk;
  }
  atEnd(hash.digest('hex') as Sha256, size);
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
    let hashing: Promise<Block> | undefined;
    try {
      for await (const bytes of source) {
        for (let at = 0; at < bytes.length; ) {
          if (used === BLOCK_BYTES) {
            const spare = (await hashing) ?? allocateBlock();
            hasher ??= acquireThreadHasher() ?? createLocalHasher();
            hashing = hasher.update(block);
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
      (await hashing)?.buffer.transfer(0);
      hasher ??= createLocalHasher();
      (await hasher.update(block.subarray(0, used))).buffer.transfer(0);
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

/** Answers one call at a time. */
interface Hasher {
  /** Takes the block's buffer away, and resolves to the block when it is hashed. */
  update(block: Block): Promise<Block>;
  digest(): Promise<string>;
  release(isFinished: boolean): void;
}

function createLocalHasher(): Hasher {
  const hash = createHash('sha256');
  return {
    update: async (block) => {
      hash.update(block);
      return block;
    },
    digest: async () => hash.digest('hex'),
    release: () => {},
  };
}

/** Source text, so that no bundle or package needs a file for it. */
const THREAD_SOURCE = `
  const { createHash } = require('node:crypto');
  const { parentPort } = require('node:worker_threads');
  let hash = createHash('sha256');
  parentPort.on('message', (block) => {
    if (block === 'digest') {
      parentPort.postMessage(hash.digest('hex'));
      hash = createHash('sha256');
    } else {
      hash.update(block);
      parentPort.postMessage(block, [block.buffer]);
    }
  });`;

let threadCount = 0;
/** The threads without a stream, each with the timer that ends it. */
const idle = new Map<Hasher, NodeJS.Timeout>();

function acquireThreadHasher(): Hasher | undefined {
  for (const [hasher, timer] of idle) {
    clearTimeout(timer);
    idle.delete(hasher);
    return hasher;
  }
  return threadCount < MAX_THREADS ? startThreadHasher() : undefined;
}

function startThreadHasher(): Hasher {
  const worker = startThread({ source: THREAD_SOURCE }, { env: {} });
  threadCount += 1;
  let failure: Error | undefined;
  let answer = Promise.withResolvers<unknown>();
  const ask = async <T>(message: Block | 'digest'): Promise<T> => {
    if (failure !== undefined) throw failure;
    answer = Promise.withResolvers();
    worker.postMessage(message, message === 'digest' ? [] : [message.buffer]);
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
    update: ask<Block>,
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
