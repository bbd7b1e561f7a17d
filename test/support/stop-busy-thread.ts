import { once } from 'node:events';
import { writeSync } from 'node:fs';
import { parentPort, workerData } from 'node:worker_threads';
import { startThread } from '#io/threads/thread.ts';
import { callAddon } from '#io/threads/thread-guard.ts';

// Starts a thread, and ends it during a call in the way that the argument names.
const startSelf = (isParent: boolean) => startThread(import.meta.filename, { workerData: isParent });

if (parentPort === null) {
  const ending = process.argv[2];
  const worker = startSelf(ending === 'terminate-parent');
  await once(worker, 'message');
  if (ending === 'exit') process.exit(0);
  else if (ending === 'return') worker.unref();
  else await worker.terminate();
} else if (workerData === true) {
  await once(startSelf(false), 'message');
  parentPort.postMessage('busy');
} else {
  for (;;) {
    callAddon(() => {
      writeSync(1, 'begin;');
      parentPort?.postMessage('busy');
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
      writeSync(1, 'end;');
    });
  }
}
