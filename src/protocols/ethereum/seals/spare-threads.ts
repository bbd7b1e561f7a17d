import { MessageChannel, type MessagePort, receiveMessageOnPort, type Worker } from 'node:worker_threads';
import { startThread } from '#io/threads/thread.ts';

/** Plain data, so that a thread can pass it on. */
export interface SpareThreadOptions {
  /** The path of the threads' module. It answers each task on the port in `workerData`, in order. */
  readonly module: string;
  /** The number of unused cores, in shared memory. Each thread takes one while it lives. */
  readonly spareCores: Int32Array;
}

export interface ThreadJob<Task, Result> {
  readonly task: Task;
  result?: Result;
}

/** Threads on unused cores. Nobody waits for them: the caller does any job itself whose result it lacks. */
export interface SpareThreads<Task, Result> {
  /** Gives the job to the least busy thread. False if all are busy. */
  offer(job: ThreadJob<Task, Result>): boolean;
  /** Stores the results that have arrived in their jobs. Throws if a thread has died. */
  collect(): void;
  count(): number;
}

interface Thread<Task, Result> {
  readonly worker: Worker;
  readonly port: MessagePort;
  readonly jobs: ThreadJob<Task, Result>[];
  hasAnswered: boolean;
}

/** Enough that a thread stays busy while the caller does a job, or reads and writes. */
export const JOBS_PER_THREAD = 4;
/** The caller does this many jobs in the time that a thread needs to start. */
const JOBS_BEFORE_FIRST_THREAD = 4;
/** Idle threads then end, and free their memory and cores. */
const IDLE_MS = 1000;

export function createSpareCoreCounter(cores: number): Int32Array {
  return new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)).fill(cores);
}

/** Starts threads as the work needs them. They do not keep the process alive, so there is nothing to close. */
export function createSpareThreads<Task, Result>({
  module,
  spareCores,
}: SpareThreadOptions): SpareThreads<Task, Result> {
  const threads: Thread<Task, Result>[] = [];
  let offered = 0;
  let idleTimer: NodeJS.Timeout | undefined;
  let failure: Error | undefined;

  function startThreadIfUseful(): Thread<Task, Result> | undefined {
    // A thread that is still starting only seems busy.
    if (offered <= JOBS_BEFORE_FIRST_THREAD || threads.at(-1)?.hasAnswered === false) return undefined;
    const spare = Atomics.load(spareCores, 0);
    if (spare < 1 || Atomics.compareExchange(spareCores, 0, spare, spare - 1) !== spare) return undefined;
    const { port1, port2 } = new MessageChannel();
    const options = { workerData: port2, transferList: [port2] };
    const thread = { worker: startThread(module, options), port: port1, jobs: [], hasAnswered: false };
    const recordFailure = (error: Error) => {
      if (threads.includes(thread)) failure ??= error;
    };
    thread.worker.on('error', recordFailure);
    thread.worker.on('exit', () => recordFailure(new Error('a worker thread ended without an answer')));
    thread.worker.unref();
    threads.push(thread);
    idleTimer ??= setTimeout(stopThreads, IDLE_MS).unref();
    return thread;
  }

  function stopThreads(): void {
    Atomics.add(spareCores, 0, threads.length);
    for (const { worker } of threads.splice(0)) void worker.terminate();
    idleTimer = undefined;
    offered = 0;
  }

  return {
    count: () => threads.length,
    offer(job) {
      offered += 1;
      idleTimer?.refresh();
      const [leastBusy] = threads.toSorted((a, b) => a.jobs.length - b.jobs.length);
      const thread = leastBusy && leastBusy.jobs.length < JOBS_PER_THREAD ? leastBusy : startThreadIfUseful();
      thread?.jobs.push(job);
      thread?.port.postMessage(job.task);
      return thread !== undefined;
    },
    collect() {
      if (failure !== undefined) throw failure;
      for (const thread of threads) {
        for (let answer = receiveMessageOnPort(thread.port); answer; answer = receiveMessageOnPort(thread.port)) {
          const job = thread.jobs.shift();
          if (job !== undefined) job.result ??= answer.message as Result;
          thread.hasAnswered = true;
        }
      }
    },
  };
}
