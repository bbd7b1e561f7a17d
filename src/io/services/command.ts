import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { open, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defineError } from '../../core/errors.ts';
import { splitShellWords } from '../postgres/shell-words.ts';

/** A configured command failed or timed out. */
export const CommandFailed = defineError('CommandFailed', 'external', (command: string, why: string) => [
  `\`${command}\` failed: ${why}`,
  'Run it by hand as this user. No shell reads it: write `sh -c "…"` for pipes and variables.',
]);

export interface CommandContext {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** Only the tail of the output is read, because the last lines say what failed. */
const OUTPUT_TAIL_BYTES = 500;

/**
 * Runs a command that may start a service which outlives this process. Its output goes to an unlinked file, not a pipe,
 * because the service keeps it open. The command is killed after the timeout.
 */
export async function runCommand(command: string, timeoutSeconds: number, { cwd, env }: CommandContext): Promise<void> {
  const [program = '', ...args] = splitShellWords(command);
  const path = join(tmpdir(), `ledgerhold-said-${randomUUID()}`);
  const outputFile = await open(path, 'wx+', 0o600);
  try {
    await unlink(path);
    const stdio = ['ignore', outputFile.fd, outputFile.fd] as const;
    // In a session of its own, so that Ctrl-C ends neither the command nor the service.
    const child = spawn(program, args, { cwd, env: { ...env }, detached: true, stdio: [...stdio] });
    const ended = Promise.withResolvers<string | undefined>();
    child.once('error', (error) => ended.resolve(error.message));
    child.once('exit', (code, signal) => ended.resolve(code === 0 ? undefined : `it exited with ${signal ?? code}`));
    const timer = setTimeout(() => {
      ended.resolve(`it has not ended after ${timeoutSeconds} s`);
      child.kill('SIGKILL');
    }, timeoutSeconds * 1000);
    const failure = await ended.promise;
    clearTimeout(timer);
    if (failure === undefined) return;
    const { size } = await outputFile.stat();
    const { buffer, bytesRead } = await outputFile.read(
      Buffer.alloc(OUTPUT_TAIL_BYTES),
      0,
      OUTPUT_TAIL_BYTES,
      Math.max(0, size - OUTPUT_TAIL_BYTES),
    );
    const last = buffer.toString('utf8', 0, bytesRead).trim().split('\n').at(-1) ?? '';
    throw new CommandFailed(command, last === '' ? failure : `${failure}: ${last}`);
  } finally {
    await outputFile.close();
  }
}
