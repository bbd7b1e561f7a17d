import { execFile, spawn } from 'node:child_process';
import { close, constants, open } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

/**
 * A pipe for a child process that writes gigabytes in pieces of a few KiB. They are collected into large pieces, so
 * that each small one needs no buffer and no pass through all filters. This takes a third of the CPU time of a normal
 * stream.
 */
interface LargePipe {
  /** For the child's `stdio`. Close it here once the child has started, or the pipe never ends. */
  readonly writeEnd: number;
  closeWriteEnd(): Promise<void>;
  /** The written bytes, for one reader. A piece is valid until the next one is asked for. */
  readonly pieces: AsyncIterable<Buffer>;
  /** Stops reading. If the child goes on writing, the system reports an error to it. May be called again. */
  close(): void;
}

const PIECE = 1024 * 1024;
/** Largest single read. */
const STROKE = 256 * 1024;
/** Number of pieces that may wait for the reader. */
const PIECES = 4;

const openFile = promisify(open);

export async function openLargePipe(): Promise<LargePipe> {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-'));
  try {
    const path = join(folder, 'pipe');
    await promisify(execFile)('mkfifo', ['-m', '600', path]);
    // In this order, neither call blocks.
    const readEnd = await openFile(path, constants.O_RDONLY | constants.O_NONBLOCK);
    const writeEnd = await openFile(path, 'w');
    await widen(writeEnd);
    return { writeEnd, closeWriteEnd: () => promisify(close)(writeEnd), ...gather(readEnd) };
  } finally {
    // Both ends are open, so the name is no longer needed.
    await rm(folder, { recursive: true, force: true });
  }
}

/**
 * Enlarges the pipe from Linux's 64 KiB to 1 MiB, so that writer and reader wait less. Node has no `fcntl`, so this
 * uses Perl. Without Perl or permission, the pipe keeps its size.
 */
function widen(pipe: number): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const F_SETPIPE_SZ = 1031;
  const child = spawn('perl', ['-e', `fcntl(STDOUT, ${F_SETPIPE_SZ}, 1048576)`], { stdio: ['ignore', pipe, 'ignore'] });
  child.once('error', () => resolve()).once('close', () => resolve());
  return promise;
}

/** Reuses its buffers. New ones would make garbage collection take as long as all other work. */
function gather(readEnd: number): Pick<LargePipe, 'pieces' | 'close'> {
  const free = Array.from({ length: PIECES }, () => Buffer.allocUnsafeSlow(PIECE));
  const ready: Buffer<ArrayBuffer>[] = [];
  let filling: Buffer<ArrayBuffer> | undefined = free.pop();
  let used = 0;
  let news = Promise.withResolvers<void>();
  const handOver = () => {
    if (filling !== undefined && used > 0) ready.push(filling.subarray(0, used));
    filling = free.pop();
    used = 0;
    news.resolve();
  };
  const callback = (size: number, stroke: Uint8Array) => {
    filling?.set(size === stroke.length ? stroke : stroke.subarray(0, size), used);
    used += size;
    if (used > PIECE - STROKE) handOver();
    return filling !== undefined;
  };
  const onread = { buffer: Buffer.allocUnsafeSlow(STROKE), callback };
  const socket = new Socket({ fd: readEnd, readable: true, writable: false, onread });
  let failure: Error | undefined;
  socket.once('error', (error) => {
    failure = error;
  });
  // `socket.closed` becomes true a moment earlier, and the last bytes would be lost.
  let ended = false;
  socket.once('close', () => {
    ended = true;
    handOver();
  });
  async function* pieces(): AsyncGenerator<Buffer, void> {
    while (!ended || ready.length > 0) {
      const piece = ready.shift();
      if (piece === undefined) {
        news = Promise.withResolvers();
        await news.promise;
        continue;
      }
      yield piece;
      free.push(Buffer.from(piece.buffer));
      filling ??= free.pop();
      socket.resume();
    }
    if (failure !== undefined) throw failure;
  }
  socket.resume();
  return { pieces: pieces(), close: () => void socket.destroy() };
}
