import { randomUUID } from 'node:crypto';
import { open, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { defineError } from '#core/errors.ts';
import { maskArguments, maskCommand } from '#core/text/mask-command.ts';
import { killGroup, readOutputTail, spawnDetached } from './child.ts';
import { splitShellWords } from './shell-words.ts';

/** A configured command failed or timed out. */
export const CommandFailed = defineError('CommandFailed', 'external', (command: string, why: string) => [
  `\`${maskCommand(command)}\` failed: ${why}`,
  'Run it by hand as this user. No shell reads it: write `sh -c "…"` for pipes and variables.',
]);

export interface CommandContext {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** Enough for an error that is followed by a page of usage. */
const OUTPUT_TAIL_BYTES = 4000;

/**
 * Runs a command that may start a service which outlives this process. Its output goes to an unlinked file, not a pipe,
 * because the service keeps it open. The command is killed after the timeout.
 */
export async function runDetachedCommandOrThrow(
  command: string,
  timeoutSeconds: number,
  context: CommandContext,
): Promise<void> {
  // This failure is recorded unencrypted, so it repeats little of the output.
  const pickLastLine = (output: string) => output.split('\n').at(-1)?.slice(-500) ?? '';
  const failure = await runDetached(splitShellWords(command), timeoutSeconds, context, undefined, pickLastLine);
  if (failure !== undefined) throw new CommandFailed(command, failure);
}

/** Resolves to why the program has failed, or to undefined. `signal` ends the program and its children. */
export async function runDetached(
  argv: readonly string[],
  timeoutSeconds: number,
  { cwd, env }: CommandContext,
  signal?: AbortSignal,
  summarize = summarizeOutput,
): Promise<string | undefined> {
  signal?.throwIfAborted();
  const path = join(tmpdir(), `ledgerhold-said-${randomUUID()}`);
  await using outputFile = await open(path, 'wx+', 0o600);
  await unlink(path);
  // In a session of its own, so that Ctrl-C ends neither the command nor the service.
  const child = spawnDetached(argv, { cwd, env: { ...env }, stdio: ['ignore', outputFile.fd, outputFile.fd] });
  const ended = Promise.withResolvers<string | undefined>();
  child.once('error', (error) => ended.resolve(error.message));
  child.once('exit', (code, killedBy) => ended.resolve(code === 0 ? undefined : `it exited with ${killedBy ?? code}`));
  const stop = () => killGroup(child, 'SIGTERM');
  signal?.addEventListener('abort', stop);
  const timer = setTimeout(() => {
    ended.resolve(`it has not ended after ${timeoutSeconds} s`);
    child.kill('SIGKILL');
  }, timeoutSeconds * 1000);
  const failure = await ended.promise;
  clearTimeout(timer);
  signal?.removeEventListener('abort', stop);
  if (failure === undefined) return undefined;
  signal?.throwIfAborted();
  const output = await readOutputTail(outputFile, OUTPUT_TAIL_BYTES);
  return output === '' ? failure : `${failure}: ${summarize(maskArguments(output, argv))}`;
}

/** The first and last lines, and those between them that name an error. On one line, since it also goes into logs. */
function summarizeOutput(output: string): string {
  const lines = stripVTControlCharacters(output).match(/\S.{0,299}/g) ?? [];
  const errors = lines.filter((line) => /error|fatal|denied|failed/i.test(line)).slice(0, 3);
  return [...new Set(lines.filter((line, at) => at < 2 || at >= lines.length - 3 || errors.includes(line)))].join('; ');
}
