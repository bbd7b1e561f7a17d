import { killGroup, spawnDetached } from './child.ts';

/** How the watchdog (a wrapper shell that stops a program when this process exits) signals its program. */
export interface WatchdogOptions {
  readonly signal: 'TERM' | 'QUIT';
  /** `group`: the program and all its descendants. */
  readonly target: 'program' | 'group';
  /** A folder to delete once the program has exited. */
  readonly deleteAfter?: string;
}

/**
 * Runs a program and exits with its status. Signals the program when stdin closes, which also happens if this process
 * is killed. The shell traps that signal, so that it survives if the whole group gets it, and waits for the program
 * again. `cat` must not hold our output open, and the program must not hold our stdin.
 */
const WATCHDOG_SCRIPT = `
exec 3<&0
signal=$1 target=$2 folder=$3; shift 3
"$@" </dev/null 3<&- & program=$!
trap : "$signal"
if [ "$target" = group ]; then target=0; else target=$program; fi
{ cat <&3; kill -s "$signal" "$target"; } >/dev/null 2>&1 & watcher=$!
exec 3<&-
wait "$program"; status=$?
while kill -0 "$program" 2>/dev/null; do wait "$program"; status=$?; done
kill "$watcher" 2>/dev/null
[ -z "$folder" ] || rm -rf -- "$folder" 2>/dev/null
exit "$status"`;

/** Wraps a command line in a watchdog: a shell that stops the program when the shell's stdin closes. */
export function wrapInStdinWatchdogShell(
  argv: readonly string[],
  { signal, target, deleteAfter = '' }: WatchdogOptions,
): string[] {
  return ['/bin/sh', '-c', WATCHDOG_SCRIPT, 'sh', signal, target, deleteAfter, ...argv];
}

/** Programs that end with this process may write for a few more seconds, so the folder is deleted several times. */
const DELETION_SCRIPT = `
trap '' HUP INT QUIT TERM
read -r nothing
for seconds in 0 1 1 3; do sleep "$seconds"; rm -rf -- "$1"; done`;

/** Has a shell delete a folder when this process ends, by whatever signal. Returns a function that cancels this. */
export function deleteWhenProcessEnds(folder: string): () => void {
  const shell = spawnDetached(['/bin/sh', '-c', DELETION_SCRIPT, 'sh', folder], {
    env: { PATH: `${process.env['PATH'] ?? '/bin'}:/usr/bin:/bin` },
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  // Without a shell, the caller's own deletion remains.
  shell.on('error', () => undefined).unref();
  return () => {
    if (shell.exitCode === null && shell.signalCode === null) killGroup(shell, 'SIGKILL');
  };
}
