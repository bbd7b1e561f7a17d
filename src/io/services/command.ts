import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { open, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defineError } from '../../core/errors.ts';
import { splitWords } from '../postgres/shell-words.ts';

/** A command of the config has failed, or has not ended in time. */
export const CommandFailed = defineError('CommandFailed', 'external', (command: string, why: string) => [
  `\`${command}\` failed: ${why}`,
  'Run it by hand as this user. No shell reads it: write `sh -c "…"` for pipes and variables.',
]);

export interface CommandPlace {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** Enough of the output: the last lines say what failed. */
const SAID_BYTES = 500;

/**
 * Runs a command that may leave a service behind, which lives on when this process ends. Its output goes to a file without a
 * name, because the service keeps it open. After the time it is killed.
 */
export async function runCommand(command: string, withinSeconds: number, { cwd, env }: CommandPlace): Promise<void> {
  const [program = '', ...args] = splitWords(command);
  const path = join(tmpdir(), `ledgerhold-said-${randomUUID()}`);
  const said = await open(path, 'wx+', 0o600);
  try {
    await unlink(path);
    const stdio = ['ignore', said.fd, said.fd] as const;
    // In a session of its own, so that Ctrl-C ends neither the command nor the service.
    const child = spawn(program, args, { cwd, env: { ...env }, detached: true, stdio: [...stdio] });
    const ended = Promise.withResolvers<string | undefined>();
    child.once('error', (error) => ended.resolve(error.message));
    child.once('exit', (code, signal) => ended.resolve(code === 0 ? undefined : `it ended with ${signal ?? code}`));
    const timer = setTimeout(() => {
      ended.resolve(`it has not ended after ${withinSeconds} s`);
      child.kill('SIGKILL');
    }, withinSeconds * 1000);
    const failure = await ended.promise;
    clearTimeout(timer);
    if (failure === undefined) return;
    const { size } = await said.stat();
    const { buffer, bytesRead } = await said.read(
      Buffer.alloc(SAID_BYTES),
      0,
      SAID_BYTES,
      Math.max(0, size - SAID_BYTES),
    );
    const last = buffer.toString('utf8', 0, bytesRead).trim().split('\n').at(-1) ?? '';
    throw new CommandFailed(command, last === '' ? failure : `${failure}: ${last}`);
  } finally {
    await said.close();
  }
}
