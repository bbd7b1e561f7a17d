import { spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';

/** A program and all that it starts, which end with this process at the latest. */
export interface ProgramGroup {
  /** Its status, or the signal that ended it. Never rejects. If it could not start, the status is 127. */
  readonly ended: Promise<number | NodeJS.Signals>;
  /** The end of its output. */
  said(): string;
  /** Asks all of them to end, and kills what is left after a minute. May be called again. */
  stop(): Promise<void>;
}

/**
 * Returns the program's status. Ends the whole group when standard input closes, even if this process is killed. The shell
 * itself survives that signal, and waits again.
 */
const KEEPER = `
exec 3<&0
trap : TERM
"$@" </dev/null 3<&- & program=$!
{ cat <&3 >/dev/null; kill -TERM 0; } 2>/dev/null & watcher=$!
exec 3<&-
wait "$program"; status=$?
while kill -0 "$program" 2>/dev/null; do wait "$program"; status=$?; done
kill "$watcher" 2>/dev/null
exit "$status"`;

const PATIENCE_MS = 60_000;

/** Enough of the output: the last lines say what failed. */
const SAID_LIMIT = 2000;

export function startGroup(words: readonly string[], cwd: string, env: NodeJS.ProcessEnv): ProgramGroup {
  const child = spawn('/bin/sh', ['-c', KEEPER, 'sh', ...words], { cwd, env, detached: true, stdio: 'pipe' });
  let said = '';
  for (const output of [child.stdout, child.stderr]) {
    output.setEncoding('utf8').on('data', (text: string) => {
      said = (said + text).slice(-SAID_LIMIT);
    });
  }
  child.stdin.on('error', () => undefined);
  const end = Promise.withResolvers<number | NodeJS.Signals>();
  child.once('exit', (status, signal) => end.resolve(status ?? signal ?? 127));
  child.once('error', () => end.resolve(127));
  const stopAll = async () => {
    child.stdin.destroy();
    const abort = new AbortController();
    await Promise.race([end.promise, sleep(PATIENCE_MS, undefined, { signal: abort.signal }).catch(() => undefined)]);
    abort.abort();
    if (child.pid !== undefined) killGroup(child.pid);
    await end.promise;
    for (const output of [child.stdout, child.stderr]) output.destroy();
  };
  let ending: Promise<void> | undefined;
  return {
    ended: end.promise,
    said: () => said.trim(),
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
    // Nothing of it is left.
  }
}
