import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Readable, Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { isNativeError } from 'node:util/types';
import { openLargePipe } from '../large-pipe.ts';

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
export interface LargeProgram extends Omit<Program, 'stdout'> {
  readonly chunks: AsyncIterable<Buffer>;
}

/** A command line, and the environment and file that the program inherits. */
export interface Command {
  readonly argv: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** A file descriptor that the program can open as `INHERITED_FILE`. */
  readonly file?: number;
}

export const INHERITED_FILE = '/dev/fd/3';

export function startProgram(command: Command): Program {
  const child = spawnChild(command, 'pipe');
  const { stdin, stdout } = child;
  if (stdin === null || stdout === null) throw new TypeError('a child without the pipes that were asked for');
  const ended = waitForExit(child);
  return { stdin, stdout, ended, stop: () => stopChild(child, ended) };
}

export async function startLargeProgram(command: Command): Promise<LargeProgram> {
  const pipe = await openLargePipe();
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

function spawnChild(
  { argv: [program = '', ...args], environment, file }: Command,
  stdout: 'pipe' | number,
): ChildProcess {
  const stdio = ['pipe', stdout, 'pipe', ...(file === undefined ? [] : [file])] satisfies StdioOptions;
  // A separate process group, so that the children of a wrapper end too.
  const child = spawn(program, args, { env: environment, detached: true, stdio });
  // Ignore write errors: a program that exits early closes its input, and its status gives the reason.
  child.stdin?.on('error', () => undefined);
  return child;
}

/** Only the tail of standard error is retained, because the last lines say what failed. */
const MAX_STDERR_CHARS = 2000;

async function waitForExit(child: ChildProcess): Promise<ProgramEnd> {
  let stderr = '';
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    stderr = (stderr + text).slice(-MAX_STDERR_CHARS);
  });
  try {
    const [status, signal] = (await once(child, 'close')) as [number | null, NodeJS.Signals | null];
    return { status, signal, stderr: stderr.trim() };
  } catch (error) {
    return { status: 127, signal: null, stderr: isNativeError(error) ? error.message : String(error) };
  }
}

const STOP_TIMEOUT_MS = 5000;

async function stopChild(child: ChildProcess, ended: Promise<ProgramEnd>): Promise<void> {
  killGroup(child, 'SIGTERM');
  // Unread output would prevent the child's `close` event.
  child.stdout?.destroy();
  child.stdin?.destroy();
  const abort = new AbortController();
  const timeout = sleep(STOP_TIMEOUT_MS, undefined, { signal: abort.signal }).catch(() => undefined);
  await Promise.race([ended, timeout]);
  abort.abort();
  killGroup(child, 'SIGKILL');
  await ended;
}

function killGroup(child: ChildProcess, signal: NodeJS.Signals): void {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
  try {
    process.kill(-child.pid, signal);
  } catch {
    // The process has already exited, but its exit event has not arrived yet.
  }
}
