import type { Worker } from 'node:worker_threads';
import { defineError, type ErrorKind, LedgerholdError } from '#core/errors.ts';
import { translateDiskFailure } from '../system/file-errors.ts';
import { startThread } from './thread.ts';

/** A worker thread's messages about its task. Class instances cannot be sent, so a failure carries the error's name. */
export type WorkerMessage<Result> =
  { readonly progress: number } | { readonly result: Result } | { readonly failed: WorkerFailure };

export interface WorkerFailure {
  readonly name: string;
  readonly message: string;
  /** Set only for a `LedgerholdError`. */
  readonly kind?: ErrorKind;
  readonly remedy?: string;
}

/** Converts an error into a plain object that a worker can post. */
export function serializeError(thrown: unknown): WorkerFailure {
  const error = translateDiskFailure(thrown);
  const { name, message } = error instanceof Error ? error : new Error(String(error));
  return error instanceof LedgerholdError
    ? { name, message, kind: error.kind, remedy: error.remedy }
    : { name, message };
}

/** Rebuilds the error from a worker's failure message. */
export function deserializeError({ name, message, kind, remedy }: WorkerFailure): Error {
  if (kind === undefined || remedy === undefined) return new Error(message);
  return new (defineError(name, kind))(message, remedy);
}

interface PoolOptions<Task, Result> {
  /** The worker's module. It answers each task with messages; the last one is a result or a failure. */
  readonly module: URL;
  readonly threads: number;
  readonly signal: AbortSignal;
  onStart(task: Task): void;
  onProgress(task: Task, progress: number): void;
  onEnd(task: Task, result: Result): void;
  toError(task: Task, failed: WorkerFailure): Error;
}

/** Runs tasks in several threads, one at a time in each. Results are in the order of the tasks. */
export async function runInWorkerThreads<Task, Result>(
  tasks: readonly Task[],
  options: PoolOptions<Task, Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  const queue = tasks.entries();
  const workers: Worker[] = [];
  const terminateAll = () => Promise.all(workers.map((worker) => worker.terminate()));
  const runWorker = async () => {
    const worker = startThread(options.module);
    workers.push(worker);
    for (const [position, task] of queue) {
      options.onStart(task);
      results[position] = await runTask(worker, task, options);
      options.onEnd(task, results[position]);
    }
  };
  try {
    await Promise.all(Array.from({ length: Math.min(options.threads, tasks.length) }, runWorker));
  } finally {
    await terminateAll();
  }
  return results;
}

function runTask<Task, Result>(
  worker: Worker,
  task: Task,
  { signal, onProgress, toError }: PoolOptions<Task, Result>,
): Promise<Result> {
  const { promise, resolve, reject } = Promise.withResolvers<Result>();
  const onAbort = () => reject(signal.reason as Error);
  const onMessage = (message: WorkerMessage<Result>) => {
    if ('progress' in message) onProgress(task, message.progress);
    else if ('result' in message) resolve(message.result);
    else reject(toError(task, message.failed));
  };
  const onExit = () => reject(new Error('a worker thread ended without an answer'));
  signal.addEventListener('abort', onAbort);
  if (signal.aborted) onAbort();
  worker.on('message', onMessage).once('error', reject).once('exit', onExit);
  worker.postMessage(task);
  return promise.finally(() => {
    signal.removeEventListener('abort', onAbort);
    worker.off('message', onMessage).off('error', reject).off('exit', onExit);
  });
}
