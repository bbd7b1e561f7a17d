// One Lambda: loads a bundle with the function's environment, and answers invocations.
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import { setDefaultCACertificates } from 'node:tls';
import { pathToFileURL } from 'node:url';
import { parentPort, workerData } from 'node:worker_threads';

setDefaultCACertificates([workerData.certificate]);
// The fakes are ready at once, so steps need not wait for them.
const sleep = timers.setTimeout;
timers.setTimeout = (milliseconds, ...rest) => sleep(Math.min(milliseconds, 10), ...rest);
syncBuiltinESMExports();
// Only the recovery has other pauses, and loading TypeScript is slow.
if (workerData.step === 'recovery') (await import('./skip-pauses.ts')).skipPauses();

const { handler } = await import(pathToFileURL(workerData.file).href);
parentPort.on('message', ({ input, port }) =>
  handler(input, { awsRequestId: 'request' }).then(
    (output) => port.postMessage({ output }),
    ({ name, message }) => port.postMessage({ error: { name, message } }),
  ),
);
