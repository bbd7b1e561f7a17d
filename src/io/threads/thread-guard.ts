import { getEnvironmentData, setEnvironmentData, Worker, type WorkerOptions } from 'node:worker_threads';

// A C++ add-on aborts the whole process if its thread is stopped during a call. A thread stops with `terminate`, with
// the thread that started it, and with the process. So each of these first waits for the calls that have begun.

/** Shared memory with two numbers about a thread and its descendants. */
type Guard = Int32Array;
const CALLS = 0;
const IS_CLOSED = 1;

const GUARDS_KEY = 'ledgerhold:thread-guards';
/** A thread that runs out of memory during a call never finishes it. */
const CALL_LIMIT_MS = 5000;

/** Of this thread and its ancestors. The main thread has none. */
const ownGuards = (getEnvironmentData(GUARDS_KEY) as readonly Guard[] | undefined) ?? [];
const childGuards = new Set<Guard>();

/** Runs a short call of an add-on. In a thread that is about to stop, it waits for the stop instead. */
export function callAddon<Result>(call: () => Result): Result {
  for (const guard of ownGuards) Atomics.add(guard, CALLS, 1);
  const closed = ownGuards.find((guard) => Atomics.load(guard, IS_CLOSED) === 1);
  try {
    if (closed === undefined) return call();
  } finally {
    for (const guard of ownGuards) Atomics.sub(guard, CALLS, 1);
  }
  for (;;) Atomics.wait(closed, IS_CLOSED, 1);
}

function closeGuard(guard: Guard): void {
  if (Atomics.exchange(guard, IS_CLOSED, 1) === 1) return;
  for (let ms = 0; ms < CALL_LIMIT_MS && Atomics.load(guard, CALLS) > 0; ms++) Atomics.wait(guard, IS_CLOSED, 1, 1);
}

function closeChildGuards(): void {
  for (const guard of childGuards) closeGuard(guard);
}

/** Starts a thread that is not stopped inside `callAddon`. */
export function startGuardedThread(module: URL | string, options: WorkerOptions): Worker {
  const guard = new Int32Array(new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT));
  setEnvironmentData(GUARDS_KEY, [...ownGuards, guard]);
  const worker = new Worker(module, options);
  setEnvironmentData(GUARDS_KEY, ownGuards);
  childGuards.add(guard);
  process.off('exit', closeChildGuards).on('exit', closeChildGuards);
  const terminate = worker.terminate.bind(worker);
  worker.terminate = () => {
    closeGuard(guard);
    return terminate();
  };
  return worker.once('exit', () => childGuards.delete(guard));
}
