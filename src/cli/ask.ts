import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import type { Ask } from '#features/setup/discover/discovery.ts';
import { Interrupted } from '#features/shared/errors/interrupted.ts';
import { UsageError } from '#features/shared/usage-error.ts';

/** Asks on a terminal. A secret is not echoed. Ctrl-C and `signal` reject with `Interrupted`, Ctrl-D with `UsageError`. */
export const createAsk =
  (input: NodeJS.ReadableStream, screen: NodeJS.WritableStream, signal: AbortSignal): Ask =>
  async (question, { isSecret } = { isSecret: false }) => {
    const output = isSecret ? new Writable({ write: (_chunk, _encoding, done) => done() }) : screen;
    const lines = createInterface({ input, output, terminal: true, signal });
    if (isSecret) screen.write(question);
    const answer = await new Promise<string | Error>((resolve) => {
      const ended = new UsageError('the input ended without an answer', 'Run the command again, and type an answer.');
      lines.on('SIGINT', () => resolve(new Interrupted('SIGINT'))).on('close', () => resolve(signal.reason ?? ended));
      lines.question(question, resolve);
    });
    lines.close();
    if (isSecret || typeof answer !== 'string') screen.write('\n');
    if (typeof answer !== 'string') throw answer;
    return isSecret ? answer : answer.trim();
  };
