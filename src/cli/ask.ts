import { createInterface } from 'node:readline/promises';
import { Writable } from 'node:stream';
import type { Ask } from '../features/setup/discover/discovery.ts';
import { Interrupted } from '../features/shared/interrupted.ts';

/** Asks on a terminal. A secret is not echoed. Ctrl-C, Ctrl-D and `signal` reject. */
export const createAsk =
  (input: NodeJS.ReadableStream, screen: NodeJS.WritableStream, signal: AbortSignal): Ask =>
  async (question, { isSecret } = { isSecret: false }) => {
    const output = isSecret ? new Writable({ write: (_chunk, _encoding, done) => done() }) : screen;
    const lines = createInterface({ input, output, terminal: true });
    if (isSecret) screen.write(question);
    try {
      const answer = await lines.question(question, { signal });
      return isSecret ? answer : answer.trim();
    } catch {
      throw new Interrupted('SIGINT');
    } finally {
      lines.close();
      if (isSecret) screen.write('\n');
    }
  };
