import { availableParallelism } from 'node:os';
import { extname, join } from 'node:path';
import type { Worker } from 'node:worker_threads';
import pLimit from 'p-limit';
import { startThread } from '#io/threads/thread.ts';
import type { EncodeTask } from './copy-worker.ts';

/** Two threads convert faster than the main thread decrypts. All loads of the process share them. */
const MAX_THREADS = 2;
/** A thread waits this long for the next batch. */
const IDLE_MS = 10_000;

const threadLimit = pLimit(Math.max(1, Math.min(MAX_THREADS, availableParallelism() - 1)));
/** The threads without a batch, each with the timer that ends it. */
const idle = new Map<Worker, NodeJS.Timeout>();

/**
 * Runs `encodeRows` on another thread. Also resolves to undefined if the thread cannot start or dies, because the
 * caller still has the text. Once it has resolved, no thread uses the task's buffers.
 */
export const encodeOnThread = (task: EncodeTask): Promise<number | undefined> =>
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the caller then sends the text
  threadLimit(() => runTask(takeThread(), task)).catch(() => undefined);

function runTask(thread: Worker, task: EncodeTask): Promise<number | undefined> {
  const { promise, resolve } = Promise.withResolvers<number | undefined>();
  const onExit = (): void => resolve(undefined);

  thread.once('exit', onExit).once('message', (length: number | undefined) => {
    thread.off('exit', onExit);
    keepIdle(thread);
    resolve(length);
  });
  thread.ref();
  thread.postMessage(task);

  return promise;
}

/** An idle thread does not keep the process alive. */
function keepIdle(thread: Worker): void {
  const end = (): void => {
    idle.delete(thread);
    void thread.terminate();
  };

  thread.unref();
  idle.set(thread, setTimeout(end, IDLE_MS).unref());
}

function takeThread(): Worker {
  for (const [thread, timer] of idle) {
    clearTimeout(timer);
    idle.delete(thread);
    return thread;
  }

  const thread = startThread(getWorkerModule(), { env: {}, execArgv: [] });
  // An error is followed by the exit.
  return thread.on('error', () => {}).once('exit', () => idle.delete(thread));
}

/** The module is beside this source file, beside the `index.mjs` of a task or Lambda, and above the chunks of the CLI. */
function getWorkerModule(): string {
  const extension = extname(import.meta.filename);
  return join(import.meta.dirname, extension === '.js' ? '..' : '.', `copy-worker${extension}`);
}
