import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import type { FileHandle } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { waitAtMost } from '../async/time-limit.ts';

/** Starts a program in a separate session and process group, so that Ctrl-C in a terminal does not reach it. */
export function spawnDetached([program = '', ...args]: readonly string[], options: SpawnOptions): ChildProcess {
  const child = spawn(program, args, { ...options, detached: true });
  // Ignore write errors: a program that exits early closes its input, and its status gives the reason.
  child.stdin?.on('error', () => undefined);
  return child;
}

/** Signals the process group of a detached child, if any of its processes remain. */
export function killGroup({ pid }: ChildProcess, signal: NodeJS.Signals): void {
  try {
    if (pid !== undefined) process.kill(-pid, signal);
  } catch {
    // All processes of the group have already exited.
  }
}

/** Gives a child that was asked to stop some time to end, and then kills what remains of its process group. */
export async function killGroupAfter(child: ChildProcess, ended: Promise<unknown>, timeoutMs: number): Promise<void> {
  await waitAtMost(ended, timeoutMs);
  killGroup(child, 'SIGKILL');
  await ended;
}

const MAX_OUTPUT_CHARS = 2000;

/** Keeps the end of a child's output, because the last lines say what failed. Returns a function that gives it. */
export function keepOutputTail(...outputs: readonly (Readable | null)[]): () => string {
  let tail = '';
  for (const output of outputs) {
    output?.setEncoding('utf8').on('data', (text: string) => {
      tail = (tail + text).slice(-MAX_OUTPUT_CHARS);
    });
  }
  return () => tail.trim();
}

/** Reads the end of a file that a program wrote its output to. The last lines say what failed. */
export async function readOutputTail(file: FileHandle, maxBytes: number): Promise<string> {
  const { size } = await file.stat();
  const { buffer, bytesRead } = await file.read(Buffer.alloc(maxBytes), 0, maxBytes, Math.max(0, size - maxBytes));
  return buffer.toString('utf8', 0, bytesRead).trim();
}
