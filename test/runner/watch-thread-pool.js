// glibc can lose the signal that wakes a thread of Node's pool (its bug 25847). A file call then waits until the next
// one is made, so this makes one now and then. If that gets no answer either, the log says why the test hangs.
import { access } from 'node:fs';
import { clearInterval, setInterval } from 'node:timers';
import { afterAll } from '@jest/globals';

const INTERVAL_MS = 30_000;
let unanswered = 0;

const timer = setInterval(() => {
  if (unanswered === 3) {
    process.stderr.write(`Node's thread pool does not answer. Open: ${process.getActiveResourcesInfo().join(', ')}\n`);
  }
  unanswered += 1;
  access(import.meta.dirname, () => (unanswered -= 1));
}, INTERVAL_MS).unref();

afterAll(() => clearInterval(timer));
