import { spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';

/** A program and all its descendants. None of them outlives this process. */
export interface ProgramGroup {
  /** Its status, or the signal that ended it. Never rejects. If it could not start, the status is 127. */
  readonly ended: Promise<number | NodeJS.Signals>;
  /** The tail of the combined stdout and stderr. */
  getOutputTail(): string;
  /** Sends SIGTERM to the group, and SIGKILL to whatever remains after a minute. Idempotent. */
  stop(): Promise<void>;
}

/**
 * Exits with the program's status. Terminates the whole group when stdin closes, so also if this process is killed.
 * The shell itself traps that signal, and waits for the program again.
 */
const SUPERVISOR_SCRIPT = `
exec 3<&0
trap : TERM
"$@" </dev/null 3<&- & program=$!
{ cat <&3 >/dev/null; kill -TERM 0; } 2>/dev/null & watcher=$!
exec 3<&-
wait "$program"; status=$?
while kill -0 "$program" 2>/dev/null; do wait "$program"; status=$?; done
kill "$watcher" 2>/dev/null
exit "$status"`;

const STOP_TIMEOUT_MS = 60_000;

/** Only the tail of the output is retained, because the last lines say what failed. */
const MAX_OUTPUT_CHARS = 2000;

export function startProgramGroup(argv: readonly string[], cwd: string, env: NodeJS.ProcessEnv): ProgramGroup {
  const child = spawn('/bin/sh', ['-c', SUPERVISOR_SCRIPT, 'sh', ...argv], { cwd, env, detached: true, stdio: 'pipe' });
  let outputTail = '';
  for (const output of [child.stdout, child.stderr]) {
    output.setEncoding('utf8').on('data', (text: string) => {
      outputTail = (outputTail + text).slice(-MAX_OUTPUT_CHARS);
    });
  }
  child.stdin.on('error', () => undefined);
  const end = Promise.withResolvers<number | NodeJS.Signals>();
  child.once('exit', (status, signal) => end.resolve(status ?? signal ?? 127));
  child.once('error', () => end.resolve(127));
  const stopAll = async () => {
    child.stdin.destroy();
    const abort = new AbortController();
    await Promise.race([
      end.promise,
      sleep(STOP_TIMEOUT_MS, undefined, { signal: abort.signal }).catch(() => undefined),
    ]);
    abort.abort();
    if (child.pid !== undefined) killGroup(child.pid);
    await end.promise;
    for (const output of [child.stdout, child.stderr]) output.destroy();
  };
  let ending: Promise<void> | undefined;
  return {
    ended: end.promise,
    getOutputTail: () => outputTail.trim(),
    stop: () => {
      ending ??= stopAll();
      return ending;
    },
  };
}

function killGroup(pid: number): void {
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // All processes of the group have already exited.
  }
}
