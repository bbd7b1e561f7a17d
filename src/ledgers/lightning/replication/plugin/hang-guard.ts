import type { Writable } from 'node:stream';
import { serializeMessage } from './messages.ts';
import type { Worker } from './supervisor.ts';

const HEARTBEAT_MS = 5000;
/** Half a minute. Payments in flight have minutes, and parsing the largest change takes seconds. */
const FIRST_PATIENCE = 6;

/** Shows that the worker runs, also while it waits for the replica. The supervisor drops a response without a request. */
export function sendHeartbeats(output: Writable): void {
  setInterval(() => output.write(serializeMessage({ id: 'heartbeat', result: {} })), HEARTBEAT_MS).unref();
}

/**
 * Creates a function that makes a worker end when it falls silent, so that the supervisor starts another. Each kill
 * doubles the time limit, so that a slow machine still finishes a large change.
 */
export function createHangGuard(): (worker: Worker) => Worker {
  let patience = FIRST_PATIENCE;

  return (worker) => {
    // Counting beats instead of reading a clock ignores the time for which the whole machine was suspended.
    let missed = 0;
    let hang: string | undefined;
    worker.output.on('data', () => (missed = 0));

    const timer = setInterval(() => {
      missed += 1;
      if (missed < patience) return;

      clearInterval(timer);
      hang = `it hung for ${(patience * HEARTBEAT_MS) / 1000} s`;
      patience *= 2;
      worker.kill();
    }, HEARTBEAT_MS).unref();

    const ended = worker.ended.finally(() => clearInterval(timer)).then((reason) => hang ?? reason);
    return { ...worker, ended };
  };
}
