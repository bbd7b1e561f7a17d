import { execFile } from 'node:child_process';
import { close, constants, open } from 'node:fs';
import { mkdtempDisposable } from 'node:fs/promises';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

/**
 * A pipe for a child process that emits gigabytes in writes of a few KiB. The writes are merged into large chunks, so
 * that each does not need its own buffer and pass through the filters. Uses a third of the CPU time of a normal stream.
 */
interface LargePipe {
  /** File descriptor for the child's `stdio`. Close our copy once the child has started, or the pipe never ends. */
  readonly writeEnd: number;
  closeWriteEnd(): Promise<void>;
  /** The written bytes, for one reader. A chunk is valid until the next one is requested. */
  readonly chunks: AsyncIterable<Buffer>;
  /** Stops reading. If the child goes on writing, the system reports an error to it. May be called again. */
  close(): void;
}

/** When the collected bytes are delivered. */
export interface Chunking {
  readonly chunkBytes: number;
  /** Ends a chunk early. For a program that writes this byte last, and then waits for input. */
  readonly endByte?: number;
}

/** The compressor's thread waits for the main thread after each chunk. With 1 MiB, a dump takes a sixth longer. */
const DEFAULT_CHUNKING: Chunking = { chunkBytes: 2 * 1024 * 1024 };
/** Number of chunks that may wait for the reader. */
const MAX_QUEUED_CHUNKS = 4;

const openFile = promisify(open);

export async function openBufferedNamedPipe(chunking: Chunking = DEFAULT_CHUNKING): Promise<LargePipe> {
  // Once both ends are open, the name is no longer needed.
  await using folder = await mkdtempDisposable(join(tmpdir(), 'ledgerhold-'));
  const path = join(folder.path, 'pipe');
  await promisify(execFile)('mkfifo', ['-m', '600', path]);
  // Open the read end first and non-blocking: opening a FIFO for writing blocks until it has a reader.
  const readEnd = await openFile(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const writeEnd = await openFile(path, 'w');
  return { writeEnd, closeWriteEnd: () => promisify(close)(writeEnd), ...createChunkReader(readEnd, chunking) };
}

/** Reuses its buffers. New ones would make garbage collection take as long as all other work. */
function createChunkReader(readEndFd: number, { chunkBytes, endByte }: Chunking): Pick<LargePipe, 'chunks' | 'close'> {
  const allocateChunk = () => Buffer.allocUnsafeSlow(chunkBytes);
  const free: Buffer<ArrayBuffer>[] = [];
  const ready: Buffer<ArrayBuffer>[] = [];
  let filling = allocateChunk();
  let used = 0;
  let chunkReady = Promise.withResolvers<void>();
  const queueCurrentChunkForReader = () => {
    if (used > 0) ready.push(filling.subarray(0, used));
    filling = free.pop() ?? allocateChunk();
    used = 0;
    chunkReady.resolve();
  };
  const onread = {
    // The system writes straight into the rest of the current chunk.
    buffer: () => filling.subarray(used),
    callback: (size: number) => {
      used += size;
      if (used === chunkBytes || filling[used - 1] === endByte) queueCurrentChunkForReader();
      return ready.length < MAX_QUEUED_CHUNKS;
    },
  };
  const socket = new Socket({ fd: readEndFd, readable: true, writable: false, onread });
  let failure: Error | undefined;
  socket.once('error', (error) => {
    failure = error;
  });
  // Set by the `close` event. `socket.closed` turns true earlier, so a reader using it would miss the last chunk.
  let hasCloseEventFired = false;
  socket.once('close', () => {
    hasCloseEventFired = true;
    queueCurrentChunkForReader();
  });
  async function* readChunks(): AsyncGenerator<Buffer, void> {
    while (!hasCloseEventFired || ready.length > 0) {
      const chunk = ready.shift();
      if (chunk === undefined) {
        chunkReady = Promise.withResolvers();
        await chunkReady.promise;
        continue;
      }
      socket.resume();
      yield chunk;
      free.push(Buffer.from(chunk.buffer));
    }
    if (failure !== undefined) throw failure;
  }
  socket.resume();
  return { chunks: readChunks(), close: () => void socket.destroy() };
}
