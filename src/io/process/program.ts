import type { ChildProcess, StdioOptions } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { isNativeError } from 'node:util/types';
import { waitAtMost } from '../async/time-limit.ts';
import { keepOutputTail, killGroup, killGroupAfter, spawnDetached } from './child.ts';
import { wrapInStdinWatchdogShell } from './keeper.ts';
import { type Chunking, openBufferedNamedPipe } from './large-pipe.ts';

/** How a program ended, with the tail of its standard error. */
export interface ProgramEnd {
  readonly status: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stderr: string;
  /** The program's name, if several work together. */
  readonly program?: string;
}

export interface Program {
  readonly stdin: Writable;
  readonly stdout: Readable;
  /** Never rejects. If the program could not start, the status is 127. */
  readonly ended: Promise<ProgramEnd>;
  /** Sends SIGTERM, and SIGKILL after five seconds. Resolves when the program has exited. Idempotent. */
  stop(): Promise<void>;
}

/** A program whose output is delivered in large chunks. */
export interface LargeOutputProgram extends Omit<Program, 'stdout'> {
  readonly chunks: AsyncIterable<Buffer>;
}

/** A command line, and the environment and file that the program inherits. */
export interface ProgramCommand {
  readonly argv: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** A file descriptor that the program can open as `INHERITED_FILE`. */
  readonly file?: number;
  readonly cwd?: string;
  /** Gets each line of the standard error. Only `startProgram` calls it. */
  readonly onErrorLine?: ((line: string) => void) | undefined;
  /** Default: this process's user. */
  readonly owner?: { readonly uid?: number; readonly gid?: number };
}

export const INHERITED_FILE = '/dev/fd/3';

export function startProgram(command: ProgramCommand): Program {
  const child = spawnChild(command, 'pipe');
  const { stdin, stdout } = child;
  if (stdin === null || stdout === null) throw new TypeError('a child without the pipes that were asked for');
  const ended = waitForExit(child);
  if (command.onErrorLine && child.stderr) createInterface(child.stderr).on('line', command.onErrorLine);
  return { stdin, stdout, ended, stop: () => stopChild(child, ended) };
}

export interface RunOptions {
  readonly input?: string | Uint8Array | undefined;
  /** Stops the program. */
  readonly signal?: AbortSignal | undefined;
  /** After this time the program is stopped, and counts as failed. Default: 600. */
  readonly timeoutSeconds?: number;
  /** Gets the output as it comes, which is then not collected. Must not throw. */
  readonly onOutput?: ((chunk: Buffer) => void) | undefined;
  /** Stops the program and its children even if this process is killed. It then gets no `input`. */
  readonly endsWithProcess?: boolean;
}

/** Runs a program to its end, and collects its output. Rejects only with the reason of `signal`, not for a status. */
export async function runProgram(
  command: ProgramCommand,
  { input, signal, timeoutSeconds = 600, endsWithProcess = false, onOutput }: RunOptions = {},
): Promise<ProgramEnd & { readonly stdout: Buffer }> {
  signal?.throwIfAborted();
  const argv = endsWithProcess
    ? wrapInStdinWatchdogShell(command.argv, { signal: 'TERM', target: 'group' })
    : command.argv;
  const program = startProgram({ ...command, argv });
  const stop = () => void program.stop();
  signal?.addEventListener('abort', stop, { once: true });
  const chunks: Buffer[] = [];
  program.stdout.on('data', onOutput ?? ((chunk: Buffer) => chunks.push(chunk)));
  if (!endsWithProcess) program.stdin.end(input);
  const ended = await waitAtMost(program.ended, timeoutSeconds * 1000);
  if (ended === undefined) await program.stop();
  const end =
    ended ?? ({ status: null, signal: 'SIGTERM', stderr: `it has not ended after ${timeoutSeconds} s` } as const);
  signal?.removeEventListener('abort', stop);
  signal?.throwIfAborted();
  return { ...end, stdout: Buffer.concat(chunks) };
}

export async function startProgramWithLargeOutput(
  command: ProgramCommand,
  chunking?: Chunking,
): Promise<LargeOutputProgram> {
  const pipe = await openBufferedNamedPipe(chunking);
  try {
    const child = spawnChild(command, pipe.writeEnd);
    if (child.stdin === null) throw new TypeError('a child without the pipe that was asked for');
    const ended = waitForExit(child);
    const closeAndStop = async () => {
      pipe.close();
      await stopChild(child, ended);
    };
    return { stdin: child.stdin, chunks: pipe.chunks, ended, stop: closeAndStop };
  } catch (error) {
    pipe.close();
    throw error;
  } finally {
    await pipe.closeWriteEnd();
  }
}

/** The child has its own process group, so that the children of a wrapper can be stopped too. */
function spawnChild({ argv, environment, file, cwd, owner }: ProgramCommand, stdout: 'pipe' | number): ChildProcess {
  const stdio = ['pipe', stdout, 'pipe', ...(file === undefined ? [] : [file])] satisfies StdioOptions;
  return spawnDetached(argv, { ...owner, cwd, env: environment, stdio });
}

async function waitForExit(child: ChildProcess): Promise<ProgramEnd> {
  const getStderr = keepOutputTail(child.stderr);
  try {
    const [status, signal] = (await once(child, 'close')) as [number | null, NodeJS.Signals | null];
    return { status, signal, stderr: getStderr() };
  } catch (error) {
    return { status: 127, signal: null, stderr: isNativeError(error) ? error.message : String(error) };
  }
}

const STOP_TIMEOUT_MS = 5000;

async function stopChild(child: ChildProcess, ended: Promise<ProgramEnd>): Promise<void> {
  const isRunning = child.exitCode === null && child.signalCode === null;
  if (isRunning) killGroup(child, 'SIGTERM');
  // Unread output would prevent the child's `close` event.
  child.stdout?.destroy();
  child.stdin?.destroy();
  // The number of a group that has ended long ago may belong to another one.
  await (isRunning ? killGroupAfter(child, ended, STOP_TIMEOUT_MS) : ended);
}
